package forming

import (
	"net/netip"
	"slices"
	"strings"
)

// SameAddress reports whether a and b are spellings of the same address. It ignores letter case, the trailing dot of
// a fully qualified name, and the different forms of an IPv6 address. It does not resolve names.
func SameAddress(a, b string) bool { return a == b || canonicalAddress(a) == canonicalAddress(b) }

// canonicalAddress returns the normalized spelling of a host:port address, for comparisons.
func canonicalAddress(address string) string {
	colon := strings.LastIndexByte(address, ':')
	if colon < 0 {
		return strings.ToLower(address)
	}
	host, port := address[:colon], address[colon:]
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return ip.Unmap().String() + port
	}
	return strings.TrimSuffix(strings.ToLower(host), ".") + port
}

// SameView reports whether two lists name the same addresses.
func SameView(a, b []string) bool {
	return slices.Equal(a, b) || slices.Equal(canonicalView(a), canonicalView(b))
}

// canonicalView returns the normalized spellings of addresses, sorted and without duplicates.
func canonicalView(addresses []string) []string {
	view := make([]string, len(addresses))
	for i, address := range addresses {
		view[i] = canonicalAddress(address)
	}
	slices.Sort(view)
	return slices.Compact(view)
}

// deduplicateAddresses removes the addresses that are only another spelling of an earlier one (see SameAddress). Of the
// spellings of this node's address, it keeps the one given in own.
func deduplicateAddresses(addresses []string, own string) []string {
	kept := make([]string, 0, len(addresses))
	seen := map[string]bool{canonicalAddress(own): true}
	for _, address := range addresses {
		if canonical := canonicalAddress(address); address == own || !seen[canonical] {
			kept, seen[canonical] = append(kept, address), true
		}
	}
	return kept
}
