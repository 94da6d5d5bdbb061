package httpnode

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// ErrAddress reports text that is not host:port.
var ErrAddress = errors.New("httpnode: an address is host:port with a port from 1 to 65535")

const maxHost = 255 // bytes; the limit of the domain name system

// CheckAddress returns ErrAddress unless text is host:port: a name, an IPv4 address or an IPv6
// address in brackets. Addresses are compared as text, so nothing is rewritten.
func CheckAddress(text string) error {
	_, _, err := splitAddress(text)
	return err
}

func splitAddress(text string) (host string, port uint16, err error) {
	colon := strings.LastIndexByte(text, ':')
	if colon <= 0 || colon > maxHost {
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
		if !isHostByte(host[i]) {
			return "", 0, ErrAddress
		}
	}
	return host, uint16(n), nil
}

func isHostByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '-' || c == '_'
}

// DefaultListenAddress is where the node of an address listens when nothing else is said: on every
// interface, so that losing and regaining one is survived; but on the loopback alone if the address is
// there, and on exactly that IP address, so that several nodes on one machine share a port. The address must
// be valid.
func DefaultListenAddress(address string) string {
	host, port, err := splitAddress(address)
	if err != nil || OnLoopback(address) {
		return address
	}
	interfaces := "0.0.0.0"
	if local := loopbackName(host); local != "" {
		interfaces = local
	} else if strings.Contains(host, ":") {
		interfaces = "::"
	}
	return net.JoinHostPort(interfaces, strconv.Itoa(int(port)))
}

// OnLoopback tells whether an address has an IP address of the loopback.
func OnLoopback(address string) bool {
	host, _, err := splitAddress(address)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

// loopbackName returns the IP address of a name that means the loopback on every machine, "" for any other. A name is not
// looked up: that of a machine often leads to the loopback there, and to the machine from elsewhere.
func loopbackName(host string) string {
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
