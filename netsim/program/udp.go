//go:build !js && !wasip1

package program

import (
	"encoding/binary"

	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	maxDatagramSize = 65507   // maximum UDP payload in bytes
	udpBufferSize   = 212_992 // receive buffer in bytes: net.core.rmem_default on Linux

	datagramHeaderSize = 12 // bytes of header before the payload

	dnsServerIP = 10<<24 | 255<<16 | 255<<8 | 254 // address of the simulated DNS server
)

// udpReceiver is the one descriptor through which a process receives the UDP datagrams for all of its ports. The
// patched package net distributes them to the sockets.
type udpReceiver struct {
	noopDescriptor
	waiting [][]byte // each starts with the source and destination address and port
	size    int
}

// sendDatagram sends a datagram. Delivery failures are not reported.
func (s *networkStack) sendDatagram(port uint16, to socketAddr, data string) errno {
	if len(data) > maxDatagramSize {
		return eTooLong
	}
	segment := Segment{Kind: Datagram, From: port, To: to.port, Data: data}
	peer := netsim.NodeID(to.ip - firstIP)
	switch {
	case to.ip>>24 == 127:
		s.deliverDatagram(loopback, to.ip, &segment)
	case peer == s.node.id:
		s.deliverDatagram(s.ip(), to.ip, &segment)
	case to.ip == dnsServerIP:
		s.deliverDatagram(dnsServerIP, s.ip(), &Segment{Kind: Datagram, From: to.port, To: port, Data: s.resolveDNSQuery(data)})
	case to.ip < firstIP || int(peer) >= len(s.node.names):
		return eHost
	default:
		s.node.out.Send(peer, Message{Segment: segment}, 0)
	}
	return ok
}

// deliverDatagram queues a datagram for the process, or drops it if the buffer is full.
func (s *networkStack) deliverDatagram(from, to uint32, segment *Segment) {
	d := s.datagrams
	if d == nil || d.size+len(segment.Data) > udpBufferSize {
		return
	}
	whole := binary.BigEndian.AppendUint32(make([]byte, 0, datagramHeaderSize+len(segment.Data)), from)
	whole = binary.BigEndian.AppendUint16(whole, segment.From)
	whole = binary.BigEndian.AppendUint32(whole, to)
	whole = binary.BigEndian.AppendUint16(whole, segment.To)
	d.waiting = append(d.waiting, append(whole, segment.Data...))
	d.size += len(segment.Data)
}

func (d *udpReceiver) readable() bool { return len(d.waiting) > 0 }

func (d *udpReceiver) read(buf []byte) (int, errno) {
	if !d.readable() {
		return 0, eAgain
	}
	count := copy(buf, d.waiting[0])
	d.size -= len(d.waiting[0]) - datagramHeaderSize
	d.waiting = d.waiting[1:]
	return count, ok
}
