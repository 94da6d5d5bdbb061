package httpnode

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// ErrAddress is returned for an address that is not of the form host:port.
var ErrAddress = errors.New("httpnode: an address must be host:port with a port from 1 to 65535")

const maxHostLength = 255 // bytes; the limit of the domain name system

// CheckAddress returns ErrAddress unless text is host:port, where host is a name, an IPv4 address or an IPv6 address
// in brackets. Addresses are compared as strings, so it does not normalize them.
func CheckAddress(text string) error {
	_, _, err := splitAddress(text)
	return err
}

func splitAddress(text string) (host string, port uint16, err error) {
	colon := strings.LastIndexByte(text, ':')
	if colon <= 0 || colon > maxHostLength {
		return "", 0, ErrAddress
	}
	host, digits := text[:colon], text[colon+1:]
	n, err := strconv.ParseUint(digits, 10, 16)
	if err != nil || n == 0 || strconv.FormatUint(n, 10) != digits {
		return "", 0, ErrAddress
	}
	if inner, ok := strings.CutPrefix(host, "["); ok {
		inner, ok = strings.CutSuffix(inner, "]")
		ip, err := netip.ParseAddr(inner)
		if !ok || err != nil || !ip.Is6() {
			return "", 0, ErrAddress
		}
		return inner, uint16(n), nil
	}
	for i := range len(host) {
		if !isValidHostNameByte(host[i]) {
			return "", 0, ErrAddress
		}
	}
	return host, uint16(n), nil
}

func isValidHostNameByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '-' || c == '_'
}

// DefaultListenAddress returns the address on which a node listens if none is configured. That is normally all
// interfaces, so that the node survives an interface going down and up. A node with a loopback address listens on
// exactly that IP address, so that several nodes on one host can use the same port. The address must be valid.
func DefaultListenAddress(address string) string {
	host, port, err := splitAddress(address)
	if err != nil || IsLoopbackAddress(address) {
		return address
	}
	interfaces := "0.0.0.0"
	if local := loopbackIPForName(host); local != "" {
		interfaces = local
	} else if strings.Contains(host, ":") {
		interfaces = "::"
	}
	return net.JoinHostPort(interfaces, strconv.Itoa(int(port)))
}

// IsLoopbackAddress reports whether the host of address is a loopback IP address.
func IsLoopbackAddress(address string) bool {
	host, _, err := splitAddress(address)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

// loopbackIPForName returns the IP address for a well-known loopback name, and "" for any other name. It does no
// lookup, because a host's own name often resolves to the loopback on that host and to its real address elsewhere.
func loopbackIPForName(host string) string {
	name := strings.ToLower(strings.TrimSuffix(host, "."))
	switch name {
	case "localhost", "localhost.localdomain", "localhost4", "localhost4.localdomain4":
		return "127.0.0.1"
	case "localhost6", "localhost6.localdomain6", "ip6-localhost", "ip6-loopback":
		return "::1"
	}
	if strings.HasSuffix(name, ".localhost") {
		return "127.0.0.1"
	}
	return ""
}
