//go:build !js && !wasip1

package program

import (
	"encoding/binary"

	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	maxDatagram  = 65507   // maximum UDP payload in bytes
	maxDatagrams = 212_992 // receive buffer in bytes: net.core.rmem_default on Linux

	datagramHead = 12 // bytes of header before the payload

	nameServer = 10<<24 | 255<<16 | 255<<8 | 254 // address of the simulated DNS server
)

// datagrams is a single descriptor that receives the UDP datagrams for all ports. The process demultiplexes them.
type datagrams struct {
	idleDescriptor
	waiting [][]byte // each starts with the source and destination address and port
	size    int
}

// send sends a datagram. Delivery failures are not reported.
func (s *stack) send(port uint16, to address, data string) errno {
	if len(data) > maxDatagram {
		return eTooLong
	}
	segment := Segment{Kind: Datagram, From: port, To: to.port, Data: data}
	peer := netsim.NodeID(to.ip - firstIP)
	switch {
	case to.ip>>24 == 127:
		s.deliver(loopback, to.ip, &segment)
	case peer == s.node.id:
		s.deliver(s.ip(), to.ip, &segment)
	case to.ip == nameServer:
		s.deliver(nameServer, s.ip(), &Segment{Kind: Datagram, From: to.port, To: port, Data: s.lookUp(data)})
	case to.ip < firstIP || int(peer) >= len(s.node.names):
		return eHost
	default:
		s.node.out.Send(peer, Message{Segment: segment}, 0)
	}
	return ok
}

// deliver queues a datagram for the process, or drops it if the buffer is full.
func (s *stack) deliver(from, to uint32, segment *Segment) {
	d := s.datagrams
	if d == nil || d.size+len(segment.Data) > maxDatagrams {
		return
	}
	whole := binary.BigEndian.AppendUint32(make([]byte, 0, datagramHead+len(segment.Data)), from)
	whole = binary.BigEndian.AppendUint16(whole, segment.From)
	whole = binary.BigEndian.AppendUint32(whole, to)
	whole = binary.BigEndian.AppendUint16(whole, segment.To)
	d.waiting = append(d.waiting, append(whole, segment.Data...))
	d.size += len(segment.Data)
}

func (d *datagrams) readable() bool { return len(d.waiting) > 0 }

func (d *datagrams) read(buf []byte) (int, errno) {
	if !d.readable() {
		return 0, eAgain
	}
	count := copy(buf, d.waiting[0])
	d.size -= len(d.waiting[0]) - datagramHead
	d.waiting = d.waiting[1:]
	return count, ok
}
