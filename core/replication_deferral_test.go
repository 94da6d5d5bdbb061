package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// catchUp is a cluster in which n3 catches up over links of 80 ms and 1.5 MB/s, while n1 writes at a third of that rate.
type catchUp struct {
	slowLinks
	written   int
	deferrals int
}

const (
	catchUpOutage = 20 * time.Second
	writeInterval = 4 * time.Millisecond
)

var catchUpValue = strings.Repeat("1", 2000)

func startCatchUp(c *cluster) *catchUp {
	u := &catchUp{slowLinks: slowLinks{
		cluster: c, perByte: 667 * time.Nanosecond, free: map[string]time.Duration{}, due: map[time.Duration][]envelope{},
		delay: func(string, string) time.Duration { return 40 * time.Millisecond },
	}}
	c.unchecked = true
	c.advance(time.Second)
	c.crash("n3")
	for range catchUpOutage / writeInterval {
		u.write()
		c.settle()
	}
	c.advance(3 * time.Second)
	c.now = c.now.Truncate(time.Millisecond) + time.Millisecond
	c.cut["n2->*"], c.cut["*->n2"] = true, true // so that the transfer shares the writer's link
	c.hooks.sent = func(m *wire.Message) {
		if _, ok := m.Body.(*wire.Deferral); ok {
			u.deferrals++
		}
	}
	c.restart("n3")
	return u
}

func (u *catchUp) write() {
	u.written++
	u.put("n1", fmt.Sprint("key", u.written), catchUpValue, "")
}

// run writes until n3 is less than half a second behind, or for at most limit. It returns the time taken.
func (u *catchUp) run(limit time.Duration) (took time.Duration) {
	for ; took < limit; took += writeInterval {
		if lag := u.written - int(u.nodes["n3"].machine.Stats().Keys); time.Duration(lag)*writeInterval < time.Second/2 {
			break
		}
		u.write()
		for range writeInterval / time.Millisecond {
			u.tick()
		}
	}
	return took
}

// The backlog needs the link's spare capacity for half of the outage.
func TestDeferralsShortenACatchUp(t *testing.T) {
	u := startCatchUp(newCluster(t, 3, 1, nil))
	took := u.run(time.Minute)
	if want := catchUpOutage / 2 * 5 / 4; took > want {
		t.Errorf("the catch-up took %v, want at most %v", took, want)
	}
}

func TestDeferralExpires(t *testing.T) {
	u := startCatchUp(newCluster(t, 3, 1, nil))
	slots := 0
	u.hooks.sent = func(m *wire.Message) {
		if b, ok := m.Body.(*wire.Batch); ok && m.To == u.nodes["n3"].machine.Incarnation() {
			slots = b.Slots.Len()
		}
	}
	all := u.nodes["n1"].machine.Configuration().Shards[0].Slots.Len()
	if u.run(2 * time.Second); slots > all/2 {
		t.Errorf("batches name %d of %d slots early in the catch-up", slots, all)
	}
	u.cut["n3->n1 deferral"] = true
	if u.run(1200 * time.Millisecond); slots != all {
		t.Errorf("batches name %d of %d slots without a deferral", slots, all)
	}
}
