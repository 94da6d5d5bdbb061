package shardlog_test

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

const (
	// A command that arrives recoveryTime after the last fault must not run out of time or hops. It may still meet an
	// election, because leaders run out of sequence numbers, and a back-off takes up to eight retry intervals.
	recoveryTime   = time.Second
	commandTimeout = 14 * retryInterval
	maxHops        = 20
)

// command is a read or a compare-and-set that waits at a node.
type command struct {
	request  message
	deadline time.Duration
	barrier  uint64

	response *message   // nil until it is evaluated
	awaits   causal.Dot // the response is valid once this is committed
	logged   bool       // awaits is its own sequence number
	done     bool
}

func (n *node) accept(m message) {
	switch voters := openLog(n.config).Voters; {
	case n.logs.Open() == nil:
		n.forward(m, voters[n.random.IntN(len(voters))])
	case m.Kind == kindPlain:
		n.startPlainWrite(m)
	default:
		n.probes = append(n.probes, "command")
		n.commands = append(n.commands, &command{request: m, deadline: n.in.Now + commandTimeout, barrier: n.logs.NextBarrier()})
	}
}

func (n *node) input() shardlog.Input {
	in := n.in
	for _, c := range n.commands {
		if in.Waiting = true; c.response == nil {
			in.Unevaluated, in.WantsBarrier = true, max(in.WantsBarrier, c.barrier)
		}
	}
	return in
}

func (n *node) advance() {
	for n.logs.Advance(n.input(), &n.ready) {
		switch n.settle(); {
		case n.ready.Evaluate:
			for n.evaluateBatch() {
			}
		case n.ready.Forward:
			for _, c := range n.commands {
				if c.done = c.response == nil; c.done {
					n.forward(c.request, n.logs.Open().AvailableLeader())
				}
			}
			n.removeDoneCommands()
		}
	}
}

// evaluateBatch evaluates the commands whose barrier is complete, and reports whether they filled an entry.
func (n *node) evaluateBatch() (full bool) {
	batch, ok := n.logs.Begin()
	if !ok {
		return false
	}
	for _, c := range n.commands {
		if c.response == nil && c.barrier <= batch.Confirmed() && !batch.Full() {
			n.evaluate(batch, c)
		}
	}
	full = batch.Full()
	batch.Append(&n.ready)
	n.settle()
	return full
}

func (n *node) evaluate(batch shardlog.Batch, c *command) {
	m := &c.request
	n.checkEvaluation(batch.NextDot().Replica)
	c.response = &message{Kind: kindResponse, Client: m.Client, Number: m.Number, Saw: n.memory.Applied.Clone()}
	current, unapplied := n.memory.Versions[m.Key], batch.Unapplied(m.Key)
	if unapplied != nil {
		current = unapplied
	}
	if current != nil {
		c.response.Value = string(current.Value)
	}
	first := batch.NextDot()
	switch t := n.hybrid.Next(n.in.Wall, 0); {
	case m.Kind == kindSwap && m.Expects == c.response.Value:
		c.response.Value, c.response.Swapped = m.Value, true
		batch.Add(t, &store.Version{Key: m.Key, Value: []byte(m.Value), Context: causal.Pack(causal.Context{Epoch: n.config.Epoch, Clock: t, Vector: causal.Vector{batch.NextDot()}})})
	case m.Number%2 == 0: // like a command that finds a key expired
		batch.AddEmpty(t)
	case unapplied == nil:
		n.post(0, n.Latest(), *c.response)
		c.done = true
		return
	}
	n.probes = append(n.probes, "logged")
	c.awaits = batch.NextDot()
	c.awaits.Seq--
	c.logged = c.awaits == first
}

// settle acts on the results of a call of the logs.
func (n *node) settle() {
	r := &n.ready
	n.claimResults()
	for _, c := range n.commands {
		if c.awaits.Replica != r.Log || c.awaits.Seq == 0 {
			continue
		}
		outcome := r.Outcome(c.awaits.Seq)
		switch n.claimOutcome(c, outcome); outcome {
		case shardlog.Committed:
			n.probes = append(n.probes, "committed")
			n.post(0, r.After, *c.response)
			c.done = true
		case shardlog.Replaced:
			n.probes = append(n.probes, "replaced")
			c.response, c.awaits, c.barrier = nil, causal.Dot{}, n.logs.NextBarrier()
		case shardlog.Unknown:
			n.probes = append(n.probes, "unknown")
			c.done = true
		case shardlog.Undecided:
		}
	}
	n.removeDoneCommands()
}

func (n *node) removeDoneCommands() {
	n.commands = slices.DeleteFunc(n.commands, func(c *command) bool { return c.done })
}

// forward passes a request on through the configuration service, whose links never duplicate it.
func (n *node) forward(m message, to view.IncarnationID) {
	if m.Hops++; m.Hops <= maxHops {
		n.post(to, 0, m)
	} else if n.hasRecoveredBy(n.in.Now) {
		n.fail("a request is forwarded in circles, long after the last fault")
	}
}

func (n *node) dropExpiredCommands() {
	for _, c := range n.commands {
		if c.done = c.deadline < n.in.Now; c.done && n.hasRecoveredBy(c.deadline-commandTimeout) {
			n.fail("a command times out, long after the last fault")
		}
	}
	n.removeDoneCommands()
}

func (n *node) hasRecoveredBy(t time.Duration) bool {
	return t > n.cluster.heals().Duration()+recoveryTime
}
