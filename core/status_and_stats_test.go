package core_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The statistics name a shard's leader, count the committed writes that a follower is missing, and attribute a missing
// write to the log.
func TestShardLogStats(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(time.Second)
	c.cut["*->n3"] = true
	var last core.RequestID
	for _, key := range []string{"x", "y"} {
		last = c.do("n1", core.Request{Op: wire.OpPut, Key: key, Value: []byte("1"), If: core.Condition{Asked: true, Not: true}})
		c.advance(600 * time.Millisecond)
	}
	leader := c.nodes["n1"].machine
	if !leader.Stats().LeadsShard || c.nodes["n2"].machine.Stats().LeadsShard {
		t.Error("n1 is not the only leader")
	}
	if n2, n3 := leader.UnconfirmedWriteCount(1), leader.UnconfirmedWriteCount(2); n2 != 0 || n3 != 2 {
		t.Errorf("n2 and n3 are %d and %d writes behind, want 0 and 2", n2, n3)
	}
	read := c.get("n3", "y", c.tokens[last])
	if why := c.nodes["n3"].machine.WaitsFor(read).Why; !strings.Contains(why, "of the log of shard 1 has not arrived") {
		t.Errorf("the read waits because %q", why)
	}
	clear(c.cut)
	c.advance(5 * time.Second)
	if n3 := leader.UnconfirmedWriteCount(2); n3 != 0 {
		t.Errorf("n3 is still %d writes behind", n3)
	}
}

// A shell may inspect a node in any state, for example to serve its status or to reject a backup.
func TestDeletedNodeCanBeInspected(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	c.do("n1", core.Request{Op: wire.OpRemove, Member: "n3"})
	c.advance(10 * time.Second)
	m := reflect.ValueOf(c.nodes["n3"].machine)
	if c.nodes["n3"].machine.Configuration() != nil {
		t.Fatal("n3 is still a member")
	}
	for _, method := range m.Methods() {
		if method.Type().NumIn() == 0 {
			method.Call(nil) // must not panic
		}
	}
}

func TestClockError(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(2 * time.Second)
	for _, skew := range []time.Duration{time.Hour, 0, -time.Minute, 0} {
		c.nodes["n1"].skew = skew
		c.advance(10 * time.Second)
		if own, other := c.nodes["n1"].machine.Stats().ClockError, c.nodes["n2"].machine.Stats().ClockError; own.Round(time.Second) != skew || other != 0 {
			t.Errorf("with a skew of %v, the node reports %v, and its peer %v", skew, own, other)
		}
	}
}
