package kubetest

import (
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// dnsCacheTime is how long a response is repeated, also one for a name that did not exist.
const dnsCacheTime = 30 * time.Second

type dnsServer struct {
	mu    sync.Mutex
	names map[string]dnsEntry
}

// dnsEntry holds the IP address of a name, or "" for none.
type dnsEntry struct {
	current string
	cached  string
	expiry  time.Time
}

func startDNS(t *testing.T) *dnsServer {
	socket, err := net.ListenPacket("udp", gateway+":53")
	must(t, err)
	d := &dnsServer{names: map[string]dnsEntry{}}
	go d.serve(socket)
	return d
}

// set changes the address of a name in the cluster's namespace. An empty ip removes it.
func (d *dnsServer) set(name, ip string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	name += "." + namespace + ".svc.cluster.local."
	entry := d.names[name]
	entry.current = ip
	d.names[name] = entry
}

func (d *dnsServer) resolve(name string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	entry := d.names[name]
	if time.Now().After(entry.expiry) {
		entry.cached = entry.current
		entry.expiry = time.Now().Add(dnsCacheTime)
		d.names[name] = entry
	}
	return entry.cached
}

func (d *dnsServer) serve(socket net.PacketConn) {
	buffer := make([]byte, 4096)
	for {
		size, sender, err := socket.ReadFrom(buffer)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		if query.Unpack(buffer[:size]) != nil || len(query.Questions) != 1 {
			continue
		}
		if packet, err := d.respond(query).Pack(); err == nil {
			_, _ = socket.WriteTo(packet, sender) // the pod may be gone
		}
	}
}

func (d *dnsServer) respond(query dnsmessage.Message) *dnsmessage.Message {
	response := &dnsmessage.Message{
		Header:    dnsmessage.Header{ID: query.ID, Response: true, Authoritative: true},
		Questions: query.Questions,
	}
	question := query.Questions[0]
	ip := d.resolve(question.Name.String())
	if ip == "" {
		response.RCode = dnsmessage.RCodeNameError
	} else if question.Type == dnsmessage.TypeA {
		response.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class},
			Body:   &dnsmessage.AResource{A: netip.MustParseAddr(ip).As4()},
		}}
	}
	return response
}
