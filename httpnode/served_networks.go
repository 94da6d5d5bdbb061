package httpnode

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
)

// servedNetworks holds the networks that may use a node without credentials: its own machine, the networks of its
// container, and Config.OpenTo.
type servedNetworks struct {
	openTo   []netip.Prefix
	readHost func() hostNetworks
	lookup   func(ctx context.Context, network, host string) ([]netip.Addr, error)
	host     atomic.Pointer[hostNetworks] // the last result of readHost
}

func newServedNetworks(openTo []netip.Prefix) *servedNetworks {
	return &servedNetworks{openTo: openTo, readHost: readHostNetworks, lookup: net.DefaultResolver.LookupNetIP}
}

// hostNetworks describes the network interfaces at one moment. A container's interfaces change while it runs.
type hostNetworks struct {
	readAt      time.Time
	inContainer bool
	addresses   []netip.Addr   // of all interfaces, except the loopback
	subnets     []netip.Prefix // of the container's networks
}

// hostNetworksLifetime is how long hostNetworks admit clients before they are read again.
const hostNetworksLifetime = time.Second

// engineAddresses are the sources from which container engines forward the connections of their host, other than the
// container's own address and its subnet. They are single addresses, because real networks use the same ranges.
var engineAddresses = []netip.Addr{
	netip.MustParseAddr("192.168.65.1"),  // the gateway of Docker Desktop's virtual machine
	netip.MustParseAddr("192.168.127.1"), // the gateway of Podman's virtual machine
	netip.MustParseAddr("10.0.2.2"),      // the host in slirp4netns, for rootless Docker and Podman
	netip.MustParseAddr("169.254.1.2"),   // the host in pasta, for rootless Podman
}

// readHostNetworks reads the network interfaces. It omits those that it cannot read, so an error admits no one.
func readHostNetworks() hostNetworks {
	h := hostNetworks{readAt: time.Now(), inContainer: fileExists("/.dockerenv") || fileExists("/run/.containerenv")}
	all, _ := net.InterfaceAddrs()
	for _, p := range unicastPrefixes(all) {
		h.addresses = append(h.addresses, p.Addr())
	}
	if !h.inContainer {
		return h
	}
	// An engine attaches a container to its own networks with veth devices. With host networking, macvlan or pasta,
	// the container sees the subnet of the real network, but on another kind of device.
	for _, index := range vethIndexes() {
		addresses, _ := (&net.Interface{Index: index}).Addrs()
		h.subnets = append(h.subnets, unicastPrefixes(addresses)...)
	}
	return h
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// unicastPrefixes converts the addresses of interfaces. It omits loopback addresses, and link-local ones, whose prefix
// is the same on every network.
func unicastPrefixes(addresses []net.Addr) (prefixes []netip.Prefix) {
	for _, address := range addresses {
		if p, err := netip.ParsePrefix(address.String()); err == nil && p.Addr().IsGlobalUnicast() {
			prefixes = append(prefixes, p)
		}
	}
	return prefixes
}

func (h *hostNetworks) contains(ip netip.Addr) bool {
	return slices.Contains(h.addresses, ip) || anyContains(h.subnets, ip) || h.inContainer && slices.Contains(engineAddresses, ip)
}

func anyContains(networks []netip.Prefix, ip netip.Addr) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// contains reports whether ip is served. It reads the interfaces again before it returns false, so a network is served
// as soon as the container is connected to it.
func (s *servedNetworks) contains(ip netip.Addr) bool {
	ip = ip.Unmap().WithZone("")
	if ip.IsLoopback() || ip.IsUnspecified() || anyContains(s.openTo, ip) {
		return true
	}
	if h := s.host.Load(); h != nil && time.Since(h.readAt) < hostNetworksLifetime && h.contains(ip) {
		return true
	}
	h := s.readHost()
	s.host.Store(&h)
	return h.contains(ip)
}

// openToAdvice ends the errors about an address that is not served.
const openToAdvice = "Without credentials, a node serves only its own machine or container network. " +
	"Secure the cluster (see kvnode certs --help), or add the network to --open-to (OPEN_TO) on every node"

// memberLookupTimeout limits how long checkMembers delays the start of a node.
const memberLookupTimeout = time.Second

// checkMembers returns an error if a node at one of the addresses is not served. It skips names that do not resolve,
// because their nodes may not have started yet.
func (s *servedNetworks) checkMembers(addresses []string) error {
	if slices.ContainsFunc(s.openTo, func(p netip.Prefix) bool { return p.Bits() == 0 }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), memberLookupTimeout)
	defer cancel()
	host := sync.OnceValue(s.readHost)
	resolved := make([][]netip.Addr, len(addresses))
	var lookups sync.WaitGroup
	for i, address := range addresses {
		name := hostName(address)
		ip, err := netip.ParseAddr(name)
		switch {
		case ip.IsLoopback() || loopbackIPForName(name) != "":
		case host().inContainer && len(host().addresses) == 0: // it may be connected to its network later
		case err == nil:
			resolved[i] = []netip.Addr{ip}
		case len(host().subnets) > 0 && !strings.Contains(name, "."):
			// This is the name of a container. Until that runs, an outside DNS server may resolve it to another address.
		default:
			lookups.Go(func() { resolved[i], _ = s.lookup(ctx, "ip", name) })
		}
	}
	lookups.Wait()
	for i, ips := range resolved {
		if len(ips) > 0 && !slices.ContainsFunc(ips, s.contains) {
			return fmt.Errorf("httpnode: the cluster has a node at %s, but %v is outside the networks that this node serves. %s",
				addresses[i], ips[0].Unmap(), openToAdvice)
		}
	}
	return nil
}

// checkMembersAreServed returns an error if the node would reject the messages of a member at one of the addresses.
// With a Config.Dialer, an address does not show where a member is.
func (n *Node) checkMembersAreServed(addresses []string) error {
	if !n.guard.AcceptsUnauthenticatedPeers() || n.config.Dialer != nil {
		return nil
	}
	return n.networks.checkMembers(addresses)
}

// addedMembers returns the addresses of the members of c that the node's settings do not list. c may be nil.
func (n *Node) addedMembers(c *view.Configuration) (addresses []string) {
	if c == nil {
		return nil
	}
	for i := range c.Members {
		m := &c.Members[i]
		isInvited := m.Life == 0
		if !isInvited && m.Address != n.Address() && !slices.Contains(n.config.Machine.View, m.Address) {
			addresses = append(addresses, m.Address)
		}
	}
	return addresses
}
