//go:build !js && !wasip1

package program

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
)

// anyHost is the address that every unknown name resolves to if Program.Forward is set.
const anyHost = 10<<24 | 255<<16 | 255<<8 | 1

// forwarded returns the actual destination of a connection to the address to, applying Program.Forward. It records
// ports that have neither a listener nor a forwarding rule.
func (s *stack) forwarded(to address) address {
	here := to.ip>>24 == 127 || to.ip == s.ip()
	if here && s.listener(to) != nil || !here && to.ip-firstIP < uint32(len(s.node.names)) {
		return to
	}
	name, port, _ := strings.Cut(s.node.program.Forward[int(to.port)], ":")
	id := slices.Index(s.node.names, name)
	if id < 0 {
		if !slices.Contains(s.missed, int(to.port)) {
			s.missed = append(s.missed, int(to.port))
		}
		return to
	}
	if number, err := strconv.ParseUint(port, 10, 16); err == nil {
		to.port = uint16(number)
	}
	return address{firstIP + uint32(id), to.port}
}

// Missed returns the ports that the program dialed without finding a listener, either on its own host or at an
// address that belongs to no node.
func (n *Node) Missed() []int { return n.stack.missed }

// lookUp returns the response to a DNS query (RFC 1035, section 4.1). Every name resolves if Program.Forward is set;
// otherwise none does.
func (s *stack) lookUp(question string) string {
	const (
		header, typeAndClass = 12, 4
		answers, recursive   = 1 << 7, 1 << 7 // flags in the third and fourth byte
		noSuchName, typeA    = 3, 1
	)
	if len(question) < header {
		return question
	}
	answer := []byte(question)
	answer[2] |= answers
	end := header + strings.IndexByte(question[header:], 0) + 1 + typeAndClass
	if len(s.node.program.Forward) == 0 || end > len(answer) {
		answer[3] = noSuchName
		return string(answer)
	}
	answer = answer[:end]
	answer[3] = recursive
	clear(answer[6:header]) // zero the record counts
	if binary.BigEndian.Uint16(answer[end-typeAndClass:]) == typeA {
		answer[7] = 1
		answer = append(answer, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 60, 0, 4) // name pointer, type A, class IN, TTL 60 s, 4 bytes
		answer = binary.BigEndian.AppendUint32(answer, anyHost)
	}
	return string(answer)
}
