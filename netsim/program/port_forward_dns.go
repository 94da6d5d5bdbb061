//go:build !js && !wasip1

package program

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
)

// wildcardHostIP is the address that every unknown name resolves to if Program.Forward is set.
const wildcardHostIP = 10<<24 | 255<<16 | 255<<8 | 1

// applyPortForwarding returns the actual destination of a connection after applying the rules in Program.Forward. If
// the port has neither a listener nor a forwarding rule, it records the port for Node.DialedPortsWithoutListener.
func (s *networkStack) applyPortForwarding(to socketAddr) socketAddr {
	here := to.ip>>24 == 127 || to.ip == s.ip()
	if here && s.findListener(to) != nil || !here && to.ip-firstIP < uint32(len(s.node.names)) {
		return to
	}
	name, port, _ := strings.Cut(s.node.program.Forward[int(to.port)], ":")
	id := slices.Index(s.node.names, name)
	if id < 0 {
		if !slices.Contains(s.unservedPorts, int(to.port)) {
			s.unservedPorts = append(s.unservedPorts, int(to.port))
		}
		return to
	}
	if number, err := strconv.ParseUint(port, 10, 16); err == nil {
		to.port = uint16(number)
	}
	return socketAddr{firstIP + uint32(id), to.port}
}

// DialedPortsWithoutListener returns the ports that the program dialed without finding a listener, either on its own
// host or at an address that belongs to no node.
func (n *Node) DialedPortsWithoutListener() []int { return n.stack.unservedPorts }

// resolveDNSQuery returns the response to a DNS query (RFC 1035, section 4.1). Every name resolves if Program.Forward
// is set; otherwise none does.
func (s *networkStack) resolveDNSQuery(query string) string {
	const (
		header, typeAndClass  = 12, 4
		isResponse, recursive = 1 << 7, 1 << 7 // flags in the third and fourth byte
		noSuchName, typeA     = 3, 1
	)
	if len(query) < header {
		return query
	}
	response := []byte(query)
	response[2] |= isResponse
	end := header + strings.IndexByte(query[header:], 0) + 1 + typeAndClass
	if len(s.node.program.Forward) == 0 || end > len(response) {
		response[3] = noSuchName
		return string(response)
	}
	response = response[:end]
	response[3] = recursive
	clear(response[6:header]) // zero the record counts
	if binary.BigEndian.Uint16(response[end-typeAndClass:]) == typeA {
		response[7] = 1
		response = append(response, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 60, 0, 4) // name pointer, type A, class IN, TTL 60 s, 4 bytes
		response = binary.BigEndian.AppendUint32(response, wildcardHostIP)
	}
	return string(response)
}
