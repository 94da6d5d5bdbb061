//go:build !js && !wasip1

package program

import "fmt"

// Segment is a TCP segment or a UDP datagram. The network may lose, duplicate and reorder it.
type Segment struct {
	Kind SegmentKind
	// Conn identifies the connection; the host that dialed assigns the number. Dialer is set if that host sent the
	// segment.
	Conn     uint64
	Dialer   bool
	From, To uint16 // ports
	// Seq is the stream offset of the first byte of Data. Ack is the number of bytes that the sender has received in
	// order, and Read is how many of them its program has read.
	Seq, Ack, Read uint64
	Data           string
	Fin            bool // the stream ends after Data
	Probe          bool // requests an acknowledgement even without data
}

// SegmentKind is the type of a segment. The zero value means that there is no segment.
type SegmentKind uint8

// The kinds of segments.
const (
	Dial     SegmentKind = iota + 1 // opens a connection (SYN)
	Accept                          // accepts a Dial (SYN-ACK)
	Data                            // carries data or an acknowledgement
	Reset                           // unknown connection, or no listener (RST)
	Datagram                        // UDP: only ports and data, no connection
)

// String formats the segment for traces.
func (s Segment) String() string {
	switch s.Kind {
	case Dial:
		return fmt.Sprintf("tcp %d->%d dial", s.From, s.To)
	case Accept:
		return fmt.Sprintf("tcp %d->%d accept", s.From, s.To)
	case Reset:
		return fmt.Sprintf("tcp %d->%d reset", s.From, s.To)
	case Datagram:
		return fmt.Sprintf("udp %d->%d %d bytes", s.From, s.To, len(s.Data))
	case Data:
	}
	text := fmt.Sprintf("tcp %d->%d", s.From, s.To)
	if len(s.Data) > 0 {
		text += fmt.Sprintf(" bytes %d to %d", s.Seq, s.Seq+uint64(len(s.Data)))
	}
	if s.Fin {
		text += " end"
	}
	return text + fmt.Sprintf(" has %d", s.Ack)
}

// isPureAck reports whether the segment is only an acknowledgement, without data, FIN or a probe.
func (s *Segment) isPureAck() bool { return s.Kind == Data && s.Data == "" && !s.Fin && !s.Probe }
