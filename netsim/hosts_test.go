package netsim

import (
	"slices"
	"strings"
	"testing"
)

// hostedRig has 64 nodes. n63 shares the faults of n2, and n64 has no host. All send only to n1.
func hostedRig(t *testing.T, schedule string) *rig {
	r := newRig(t, MaxNodes+2, schedule).logging()
	boot := r.config.Boot
	r.config.Boot = func(b Boot[uint64]) Node[uint64] {
		node := boot(b)
		node.(*beat).peers = 1
		return node
	}
	r.config.Hosts, r.config.End = []NodeID{1, NoNode}, 300*Millisecond
	return r
}

func TestNodeSharesFaultsOfItsHost(t *testing.T) {
	const period = "at 105ms for 100ms "
	for _, schedule := range []string{
		period + "crash n2", period + "wipe n2", period + "replace n2", period + "pause n2", period + "fail-disk n2",
		period + "slow-sync 5ms n2", period + "skew +1s n2", period + "isolate n2", period + "partition n1 | n2",
		"at 105ms kill n2", "when 20th disk.durable at n2 then after 4ms crash met for 100ms", "",
	} {
		r := hostedRig(t, schedule)
		if schedule == "" {
			r.config.Links = []Link{{From: Nodes(1), To: Nodes(0), Latency: Range{Millisecond, Millisecond}}}
		} else if text := r.config.Schedule.Format(r.config.Names); text != schedule+"\n" {
			t.Errorf("%q is formatted as %q", schedule, text)
		}
		r.run()
		same := func(a, b NodeID) bool {
			return slices.Equal(r.all[a][0].wakes, r.all[b][0].wakes) &&
				slices.EqualFunc(r.got(0, a), r.got(0, b), func(x, y delivery) bool { return x.at == y.at && x.count == y.count })
		}
		if same(1, 2) || !same(1, MaxNodes) || !same(2, MaxNodes+1) {
			t.Errorf("%q: want n2 and n63 affected alike, and neither n3 nor n64", schedule)
		}
	}
}

func TestInvalidHosts(t *testing.T) {
	for _, hosts := range [][]NodeID{nil, {1}, {1, 1, 1}, {1, MaxNodes}, {1, MetNode}} {
		config := hostedRig(t, "").config
		config.Hosts = hosts
		if _, err := New(config); err == nil {
			t.Errorf("the hosts %v are accepted", hosts)
		}
	}
	if _, err := ParseSchedule("at 1s kill n60..n63", names(64)); err == nil || !strings.Contains(err.Error(), "first 62") {
		t.Errorf("a fault of n63: got the error %v", err)
	}
}

func TestPendingEventsOfHostedNodes(t *testing.T) {
	w, err := New(hostedRig(t, "").config)
	if err != nil {
		t.Fatal(err)
	}
	if events := w.DescribePendingEvents(); len(events) != w.Len() {
		t.Errorf("got %q, want one start per node", events)
	}
}
