package shell

import (
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Describe describes a packet, for traces.
func Describe(p Packet) string {
	switch {
	case p.Request != nil:
		r := p.Request
		if r.Op == wire.OpChange {
			return fmt.Sprintf("request %d: %s", r.ID, describeTxnRequest(r.Value))
		}
		if r.Op.IsAdministrative() {
			return fmt.Sprintf("request %d: %s %s shard %s count %d", r.ID, r.Op, r.Member, r.Shard, r.Count)
		}
		return fmt.Sprintf("request %d: %s %s %s", r.ID, r.Op, EscapeUnprintable(r.Key), CompressPadding(string(r.Value)))
	case p.Response != nil:
		r := p.Response
		if r.Outcome != (view.Outcome{}) {
			return fmt.Sprintf("response %d: %s, %s %s", r.ID, r.Status, r.Outcome.Result, r.Reason)
		}
		return fmt.Sprintf("response %d: %s %s, dot %s at %s %s", r.ID, r.Status, EscapeUnprintable(string(r.Value)), r.Dot, r.Clock, r.Reason)
	}
	if p.Cancel != 0 {
		return fmt.Sprintf("request %d cancelled: the client disconnected", p.Cancel)
	}
	m, err := wire.Decode(p.Frame)
	if err != nil {
		return err.Error()
	}
	if m.Route != nil {
		return "relayed " + EscapeUnprintable(describeMessage(m))
	}
	return EscapeUnprintable(describeMessage(m))
}

// describeMessage describes a peer message, for traces.
func describeMessage(m *wire.Message) string {
	switch b := m.Body.(type) {
	case *wire.Heartbeat:
		return "heartbeat, applied " + b.Have.String() + describeHealth(b.Health)
	case *wire.HealthChange:
		return "change of health" + describeHealth(b.Health)
	case *wire.DurabilityReport:
		return fmt.Sprintf("durability report, applied %s, next write after %s, ready to collect %t, has tombstones %t, watermark %s in epoch %d over %s",
			b.Have, b.Promise, b.Ready, b.Wanted, b.Watermark.Clock, b.Watermark.Epoch, b.Watermark.Vector)
	case *wire.LogAppend:
		if e := b.Entry; e != nil {
			return fmt.Sprintf("%sentry %d of log %d after %d, term %d, commit %d",
				describeFirstWrite(e.Versions), e.ID, b.Log, e.Prev, b.Term, b.Commit)
		}
		return fmt.Sprintf("leader of log %d, term %d, commit %d, barrier %d", b.Log, b.Term, b.Commit, b.Barrier)
	case *wire.LogAck:
		return fmt.Sprintf("follower of log %d, term %d, match %d, barrier %d, applied %s", b.Log, b.Term, b.Match, b.Barrier, b.Have)
	case *wire.LogVote:
		if b.Response {
			return fmt.Sprintf("vote in log %d, term %d, last entry %d, granted %t", b.Log, b.Term, b.Last, b.Granted)
		}
		return fmt.Sprintf("vote request in log %d, term %d, last entry %d", b.Log, b.Term, b.Last)
	case *wire.Batch:
		return fmt.Sprintf("%sbatch of replica %d, (%d, %d], %d writes for %d slots",
			describeFirstWrite(b.Writes), b.Replica, b.From, b.To, len(b.Writes), b.Slots.Len())
	case *wire.MissingWrite:
		return fmt.Sprintf("missing write %v", b.Dot)
	case *wire.Deferral:
		return fmt.Sprintf("deferral of %d slots", b.Slots.Len())
	case *wire.Pull:
		return fmt.Sprintf("pull %d of %d slots from %d, full %t, applied %s", b.Transfer, b.Slots.Len(), b.Cursor, b.Full, b.Have)
	case *wire.State:
		return fmt.Sprintf("state for pull %d, %d versions, up to %s, last %t", b.Transfer, len(b.Versions), b.To, b.Last)
	case *wire.Forward:
		if b.Op == wire.OpStep {
			return fmt.Sprintf("forwarded request %d: %s", b.Counter, describeTxnPhase(b))
		}
		return fmt.Sprintf("forwarded request %d (client request %d): %s %s", b.Counter, b.Request, b.Op, b.Key)
	case *wire.Reply:
		return fmt.Sprintf("reply to forwarded request %d: %s, dot %s", b.Counter, b.Status, b.Dot)
	case *wire.Hello:
		return "hello"
	case *wire.Welcome:
		return fmt.Sprintf("welcome, bootstrapped %t", b.Formed)
	case *wire.Proxy:
		return fmt.Sprintf("join request of %s, as a proxy after incarnation %s", b.Address, b.After)
	case *wire.Enter:
		return fmt.Sprintf("join request of %s, replacing incarnation %s", b.Address, b.Instead)
	case *wire.Configuration:
		return fmt.Sprintf("configuration, %d bytes", len(b.Encoded))
	case *wire.Raft:
		return fmt.Sprintf("raft, %d bytes", len(b.Payload))
	case *wire.Propose:
		return fmt.Sprintf("proposal for the configuration log, %d bytes", len(b.Entry))
	case *wire.Notice:
		return fmt.Sprintf("notice, clock %d ms, wants reply %t, stopping %t, acknowledges shutdown %t",
			b.Wall, b.Asked, b.Stopping, b.Parted)
	case *wire.Release:
		return fmt.Sprintf("release %d, wants reply %t", b.Number, b.Asked)
	case *wire.Absences:
		return fmt.Sprintf("poll of absences, wants reply %t, overdue %v", b.Asked, b.Overdue)
	case *wire.Checksums:
		return fmt.Sprintf("checksums of %d slots, suspect %t", b.Slots.Len(), b.Suspect)
	case *wire.Mismatches:
		return fmt.Sprintf("response to checksums, %d versions", len(b.Versions))
	case *wire.Ping:
		return fmt.Sprintf("ping, roll call %t", b.RollCall)
	case *wire.BootstrapVote:
		return fmt.Sprintf("bootstrap vote for %d initial members", len(b.Founding.Founders))
	}
	return fmt.Sprintf("%T", m.Body)
}

// describeHealth describes a node's report, which may be nil, after a comma.
func describeHealth(h *wire.Health) string {
	if h == nil {
		return ""
	}
	return fmt.Sprintf(", bad links %d, impairment %d", len(h.Links), h.Impairment)
}

// describeFirstWrite describes the first of writes, followed by a comma.
func describeFirstWrite(writes []store.Version) string {
	if len(writes) == 0 {
		return ""
	}
	if shard.IsSystemKey(writes[0].Key) {
		return describeSystemVersion(&writes[0]) + ", "
	}
	if writes[0].Deleted {
		return writes[0].Key + " deleted, "
	}
	return fmt.Sprintf("%s = %s, ", writes[0].Key, writes[0].Value)
}

// describeTxnRequest describes the keys and idempotency key of an encoded wire.Write, for traces.
func describeTxnRequest(encoded []byte) string {
	write, _ := wire.ReadWrite(encoded) // encoded by a simulated client, so valid
	if len(write.Releases) > 0 {
		return "release the stream of " + write.Releases[0].ID
	}
	var keys []string
	for i := range write.Changes {
		keys = append(keys, write.Changes[i].Key)
	}
	return "change " + strings.Join(keys, ",") + WordIf(write.ID != "", " with idempotency key "+write.ID) + WordIf(write.Alone, ", without a quorum")
}

// describeTxnPhase describes a forwarded transaction phase, for traces.
func describeTxnPhase(f *wire.Forward) string {
	step, err := hidden.ReadStep(f.Value)
	if err != nil {
		return err.Error()
	}
	switch step.Kind {
	case hidden.Prepare:
		return fmt.Sprintf("prepare %s for attempt %x of %s", f.Key, step.Attempt.Nonce, describeSystemKey(step.Attempt.Decision))
	case hidden.Decide:
		return fmt.Sprintf("propose %s for %s", describeDecision(&step.Proposal), describeSystemKey(f.Key))
	case hidden.Commit:
		return fmt.Sprintf("commit %s for attempt %x of %s", f.Key, step.Attempt.Nonce, describeSystemKey(step.Attempt.Decision))
	case hidden.Settle:
		return fmt.Sprintf("settle %s for attempt %x at %s", f.Key, step.Attempt.Nonce, step.At)
	case hidden.Release:
		return fmt.Sprintf("release %d idempotency records", len(step.Releases))
	case hidden.Finish:
		return "finish " + describeSystemKey(f.Key)
	default:
		return "apply to " + f.Key
	}
}

func describeSystemKey(key string) string {
	name := key[shard.SystemKeyPrefixLen+1:]
	switch store.SystemKeyKind(key) {
	case store.KindIntent:
		of, _ := hidden.KeyOf(key)
		return "an intent on " + of
	case store.KindDecision:
		return fmt.Sprintf("decision %.4x", name)
	case store.KindNames:
		return "the names of a client"
	default:
		return fmt.Sprintf("idempotency record %.4x", name)
	}
}

func describeDecision(d *hidden.Decision) string {
	verdict := [...]string{hidden.Undecided: "a fence", hidden.Committed: "the commit", hidden.Failed: "the failure"}[d.Verdict]
	return fmt.Sprintf("%s of attempt %x%s", verdict, d.Attempt.Nonce, WordIf(d.Final, " (final)"))
}

// describeSystemVersion describes a version of a system key.
func describeSystemVersion(v *store.Version) string {
	switch name, kind := describeSystemKey(v.Key), store.SystemKeyKind(v.Key); {
	case v.Deleted:
		return "the deletion of " + name
	case kind == store.KindIntent:
		intent := hidden.IntentOf(v)
		return fmt.Sprintf("%s for attempt %x of %s", name, intent.Nonce, describeSystemKey(intent.Decision))
	case kind == store.KindDecision:
		d := hidden.DecisionOf(v.Value)
		return name + ": " + describeDecision(&d) + WordIf(v.TTL != 0, ", which expires")
	default:
		return name
	}
}

// WordIf returns word if wanted is true, and otherwise "".
func WordIf(wanted bool, word string) string {
	if wanted {
		return word
	}
	return ""
}
