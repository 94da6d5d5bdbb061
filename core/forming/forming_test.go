package forming_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// world holds the nodes of one VIEW and every message ever sent. Any message may arrive at any time, in any order,
// repeatedly or never.
type world struct {
	addresses []string
	nodes     []*node
	sent      []message
	challenge uint64
	lives     view.IncarnationID
	ended     map[view.IncarnationID]bool
}

type node struct {
	self    view.InitialMember
	former  *forming.Bootstrapper   // nil once formed
	pledged view.BootstrapProposal  // durable
	formed  *view.BootstrapProposal // durable
	count   int                     // SHARD_COUNT
	view    []string                // VIEW, which may spell the other addresses differently
}

type message struct {
	from    view.IncarnationID
	to      int                // index of the address
	life    view.IncarnationID // zero for any incarnation
	reply   int                // index of the sender's address
	hello   *wire.Hello
	welcome *wire.Welcome
	pledge  *wire.BootstrapVote
}

// newWorld creates the initial members. Those whose bit is set in loud appear in upper case in the VIEW of all
// others.
func newWorld(count, loud int) *world {
	w := &world{ended: map[view.IncarnationID]bool{}}
	for i := range count {
		w.addresses = append(w.addresses, fmt.Sprintf("n%d", i+1))
	}
	for i := range count {
		n := &node{view: slices.Clone(w.addresses)}
		for peer := range n.view {
			if peer != i && loud>>peer&1 != 0 {
				n.view[peer] = strings.ToUpper(n.view[peer])
			}
		}
		slices.Sort(n.view)
		w.nodes = append(w.nodes, n)
		w.wipe(i)
	}
	return w
}

// wipe replaces the incarnation at an address with a new one.
func (w *world) wipe(i int) {
	w.ended[w.nodes[i].self.Life] = true
	w.lives++
	n := &node{self: view.InitialMember{Address: w.addresses[i], Life: w.lives, Key: view.SecretShare{byte(w.lives)}}, view: w.nodes[i].view}
	n.former = forming.New(n.self, n.view, n.count, view.BootstrapProposal{})
	w.nodes[i] = n
}

// restart restarts a node with its durable state.
func (w *world) restart(i int) {
	if n := w.nodes[i]; n.formed == nil {
		n.former = forming.New(n.self, n.view, n.count, n.pledged)
	}
}

func (w *world) ask(i int) {
	n := w.nodes[i]
	if n.former == nil {
		return
	}
	for peer, address := range n.former.Peers() {
		if to := slices.Index(w.addresses, strings.ToLower(address)); to != i {
			w.challenge++
			w.sent = append(w.sent, message{from: n.self.Life, to: to, reply: i, hello: n.former.NewHello(peer, w.challenge)})
		}
	}
	w.pledge(i, false)
}

// pledge lets a node vote if it can. With crash, the node restarts before the vote is durable.
func (w *world) pledge(i int, crash bool) {
	n := w.nodes[i]
	if n.former == nil {
		return
	}
	founding, _, _, ok := n.former.Vote()
	if !ok {
		return
	}
	if crash {
		w.restart(i)
		return
	}
	n.pledged = founding
	for peer, f := range founding.Founders {
		if peer != i {
			w.sent = append(w.sent, message{from: n.self.Life, to: peer, life: f.Life, reply: i, pledge: &wire.BootstrapVote{Founding: founding}})
		}
	}
	w.form(i)
}

func (w *world) form(i int) {
	n := w.nodes[i]
	if founding, ok := n.former.AgreedProposal(); ok {
		n.formed, n.former = &founding, nil
	}
}

func (w *world) deliver(m message) {
	n := w.nodes[m.to]
	if m.life != 0 && m.life != n.self.Life {
		return
	}
	switch {
	case m.hello != nil:
		answer := forming.NewWelcome(m.hello, n.self, n.view, n.count)
		if n.formed != nil { // the founding stands in for the configuration
			answer.Formed, answer.Store = true, view.AppendBootstrapProposal(nil, *n.formed)
		}
		w.sent = append(w.sent, message{from: n.self.Life, to: m.reply, life: m.from, reply: m.to, welcome: answer})
	case n.former == nil:
	case m.welcome != nil:
		if n.former.ReceiveWelcome(m.from, m.welcome) && m.welcome.Formed {
			r := codec.NewReader(m.welcome.Store)
			if founding := view.ReadBootstrapProposal(&r); slices.Contains(founding.Founders, n.self) {
				n.formed, n.former = &founding, nil
			}
			return
		}
		w.pledge(m.to, false)
	case m.pledge != nil:
		n.former.ReceiveVote(m.from, m.pledge.Founding)
		w.form(m.to)
	}
}

// check verifies that the live incarnations never belong to two clusters, and that each is listed in its cluster.
func (w *world) check(t *rapid.T) {
	var first *view.BootstrapProposal
	for i, n := range w.nodes {
		if n.formed == nil {
			continue
		}
		if n.formed.Founders[i] != n.self {
			t.Fatalf("life %d of %s formed %v", n.self.Life, n.self.Address, *n.formed)
		}
		if first == nil {
			first = n.formed
		}
		if !first.Equal(*n.formed) {
			t.Fatalf("two stores:\n%v\n%v", *first, *n.formed)
		}
	}
}

// settle runs a few rounds in which every node sends Hello and no message is lost.
func (w *world) settle() {
	for range 6 {
		for i := range w.nodes {
			w.ask(i)
		}
		for len(w.sent) > 0 {
			m := w.sent[0]
			w.sent = w.sent[1:]
			w.deliver(m)
		}
	}
}

// Incarnations end, nodes restart, and messages are lost, duplicated and reordered without limit. Two surviving
// incarnations never belong to different clusters, and the cluster forms once the faults stop.
func TestOneClusterForms(t *testing.T) {
	formed, late, changed := 0, 0, 0
	property := func(t *rapid.T) {
		w := newWorld(rapid.IntRange(1, 3).Draw(t, "nodes"), rapid.IntRange(0, 7).Draw(t, "capital letters"))
		who := func(t *rapid.T) int { return rapid.IntRange(0, len(w.nodes)-1).Draw(t, "node") }
		recent := func(t *rapid.T) int { // favor recent messages, or bootstrap would never complete
			age := rapid.OneOf(rapid.IntRange(0, 3), rapid.IntRange(0, 1000)).Draw(t, "age")
			return max(len(w.sent)-1-age, 0)
		}
		deliver := func(t *rapid.T) {
			if len(w.sent) > 0 {
				w.deliver(w.sent[recent(t)])
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"ask":      func(t *rapid.T) { w.ask(who(t)) },
			"deliver":  deliver,
			"deliver2": deliver,
			"deliver3": deliver,
			"everyone": func(t *rapid.T) {
				for _, m := range w.sent[max(0, len(w.sent)-20):] {
					w.deliver(m)
				}
			},
			"restart": func(t *rapid.T) { w.restart(who(t)) },
			"crash":   func(t *rapid.T) { w.pledge(who(t), true) },
			"wipe":    func(t *rapid.T) { w.wipe(who(t)) },
			"settle":  func(*rapid.T) { w.settle() },
			"":        w.check,
		})
		w.settle()
		w.check(t)
		stores := 0
		for _, n := range w.nodes {
			if n.formed != nil {
				stores++
			}
		}
		for _, n := range w.nodes {
			if n.former == nil {
				continue
			}
			// Only an incarnation that came too late, and has to join, may fail to form.
			if stores == 0 || n.former.JoinStatusMessage() == "" {
				t.Fatalf("%s does not form: %s; %s", n.self.Address, n.former.NotServingReason(), n.former.MissingVotesMessage())
			}
			late++
		}
		formed += stores
		if int(w.lives) > len(w.nodes) && stores == len(w.nodes) {
			changed++
		}
	}
	rapid.Check(t, property)
	// By chance, one short check in a hundred sees no late incarnation, so retry a few times.
	for more := 0; more < 10 && !t.Failed() && (formed == 0 || late == 0 || changed == 0); more++ {
		rapid.Check(t, property)
	}
	if formed == 0 || late == 0 || changed == 0 {
		t.Errorf("%d nodes formed, %d came too late, %d stores formed after a life had ended: the test saw too little", formed, late, changed)
	}
}

// answered gives f the response of the peer at address to a new Hello.
func answered(f *forming.Bootstrapper, address string, life view.IncarnationID, addresses []string, count int) {
	for i, peer := range f.Peers() {
		if peer == address {
			hello := f.NewHello(i, uint64(life)+100)
			f.ReceiveWelcome(life, forming.NewWelcome(hello, view.InitialMember{Address: address, Life: life}, addresses, count))
		}
	}
}

func TestNotServingReasons(t *testing.T) {
	three := []string{"n1", "n2", "n3"}
	self := view.InitialMember{Address: "n1", Life: 1}
	for _, test := range []struct {
		name  string
		count int
		heard func(f *forming.Bootstrapper)
		want  string
	}{
		{"nobody", 0, func(*forming.Bootstrapper) {}, "1 of 3 nodes seen; missing n2, n3"},
		{"one", 0, func(f *forming.Bootstrapper) { answered(f, "n2", 2, three, 0) }, "2 of 3 nodes seen; missing n3"},
		{"another VIEW", 0, func(f *forming.Bootstrapper) { answered(f, "n2", 2, three[:2], 0) }, "VIEW of n2 is n1,n2, VIEW of n1 is n1,n2,n3"},
		{"another count", 1, func(f *forming.Bootstrapper) { answered(f, "n2", 2, three, 2) }, "SHARD_COUNT of n1 is 1, another node has 2"},
		{"all", 1, func(f *forming.Bootstrapper) {
			answered(f, "n2", 2, three, 1)
			answered(f, "n3", 3, three, 0)
		}, ""},
	} {
		f := forming.New(self, three, test.count, view.BootstrapProposal{})
		test.heard(f)
		got := f.NotServingReason()
		if test.want == "" && got != "" || !strings.Contains(got, test.want) {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
		if _, _, _, ok := f.Vote(); ok != (test.want == "") {
			t.Errorf("%s: votes %t", test.name, ok)
		}
	}
}

// A response counts once, only for the latest Hello, and only from an address of VIEW.
func TestOnlyLatestWelcomeCounts(t *testing.T) {
	two := []string{"n1", "n2"}
	peer := view.InitialMember{Address: "n2", Life: 2}
	f := forming.New(view.InitialMember{Address: "n1", Life: 1}, two, 0, view.BootstrapProposal{})
	old := forming.NewWelcome(f.NewHello(1, 7), peer, two, 0)
	current := forming.NewWelcome(f.NewHello(1, 8), view.InitialMember{Address: "n2", Life: 3}, two, 0)
	f.ReceiveWelcome(2, old)
	if f.NotServingReason() == "" {
		t.Error("the answer to an earlier question counts")
	}
	f.ReceiveWelcome(3, current)
	if f.NotServingReason() != "" {
		t.Errorf("the answer does not count: %s", f.NotServingReason())
	}
	f.ReceiveWelcome(2, current)
	if founding, _, _, _ := f.Vote(); founding.Founders[1].Life != 3 {
		t.Error("an answer counts twice")
	}
	f.ReceiveWelcome(9, &wire.Welcome{Address: "n9"})
	f.ReceiveWelcome(9, &wire.Welcome{Address: "n1"})
	f.ReceiveWelcome(9, &wire.Welcome{Address: "n2"})
	if founding, _, _, _ := f.Vote(); founding.Founders[0].Life != 1 || founding.Founders[1].Life != 3 {
		t.Error("an unsolicited welcome was accepted")
	}
}

// A vote is fresh only the first time, and a different vote replaces it.
func TestVote(t *testing.T) {
	two := []string{"n1", "n2"}
	f := forming.New(view.InitialMember{Address: "n1", Life: 1}, two, 1, view.BootstrapProposal{})
	answered(f, "n2", 2, two, 1)
	first, fresh, replaced, ok := f.Vote()
	if !fresh || replaced || !ok {
		t.Errorf("first: fresh %t, replaced %t, ok %t", fresh, replaced, ok)
	}
	if _, fresh, replaced, _ = f.Vote(); fresh || replaced {
		t.Errorf("again: fresh %t, replaced %t", fresh, replaced)
	}
	f.ReceiveVote(2, first)
	answered(f, "n2", 3, two, 1)
	second, fresh, replaced, _ := f.Vote()
	if !fresh || !replaced || second.Equal(first) {
		t.Errorf("another incarnation: fresh %t, replaced %t", fresh, replaced)
	}
	f.ReceiveVote(2, second) // from an ended incarnation
	if _, formed := f.AgreedProposal(); formed {
		t.Error("formed with the vote of an earlier incarnation")
	}
	f.ReceiveVote(3, first)
	if _, formed := f.AgreedProposal(); formed {
		t.Error("formed with a vote for another list")
	}
	f.ReceiveVote(3, second)
	if founding, formed := f.AgreedProposal(); !formed || !founding.Equal(second) {
		t.Error("not formed although both nodes voted for the list")
	}
}

// A node that has met a member outside its VIEW reports that it is joining that cluster.
func TestMetOutsideView(t *testing.T) {
	f := forming.New(view.InitialMember{Address: "n1", Life: 1}, []string{"n1", "n2"}, 0, view.BootstrapProposal{})
	f.ReceiveWelcomeFromUnlistedPeer(&wire.Welcome{Address: "n3", Formed: true, Decides: true})
	if got, want := f.NotServingReason(), "n1 is joining the store that n3 belongs to"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestVoteIsRepeatedRarelyWhileMemberIsSilent(t *testing.T) {
	addresses := []string{"n1", "n2", "n3"}
	f := forming.New(view.InitialMember{Address: "n1", Life: 1}, addresses, 0, view.BootstrapProposal{})
	// repeats runs 16 rounds of Hellos, to which the given peers respond, and counts the votes for n2.
	repeats := func(responding ...int) (count int) {
		for range 16 {
			for i := 1; i < len(addresses); i++ {
				if hello := f.RepeatHello(i, uint64(i)); slices.Contains(responding, i) {
					f.ReceiveWelcome(view.IncarnationID(i+1), forming.NewWelcome(hello, view.InitialMember{Address: addresses[i]}, addresses, 0))
				}
			}
			if _, _, _, ok := f.Vote(); ok && f.ShouldRepeatVote(1) {
				count++
			}
		}
		return count
	}
	got := []int{repeats(1, 2), repeats(1), repeats(1), repeats(1, 2), repeats(1)}
	f.ReceiveVote(3, f.LastVote()) // n2 may have this vote too, and then needs only that of n1
	got = append(got, repeats(1))
	if want := []int{16, 9, 2, 16, 9, 16}; !slices.Equal(got, want) {
		t.Errorf("votes in 16 rounds: got %v, want %v", got, want)
	}
}
