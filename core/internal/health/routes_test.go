package health_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/internal/health"
	"github.com/sequitur-kv/sequitur/core/wire"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// network lets monitors exchange heartbeats as machines do: directly, and with a second copy along the sender's route.
type network struct {
	monitors []*health.Monitor
	cut      map[[2]int]bool // by sender and receiver
	now      time.Duration
}

func newNetwork(count int) *network {
	n := &network{cut: map[[2]int]bool{}}
	for i := range count {
		n.monitors = append(n.monitors, newMonitor(0, count, i, nil))
	}
	return n
}

func (n *network) cutBothWays(a, b int) { n.cut[[2]int{a, b}], n.cut[[2]int{b, a}] = true, true }

// path returns the members that a message visits, including both ends.
func (n *network) path(from, to int) []int {
	path := []int{from}
	if route := n.monitors[from].Route(to); route != nil {
		for _, life := range route.Via {
			path = append(path, int(life)-1)
		}
	}
	return append(path, to)
}

// works reports whether a message gets from the start of path to its end.
func (n *network) works(path ...int) bool {
	for i := range len(path) - 1 {
		if n.cut[[2]int{path[i], path[i+1]}] {
			return false
		}
	}
	return true
}

// run lets each member in turn send its heartbeats, for some intervals.
func (n *network) run(intervals int) {
	for range intervals {
		for from, sender := range n.monitors {
			n.now += heartbeat / time.Duration(len(n.monitors))
			for _, m := range n.monitors {
				m.Update(n.now)
			}
			for to, receiver := range n.monitors {
				if direct := n.works(from, to); to != from && (direct || n.works(n.path(from, to)...)) {
					receiver.Hear(n.now, from, routeIf(!direct), true)
					receiver.SetReport(n.now, from, sender.Report(from))
					receiver.Update(n.now)
				}
			}
		}
	}
}

// distances returns the number of two-way links between a member and each one that it is connected to.
func (n *network) distances(from int) map[int]int {
	distance := map[int]int{from: 0}
	for queue := []int{from}; len(queue) > 0; queue = queue[1:] {
		for next := range n.monitors {
			if _, seen := distance[next]; !seen && n.works(queue[0], next, queue[0]) {
				distance[next], queue = distance[queue[0]]+1, append(queue, next)
			}
		}
	}
	return distance
}

// checkRoutes checks that a member is up for another exactly if two-way links connect them. Its route must then be a
// shortest path of such links, which rules out loops.
func (n *network) checkRoutes(t *rapid.T) {
	for from, m := range n.monitors {
		distances := n.distances(from)
		for to := range n.monitors {
			if to == from {
				continue
			}
			distance, connected := distances[to]
			if up := m.IsInContact(to) && !m.IsDeaf(to); up != connected {
				t.Fatalf("%d for %d: connected %t, in contact %t, deaf %t", to, from, connected, m.IsInContact(to), m.IsDeaf(to))
			}
			path, back := n.path(from, to), n.path(from, to)
			slices.Reverse(back)
			if connected && (len(path) != distance+1 || !n.works(path...) || !n.works(back...)) || !connected && len(path) > 2 {
				t.Fatalf("the path is %v; connected %t, distance %d", path, connected, distance)
			}
		}
	}
}

// state describes all conclusions of the monitors.
func (n *network) state() (state []string) {
	for from, m := range n.monitors {
		state = append(state, fmt.Sprintf("%d reports %p", from, m.Report(from)))
		for to := range n.monitors {
			impairment, since := m.Impairment(to)
			state = append(state, fmt.Sprint(n.path(from, to), m.IsInContact(to), m.IsDeaf(to), impairment, since))
		}
	}
	return state
}

// Any set of failed links becomes a connected cluster or a clean partition, whatever failed before, and stays so.
func TestRoutesConverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		count := rapid.IntRange(2, 7).Draw(t, "members")
		n := newNetwork(count)
		for range rapid.IntRange(1, 3).Draw(t, "graphs") {
			n.run(rapid.IntRange(0, 12).Draw(t, "intervals"))
			working := rapid.IntRange(0, 8).Draw(t, "weight of working links")
			for a := range count {
				for b := range a {
					failure := max(rapid.IntRange(0, 3+working).Draw(t, "link")-working, 0)
					n.cut[[2]int{a, b}], n.cut[[2]int{b, a}] = failure&1 != 0, failure&2 != 0
				}
			}
		}
		n.run(30)
		n.checkRoutes(t)
		before := n.state()
		for range 10 {
			if n.run(1); !slices.Equal(n.state(), before) {
				t.Fatalf("the state changes from\n%q to\n%q", before, n.state())
			}
		}
	})
}

func TestStoppingMemberDoesNotRelay(t *testing.T) {
	n := newNetwork(4)
	n.cutBothWays(0, 3)
	n.run(10)
	first := n.path(0, 3)[1]
	n.monitors[0].SetStopping(first, true)
	if n.run(1); !slices.Equal(n.path(0, 3), []int{0, 3 - first, 3}) {
		t.Errorf("the path is %v while %d is stopping", n.path(0, 3), first)
	}
	n.monitors[0].Restarted(n.now, first)
	n.monitors[0].SetStopping(first, false)
	if n.run(1); n.path(0, 3)[1] != first {
		t.Errorf("the path is %v after %d has restarted", n.path(0, 3), first)
	}
}

func TestLossyLinkIsTheLastResort(t *testing.T) {
	n := newNetwork(4)
	n.cutBothWays(0, 2)
	n.cutBothWays(1, 3)
	loseHeartbeats := func() {
		for i := range 20 {
			n.cut[[2]int{0, 3}] = i%2 == 0
			n.run(1)
		}
	}
	if loseHeartbeats(); !slices.Equal(n.path(0, 3), []int{0, 1, 2, 3}) {
		t.Errorf("the path is %v, although good links lead around the lossy one", n.path(0, 3))
	}
	n.cutBothWays(1, 2)
	loseHeartbeats()
	if _, out := n.monitors[0].Link(3); out != wire.LinkLossy || !slices.Equal(n.path(0, 2), []int{0, 3, 2}) {
		t.Errorf("the only link has the quality %d, and the path is %v", out, n.path(0, 2))
	}
}

// A member is impaired if it needs relays to reach a quorum of its shard, but not if it can reach none.
func TestImpairmentByLinks(t *testing.T) {
	n := newNetwork(5)
	for i, want := range []int{0, 0, health.Margin, 0} {
		n.cutBothWays(0, i+1)
		n.run(20)
		if got, _ := n.monitors[0].Impairment(0); got != want {
			t.Errorf("without %d of its 4 links: got the impairment %d, want %d", i+1, got, want)
		}
	}
}
