package httpnode

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// idleNode returns a node that has not been started.
func idleNode(t *testing.T, config Config) *Node {
	t.Helper()
	n, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

// emptyClientsFile returns the name of a clients file that admits no one.
func emptyClientsFile(t *testing.T) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "clients")
	if err := os.WriteFile(name, []byte("# no clients\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// onHost returns servedNetworks that see the interfaces in h, and resolve only the given names.
func onHost(h *hostNetworks, names map[string]string, openTo ...netip.Prefix) *servedNetworks {
	return &servedNetworks{
		openTo: openTo,
		readHost: func() hostNetworks {
			h.readAt = time.Now()
			return *h
		},
		lookup: func(_ context.Context, _, name string) ([]netip.Addr, error) {
			if names[name] == "" {
				return nil, errors.New("no such host")
			}
			return []netip.Addr{netip.MustParseAddr(names[name])}, nil
		},
	}
}

func machineAt(ip string) *hostNetworks {
	return &hostNetworks{addresses: []netip.Addr{netip.MustParseAddr(ip)}}
}

func containerAt(prefix string) *hostNetworks {
	p := netip.MustParsePrefix(prefix)
	return &hostNetworks{inContainer: true, addresses: []netip.Addr{p.Addr()}, subnets: []netip.Prefix{p}}
}

func TestServedNetworks(t *testing.T) {
	for name, test := range map[string]struct {
		networks        *servedNetworks
		served, refused string
	}{
		"machine": {
			onHost(machineAt("10.1.0.2"), nil),
			"127.0.0.9 ::1 ::ffff:127.0.0.1 10.1.0.2", "10.1.0.3 192.168.65.1 10.0.2.2 fe80::1%eth0",
		},
		"container": {
			onHost(containerAt("10.1.0.2/16"), nil),
			"127.0.0.1 10.1.0.1 ::ffff:10.1.9.9 192.168.65.1 10.0.2.2", "10.2.0.1 192.168.65.2 10.0.2.7",
		},
		"listed": {
			onHost(machineAt("10.1.0.2"), nil, netip.MustParsePrefix("10.2.0.0/24"), netip.MustParsePrefix("fe80::/64")),
			"127.0.0.1 10.1.0.2 10.2.0.7 ::ffff:10.2.0.7 fe80::1%eth0", "10.1.0.3 10.2.1.7 2001:db8::1",
		},
	} {
		for want, ips := range map[bool]string{true: test.served, false: test.refused} {
			for ip := range strings.FieldsSeq(ips) {
				if got := test.networks.contains(netip.MustParseAddr(ip)); got != want {
					t.Errorf("%s: contains(%s) = %v", name, ip, got)
				}
			}
		}
	}
}

func TestContainerMovesToAnotherNetwork(t *testing.T) {
	host := containerAt("10.1.0.2/16")
	s := onHost(host, nil)
	before, after := netip.MustParseAddr("10.1.0.1"), netip.MustParseAddr("10.2.0.1")
	if !s.contains(before) || s.contains(after) {
		t.Error("the first network must be the only one")
	}
	*host = *containerAt("10.2.0.2/16")
	if !s.contains(after) || s.contains(before) {
		t.Error("the second network must be the only one")
	}
}

func TestCheckMembers(t *testing.T) {
	names := map[string]string{"near.test": "10.1.0.3", "far.test": "10.2.0.3", "far": "10.2.0.3"}
	for name, test := range map[string]struct {
		networks          *servedNetworks
		accepted, refused string
	}{
		"machine":      {onHost(machineAt("10.1.0.2"), names), "localhost 127.0.0.2 10.1.0.2 unknown.test", "10.1.0.3 near.test far [2001:db8::1]"},
		"listed":       {onHost(machineAt("10.1.0.2"), names, netip.MustParsePrefix("10.1.0.0/24")), "10.1.0.3 near.test", "far.test"},
		"container":    {onHost(containerAt("10.1.0.2/16"), names), "10.1.0.3 near.test far", "10.2.0.3 far.test"},
		"disconnected": {onHost(&hostNetworks{inContainer: true}, names), "10.1.0.3 far.test", ""},
	} {
		for host := range strings.FieldsSeq(test.accepted) {
			if err := test.networks.checkMembers([]string{host + ":8085"}); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		for host := range strings.FieldsSeq(test.refused) {
			err := test.networks.checkMembers([]string{testAddress, host + ":8085"})
			if err == nil || !strings.Contains(err.Error(), host+":8085") || !strings.Contains(err.Error(), "OPEN_TO") {
				t.Errorf("%s: the member %s: %v", name, host, err)
			}
		}
	}
}

// foreignIP is reserved for documentation, so no machine has it. The tests never connect to it.
const foreignIP = "203.0.113.7"

func TestNewChecksMembers(t *testing.T) {
	for _, machine := range []core.Config{{Address: foreignIP + ":8085"}, {Address: testAddress, View: []string{foreignIP + ":8085"}}} {
		for _, secret := range []string{"", "open " + auth.NewSecret()} {
			if _, err := New(Config{Machine: machine, Doors: Security{Secret: secret}}); err == nil || !strings.Contains(err.Error(), foreignIP) {
				t.Errorf("%s with the view %q: %v", machine.Address, machine.View, err)
			}
		}
		idleNode(t, Config{Machine: machine, OpenTo: []netip.Prefix{netip.MustParsePrefix(foreignIP + "/32")}})
		idleNode(t, Config{Machine: machine, Doors: Security{Secret: auth.NewSecret()}})
	}
}

func TestAddedMembers(t *testing.T) {
	n := idleNode(t, Config{Machine: core.Config{Address: testAddress, View: []string{"127.0.0.2:1"}}})
	c := &view.Configuration{Members: []view.Member{
		{Address: testAddress, Life: 1}, {Address: "127.0.0.2:1", Life: 2}, {Address: "joined:1", Life: 3}, {Address: "invited:1"},
	}}
	if got := n.addedMembers(c); !slices.Equal(got, []string{"joined:1"}) {
		t.Errorf("got %q", got)
	}
}

// refusesNetwork reports whether h refuses a request from foreignIP because of that address.
func refusesNetwork(h http.Handler, method, path string, state *tls.ConnectionState) bool {
	r := httptest.NewRequest(method, "http://"+testAddress+path, http.NoBody)
	r.RemoteAddr = foreignIP + ":1234"
	r.TLS = state
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code == http.StatusForbidden && strings.Contains(w.Body.String(), foreignIP) && strings.Contains(w.Body.String(), "OPEN_TO")
}

func TestEveryRouteRefusesOtherNetworks(t *testing.T) {
	n := realNode(t, Config{})
	for _, r := range append(n.routes(n.clients), route{method: http.MethodGet, path: "/"}) {
		isProbe := r.path == healthPath || r.path == readyPath || r.path == startupPath
		if refused := refusesNetwork(n.Handler(), r.method, r.path, nil); refused == isProbe {
			t.Errorf("%s %s: refused is %v", r.method, r.path, refused)
		}
	}
}

// TestCredentialsReplaceNetworks checks that clients and peers each need their own credentials.
func TestCredentialsReplaceNetworks(t *testing.T) {
	for name, test := range map[string]struct {
		security Security
		path     string
		state    *tls.ConnectionState
		refused  bool
	}{
		"client with only a cluster secret": {Security{Secret: auth.NewSecret()}, listingPath, nil, true},
		"client with only TLS":              {Security{}, listingPath, &tls.ConnectionState{}, true},
		"client with a clients file":        {Security{ClientsFile: emptyClientsFile(t)}, listingPath, nil, false},
		"peer with only a clients file":     {Security{ClientsFile: emptyClientsFile(t)}, peers.Path, nil, true},
		"peer with a client's TLS":          {Security{}, peers.Path, &tls.ConnectionState{NegotiatedProtocol: "http/1.1"}, true},
		"authenticated peer":                {Security{}, peers.Path, &tls.ConnectionState{NegotiatedProtocol: "sequitur-peer/certificate"}, false},
	} {
		n := idleNode(t, Config{Machine: core.Config{Address: testAddress}, Doors: test.security})
		h := n.rejectForeignRequests(http.HandlerFunc(serveOptions))
		if got := refusesNetwork(h, http.MethodPost, test.path, test.state); got != test.refused {
			t.Errorf("%s: refused is %v", name, got)
		}
	}
}
