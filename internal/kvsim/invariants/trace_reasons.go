package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// This file explains the response to an operation on a key: which writes the client had seen, which version the node
// held, and how the node handled the request.

// traceReason is one sentence of the explanation of an operation's response.
type traceReason struct {
	number int32 // plan index of the operation
	at     netsim.Time
	text   string
}

// shouldExplain reports whether an explanation is wanted for an operation.
func (r *run) shouldExplain(opIndex int32) bool {
	return r.trace.wanted && opIndex >= 0 && opIndex < r.repairs && r.plan[opIndex].Op.AppliesToKey()
}

// addReason records a reason, unless it is a duplicate.
func (r *run) addReason(opIndex int32, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.ContainsFunc(r.trace.reasons, func(other traceReason) bool { return other.number == opIndex && other.text == text }) {
		r.trace.reasons = append(r.trace.reasons, traceReason{opIndex, r.world.Now(), text})
	}
}

// reasonsFor returns the reasons recorded for an operation, in time order.
func (r *run) reasonsFor(opIndex int32) *[]lab.TraceEntry {
	var all []lab.TraceEntry
	for i := range r.trace.reasons {
		if r.trace.reasons[i].number == opIndex {
			all = append(all, lab.TraceEntry{At: r.trace.reasons[i].at, Text: r.trace.reasons[i].text})
		}
	}
	if len(all) == 0 {
		return nil
	}
	return &all
}

// emitReasons writes the reasons recorded during the current step to the node's outbox.
func (r *run) emitReasons(outbox *netsim.Outbox[Packet]) {
	for ; r.trace.emitted < len(r.trace.reasons); r.trace.emitted++ {
		outbox.ReportActivity(r.trace.reasons[r.trace.emitted].text)
	}
}

// explainToken records what a request's token implies about its key.
func (r *run) explainToken(opIndex int32) {
	if !r.shouldExplain(opIndex) {
		return
	}
	plan, need := &r.plan[opIndex], r.opStates[opIndex].need.Vector
	who := clientName(plan.Client)
	seen := r.oracle.latestCoveredWrite(r.keyIndex(plan.Key), need)
	switch {
	case plan.Op.Writes():
	case len(need) == 0:
		r.addReason(opIndex, "%s sends no token, so any version of %s is allowed", who, plan.Key)
	case seen == nil:
		r.addReason(opIndex, "%s has seen no version of %s according to its token, so any version is allowed", who, plan.Key)
	default:
		r.addReason(opIndex, "%s has seen %s according to its token, so no older version is allowed", who, r.describeEffect(seen))
	}
}

// describeEffect describes the effect of a write on its key.
func (r *run) describeEffect(w *writeRecord) string {
	if plan := &r.plan[w.operation]; plan.Op == wire.OpPut {
		return plan.Key + " = " + plan.Value
	}
	return w.key + " deleted"
}

// describeKey describes the value that a server holds for a key.
func (s *server) describeKey(key string) string {
	switch v := s.machine.Lookup(key); {
	case v == nil:
		return "no value for " + key
	case v.Deleted:
		return key + " deleted"
	default:
		return key + " = " + string(v.Value)
	}
}

// explainWait records, once, why a server makes an operation wait.
func (s *server) explainWait(opIndex int32) {
	r, name := s.run, s.run.names[s.index]
	plan, f := &r.plan[opIndex], &r.opStates[opIndex]
	if f.waitExplained {
		return
	}
	f.waitExplained = true
	switch seen := r.oracle.latestCoveredWrite(r.keyIndex(plan.Key), f.need.Vector); {
	case plan.Op.Writes():
		r.addReason(opIndex, "%s delays the write: %s", name, s.machine.WaitsFor(core.RequestID(opIndex+1)).Why)
	case seen == nil || r.hasWriteOrNewer(s, seen):
		r.addReason(opIndex, "%s has %s, but %s has seen another write that has not arrived, so the read waits for it", name, s.describeKey(plan.Key), clientName(plan.Client))
	default:
		r.addReason(opIndex, "%s has %s, but %s has seen a newer version, so the read waits for %s", name, s.describeKey(plan.Key), clientName(plan.Client), r.describeEffect(seen))
	}
}

// explainSend records why a server forwards an operation or replies to a forwarded one.
func (s *server) explainSend(to string, m *wire.Message) {
	r, name := s.run, s.run.names[s.index]
	switch b := m.Body.(type) {
	case *wire.Forward:
		number := int32(r.planNumberOfRequest(m.From, b.Request)) - 1
		switch {
		case !r.shouldExplain(number):
		case b.Final:
			s.explainWait(number)
			r.addReason(number, "%s also forwards the request to %s, which may have that write", name, to)
		case r.plan[number].If != unconditional:
			r.addReason(number, "%s does not lead the shard of %s, so it forwards the request to %s", name, b.Key, to)
		default:
			r.addReason(number, "%s does not own %s, so it forwards the request to %s", name, b.Key, to)
		}
	case *wire.Reply:
		number := int32(r.forwards[forwardID{m.To, b.Counter}].request) - 1
		if b.Status != wire.StatusWaiting {
			s.explainResponse(number, b.Status, "")
		} else if r.shouldExplain(number) {
			s.explainWait(number)
		}
	default:
	}
}

// explainResponse records how a server responds to an operation.
func (s *server) explainResponse(opIndex int32, status wire.Status, why string) {
	r := s.run
	if !r.shouldExplain(opIndex) {
		return
	}
	name, plan := r.names[s.index], &r.plan[opIndex]
	_, passed := receivedBody[*wire.Reply](r)
	switch {
	case passed:
		r.addReason(opIndex, "%s relays the response", name)
	case !status.Succeeded():
		r.addReason(opIndex, "%s responds: %s", name, cmp.Or(why, status.String()))
	case !plan.Op.Writes():
		r.addReason(opIndex, "%s has %s and returns it", name, s.describeKey(plan.Key))
	case status == wire.StatusNotFound:
		r.addReason(opIndex, "%s has %s, so it writes nothing and responds: not found", name, s.describeKey(plan.Key))
	case status == wire.StatusUnmet:
		r.addReason(opIndex, "%s finds that the condition fails, so it writes nothing", name)
	case plan.If != unconditional:
		r.addReason(opIndex, "%s responds, because a quorum has committed the write", name)
	case plan.Copies != core.CopiesOne:
		r.addReason(opIndex, "%s responds, because enough replicas have acknowledged the write", name)
	default:
		r.addReason(opIndex, "%s responds once the write is on its disk, and replicates it in the background", name)
	}
}

// String describes the server's keys and values, for visualizations.
func (s *server) String() string {
	var has []string
	for _, key := range s.run.keys {
		if v := s.machine.Lookup(key); v != nil && !v.Deleted {
			has = append(has, s.describeKey(key))
		}
	}
	return strings.Join(has, ", ")
}

// String describes what the client has seen according to its token, for visualizations.
func (c *client) String() string {
	if c.last < 0 {
		return ""
	}
	var seen []string
	for key := range c.run.keys {
		if w := c.run.oracle.latestCoveredWrite(key, c.run.opStates[c.last].got.Vector); w != nil {
			seen = append(seen, c.run.describeEffect(w))
		}
	}
	return strings.Join(seen, ", ")
}

var (
	_ lab.Inspectable = (*server)(nil)
	_ lab.Inspectable = (*client)(nil)
)

// Inside implements lab.Inspectable.
func (s *server) Inside() []string {
	m := s.machine
	all := shell.DescribeMachine(m)
	for _, key := range s.run.keys {
		if v := m.Lookup(key); v != nil {
			value := string(v.Value)
			if value == "" {
				value = "deleted"
			}
			all = append(all, fmt.Sprintf("%s = %s, write %s", key, value, v.Dot))
		}
	}
	return all
}

// Inside implements lab.Inspectable.
func (c *client) Inside() []string {
	if !c.waiting {
		return nil
	}
	number := c.operations[c.next]
	return []string{fmt.Sprintf("waiting since %.6f s: %s", c.run.opStates[number].invoked.Duration().Seconds(), c.run.describeOperation(number))}
}
