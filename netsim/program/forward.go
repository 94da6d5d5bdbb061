//go:build !js && !wasip1

package program

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
)

// anyHost is the address of every name that no node has, for a program with Program.Forward.
const anyHost = 10<<24 | 255<<16 | 255<<8 | 1

// forwarded is where a connection to an address goes. It notes the ports that nobody has.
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

// Missed are the ports that the program has dialed at its own machine, or at no node, and where nobody listened.
func (n *Node) Missed() []int { return n.stack.missed }

// lookUp answers a question of DNS (RFC 1035, section 4.1). No name is known, or with Program.Forward every name.
func (s *stack) lookUp(question string) string {
	const (
		header, typeAndClass = 12, 4
		answers, recursive   = 1 << 7, 1 << 7 // in the third byte, and in the fourth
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
	clear(answer[6:header]) // no records, unless one follows
	if binary.BigEndian.Uint16(answer[end-typeAndClass:]) == typeA {
		answer[7] = 1
		answer = append(answer, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 60, 0, 4) // the name above, class IN, a minute, four bytes
		answer = binary.BigEndian.AppendUint32(answer, anyHost)
	}
	return string(answer)
}
