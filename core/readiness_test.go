package core_test

import (
	"testing"
	"time"
)

// A sibling's report from before its disk lost a write must not leave a node waiting for that write.
func TestCatchesUpAfterReportedWriteIsLost(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	c.cut["n1->* batch"] = true
	c.cut["n1->* state"] = true
	n1 := c.nodes["n1"]
	before := n1.durable
	c.put("n1", "k", "1", "")
	c.restart("n2") // so it gets a report with the write
	c.advance(100 * time.Millisecond)
	if c.nodes["n2"].machine.HasCaughtUp() {
		t.Fatal("n2 has caught up without the write")
	}

	c.cut["n1->*"] = true
	c.cut["*->n1"] = true
	c.boot("n1", n1.log[:before], before)
	c.advance(6 * time.Second) // n1 gives up sending its own report
	clear(c.cut)
	c.advance(5 * time.Second)
	if !c.nodes["n2"].machine.HasCaughtUp() {
		t.Error("n2 still waits for the lost write")
	}
}
