package forming_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/view"
)

func TestSameAddress(t *testing.T) {
	for _, same := range [][]string{
		{"node1.example.com:8085", "Node1.Example.COM:8085", "node1.example.com.:8085"},
		{"[fd00::2]:8085", "[FD00:0:0:0:0:0:0:2]:8085", "[fd00:0000::0002]:8085"},
		{"10.10.0.2:8085", "[::ffff:10.10.0.2]:8085"},
		{"10.10.0.2:8086", "[::ffff:a0a:2]:8086"},
		{"localhost:8085"},
		{"n1"}, {"n1:1"}, {""},
	} {
		for _, a := range same {
			if !forming.SameAddress(a, same[0]) {
				t.Errorf("%s is not %s", a, same[0])
			}
			if a != same[0] && forming.SameAddress(a, same[0]+"0") {
				t.Errorf("%s is %s0", a, same[0])
			}
		}
	}
	if forming.SameAddress("127.0.0.1:8085", "localhost:8085") || forming.SameAddress("a:1", "a:2") || forming.SameAddress("a:1", "b:1") {
		t.Error("different addresses are taken for one")
	}
}

// A node that responds under another name is reported and is no initial member, but it may lead to an existing
// cluster.
func TestOtherName(t *testing.T) {
	self := view.InitialMember{Address: "localhost:2", Life: 1}
	answer := func(f *forming.Bootstrapper, asked string, peer view.InitialMember, formed bool) {
		i := slices.Index(f.Peers(), asked)
		w := forming.NewWelcome(f.NewHello(i, 7), peer, []string{"localhost:1", "localhost:2"}, 0)
		w.Formed, w.Decides = formed, formed
		if !f.ReceiveWelcome(peer.Life, w) {
			t.Errorf("the answer of %s does not count", asked)
		}
	}
	f := forming.New(self, []string{"127.0.0.1:1", "127.0.0.1:2", "localhost:2"}, 0, view.BootstrapProposal{})
	for _, step := range []struct {
		asked  string
		peer   view.InitialMember
		formed bool
		want   string
	}{
		{"127.0.0.1:2", self, false, "VIEW lists this node as 127.0.0.1:2, but its SOCKET_ADDRESS is localhost:2; use that address in VIEW"},
		{"127.0.0.1:1", view.InitialMember{Address: "localhost:1", Life: 2}, false, "VIEW of localhost:2 lists 127.0.0.1:1, but that node's SOCKET_ADDRESS is localhost:1; use that address in VIEW"},
		{"127.0.0.1:1", view.InitialMember{Address: "localhost:1", Life: 2}, true, "localhost:2 is joining the store that 127.0.0.1:1 belongs to"},
		{"127.0.0.1:1", view.InitialMember{Address: "localhost:1", Life: 3}, false, "lists 127.0.0.1:1, but that node's SOCKET_ADDRESS is localhost:1"},
		{"127.0.0.1:1", view.InitialMember{Address: "Localhost:2", Life: 4}, false, "the same SOCKET_ADDRESS as this node, Localhost:2; give each node its own"},
	} {
		answer(f, step.asked, step.peer, step.formed)
		if got := f.NotServingReason(); !strings.Contains(got, step.want) {
			t.Errorf("%s answers as %s: %q, want %q", step.asked, step.peer.Address, got, step.want)
		}
		if _, _, _, ok := f.Vote(); ok {
			t.Errorf("%s answers as %s: it pledges", step.asked, step.peer.Address)
		}
		if step.formed && f.AddressOf(step.peer.Life) != step.peer.Address {
			t.Errorf("it would enter at %q", f.AddressOf(step.peer.Life))
		}
	}
}

// A cluster member with this node's own address is alive, so this node must not replace it.
func TestMemberOfTheSameName(t *testing.T) {
	self := view.InitialMember{Address: "a:1", Life: 1}
	f := forming.New(self, []string{"10.0.0.1:1", "a:1"}, 0, view.BootstrapProposal{})
	w := forming.NewWelcome(f.NewHello(0, 7), view.InitialMember{Address: "a:1", Life: 2}, nil, 0)
	w.Formed = true
	if f.ReceiveWelcome(2, w) || !strings.Contains(f.NotServingReason(), "10.0.0.1:1 has the same SOCKET_ADDRESS as this node, a:1") {
		t.Errorf("it joins: %s", f.NotServingReason())
	}
}
