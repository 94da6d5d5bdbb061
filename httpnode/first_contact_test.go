package httpnode

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// keptLog is a log in memory that outlives its node.
type keptLog struct {
	memoryLog
	records  []core.Record
	position core.Position
}

func (l *keptLog) Restore() ([]core.Record, core.Position, error) {
	return append([]core.Record(nil), l.records...), l.position, nil
}

func (l *keptLog) Append(forget bool, records []core.Record, position core.Position) core.Position {
	if forget {
		l.records = nil
	}
	l.records = append(l.records, records...)
	l.position = position
	return position
}

const missedWrites = 200

// restartUnreachable restarts one of three nodes after it has missed some writes. Its peers can no longer connect to it,
// and its own connections have the given faults.
func restartUnreachable(t *testing.T, outgoing faultnet.Link) (*Node, *faultnet.Network) {
	var logs [3]keptLog
	return restartUnreachableWith(t, outgoing, func(node int) *keptLog { return &logs[node] })
}

// restartUnreachableWith is like restartUnreachable, and calls logOf at each start of a node.
func restartUnreachableWith(t *testing.T, outgoing faultnet.Link, logOf func(node int) *keptLog) (*Node, *faultnet.Network) {
	network := faultnet.InMemory(t)
	cluster := inproc.Start(t, network, 3, func(at inproc.Place) (*Node, error) {
		return nodeWithFaults(t, at, Config{Machine: core.Config{ShardCount: 1}, Log: logOf(at.Index)}), nil
	})
	member := cluster.Members[0]
	if err := member.Stop(); err != nil {
		t.Fatal(err)
	}
	for _, peer := range cluster.Addresses[1:] {
		network.SetLink(peer, member.Address(), faultnet.Link{StallsDials: true})
		network.SetLink(member.Address(), peer, outgoing)
	}
	body := fmt.Sprintf(`{"value":%q}`, strings.Repeat("x", 4<<10))
	for i := range missedWrites {
		if w := do(cluster.Nodes()[0].Handler(), "PUT", fmt.Sprint(keyPathPrefix, i, "?quorum=true"), body); w.Code != http.StatusCreated {
			t.Fatalf("write %d: %d %s", i, w.Code, w.Body)
		}
	}
	if err := member.Start(); err != nil {
		t.Fatal(err)
	}
	node, _ := member.Node()
	return node, network
}

func setOutgoingLinks(network *faultnet.Network, n *Node, link faultnet.Link) {
	for _, peer := range n.config.Machine.View {
		network.SetLink(n.Address(), peer, link)
	}
}

func becomesReady(n *Node, within time.Duration) bool {
	select {
	case <-n.Ready():
		return true
	case <-time.After(within):
		return false
	}
}

func wantReadyWithMissedWrites(t *testing.T, n *Node) {
	t.Helper()
	if !becomesReady(n, 15*time.Second) {
		t.Fatalf("the node is not ready: %s", n.notReadyReason(true))
	}
	if keys := n.Status().Keys; keys != missedWrites {
		t.Errorf("the node is ready with %d of %d keys", keys, missedWrites)
	}
}

func TestUnreachableNodeCatchesUpOverItsOwnConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, _ := restartUnreachable(t, faultnet.Link{Delay: 20 * time.Millisecond})
		wantReadyWithMissedWrites(t, n)
	})
}

func TestEmptyNodeRejoinsOverItsOwnConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, _ := restartUnreachableWith(t, faultnet.Link{Delay: 20 * time.Millisecond}, func(int) *keptLog { return new(keptLog) })
		wantReadyWithMissedWrites(t, n)
	})
}

func TestNodeThatHearsNoPeerIsNotReady(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, network := restartUnreachable(t, faultnet.Link{Loses: isOffer})
		if becomesReady(n, time.Minute) {
			t.Fatal("the node is ready")
		}
		if w := do(n.Handler(), "GET", readyPath, ""); w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "receives nothing") {
			t.Errorf("the probe gets %d %s", w.Code, w.Body)
		}
		setOutgoingLinks(network, n, faultnet.Link{StallsDials: true, Loses: faultnet.Everything})
		if becomesReady(n, time.Minute) {
			t.Fatal("the node is ready because its own links have failed too")
		}
		network.Heal()
		wantReadyWithMissedWrites(t, n)
	})
}

// Clients of 0.6.0 leave a node that holds their write only if it warns.
func TestUnreadyNodeWarnsOfMissingQuorum(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, _ := restartUnreachable(t, faultnet.Link{Loses: isOffer})
		if becomesReady(n, 4*time.Second) {
			t.Fatal("the node is ready")
		}
		if w := do(n.Handler(), "GET", readyPath, ""); !strings.Contains(w.Body.String(), `"warning":"This node has no quorum`) {
			t.Errorf("the probe gets %d %s", w.Code, w.Body)
		}
	})
}

func TestNodeThatReachesNoPeerIsReady(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, network := restartUnreachable(t, faultnet.Link{StallsDials: true})
		if !becomesReady(n, 5*time.Second) {
			t.Fatalf("the node is not ready: %s", n.notReadyReason(true))
		}
		setOutgoingLinks(network, n, faultnet.Link{Loses: isOffer})
		poll.Until(t, "the end of its readiness once it reaches them", func() bool { return n.notReadyReason(true) != "" })
	})
}

// The relay may be the next node of the rolling restart.
func TestRelayedMessagesDoNotMakeNodeReady(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, network := restartUnreachable(t, faultnet.Link{Loses: isOffer})
		network.SetLink(n.config.Machine.View[1], n.Address(), faultnet.Link{})
		if becomesReady(n, time.Minute) {
			t.Fatal("the node is ready")
		}
		setOutgoingLinks(network, n, faultnet.Link{})
		wantReadyWithMissedWrites(t, n)
	})
}

// Two nodes that restart in turn can each have the other's previous address, so neither can offer a connection.
func TestNodeWaitsForLinkToRelayedSibling(t *testing.T) {
	t.Parallel()
	for _, heals := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			n, network := restartUnreachable(t, faultnet.Link{StallsDials: true})
			network.SetLink(n.Address(), n.config.Machine.View[1], faultnet.Link{})
			if becomesReady(n, 35*time.Second) {
				t.Fatal("the node is ready")
			}
			if heals {
				network.Heal()
			} else {
				time.Sleep(staleAddressTime - 35*time.Second)
			}
			wantReadyWithMissedWrites(t, n)
		})
	}
}
