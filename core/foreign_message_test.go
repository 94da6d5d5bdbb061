package core_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A message from a non-member, or one that names the receiver as its sender, has no effect.
func TestNonMembersAreIgnored(t *testing.T) {
	c := newCluster(t, 2, 1, nil)
	c.advance(time.Second)
	n1, n2 := c.nodes["n1"].machine, c.nodes["n2"].machine
	before := n1.AppendState(nil)
	for name, message := range map[string]wire.Message{
		"stranger": {From: 12345},
		"itself":   {From: n1.Incarnation()},
	} {
		message.Cluster, message.Epoch, message.To = n1.Configuration().Cluster, 1, n1.Incarnation()
		for _, body := range []wire.Body{
			&wire.Heartbeat{Have: causal.Coverage{{Slots: n1.Configuration().Shards[0].Slots, Vector: causal.Vector{{Replica: 1, Seq: 9}}}}},
			&wire.Forward{Counter: 1, Op: wire.OpPut, Key: "x", Value: []byte("1")},
			&wire.Pull{Slots: n1.Configuration().Shards[0].Slots},
		} {
			message.Body = body
			c.step("n1", core.Input{Kind: core.InputMessage, Message: &message})
			if !slices.Contains(c.output.Probes, core.ProbeForeignMessage) || len(c.output.Sends) != 0 {
				t.Errorf("%s: a %s is taken: %v", name, kindOf(body), c.output.Probes)
			}
		}
	}
	// Only the replica itself may send its stream.
	message := wire.Message{Cluster: n1.Configuration().Cluster, Epoch: 1, From: n2.Incarnation(), To: n1.Incarnation(), Body: &wire.Batch{
		Replica: 1, From: 0, To: 1, Slots: n1.Configuration().Shards[0].Slots,
	}}
	c.step("n1", core.Input{Kind: core.InputMessage, Message: &message})
	if !slices.Contains(c.output.Probes, core.ProbeForeignMessage) {
		t.Error("n1 takes a batch of its own stream from n2")
	}
	if !slices.Equal(n1.AppendState(nil), before) {
		t.Error("the state of n1 has changed")
	}
}

// A member cannot send batches of another member's stream.
func TestStreamOfAnotherMember(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(time.Second)
	n1, n2 := c.nodes["n1"].machine, c.nodes["n2"].machine
	c.step("n1", core.Input{Kind: core.InputMessage, Message: &wire.Message{
		Cluster: n1.Configuration().Cluster, Epoch: 1, From: n2.Incarnation(), To: n1.Incarnation(),
		Body: &wire.Batch{Replica: 3, From: 0, To: 1, Slots: n1.Configuration().Shards[0].Slots},
	}})
	if n1.Applied().At(0).Get(3) != 0 {
		t.Error("n1 takes a write of n3 from n2")
	}
}

// A new incarnation can attest only to the end of the incarnation at its own address.
func TestEnterMarksNoOtherMemberDead(t *testing.T) {
	c := newCluster(t, 2, 1, nil)
	c.advance(time.Second)
	n1, n2 := c.nodes["n1"].machine, c.nodes["n2"].machine
	c.step("n1", core.Input{Kind: core.InputMessage, Message: &wire.Message{
		Cluster: n1.Configuration().Cluster, Epoch: 1, From: 12345, To: n1.Incarnation(), Body: &wire.Enter{Address: "n1", Instead: n2.Incarnation()},
	}})
	if slices.ContainsFunc(c.output.Records, func(r core.Record) bool {
		return bytes.HasSuffix(r.Key, codec.AppendFixed64(nil, uint64(n2.Incarnation())))
	}) {
		t.Error("n1 records the incarnation of n2 as ended")
	}
}
