package core_test

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// hidden are the kinds of messages that are printed only when traced.
var hidden = map[string]bool{
	"proxy":     true,
	"heartbeat": true, "hello": true, "welcome": true, "vote": true, "raft": true, "report": true, "notice": true, "release": true,
	"log-vote": true, "barrier": true, "append": true, "ack": true, "checksums": true, "mismatches": true,
}

// describe formats a message.
func (s *script) describe(m *wire.Message) string {
	switch b := m.Body.(type) {
	case *wire.Hello:
		return fmt.Sprintf("hello: VIEW %s, SHARD_COUNT %d", strings.Join(b.View, ","), b.ShardCount)
	case *wire.Welcome:
		text := fmt.Sprintf("welcome from incarnation %s", s.incarnationName(m.From))
		if b.Formed {
			r := codec.NewReader(b.Store)
			text += ", formed " + s.members(view.ReadConfiguration(&r))
		}
		return text
	case *wire.BootstrapVote:
		return "vote " + s.founding(b.Founding)
	case *wire.Heartbeat:
		if b.Full {
			return "heartbeat: disk full, have " + b.Have.String() + s.describeHealth(b.Health)
		}
		return "heartbeat: have " + b.Have.String() + s.describeHealth(b.Health)
	case *wire.HealthChange:
		return "change of health" + s.describeHealth(b.Health)
	case *wire.DurabilityReport:
		text := "report: have " + b.Have.String()
		if b.Promise != 0 {
			text += ", no more writes up to " + clockText(b.Promise)
		}
		if b.Watermark.Clock != 0 {
			text += ", watermark " + clockText(b.Watermark.Clock)
		}
		if b.Asked {
			text += "; reply requested"
		}
		return text
	case *wire.Notice:
		text := "notice: clock " + clockText(hlc.At(int64(b.Wall)))
		if b.Stopping {
			text += ", stopping"
		}
		if b.Parted {
			text += "; acknowledges the shutdown"
		}
		if b.Asked {
			text += "; reply requested"
		}
		return text
	case *wire.Checksums:
		return "checksums"
	case *wire.Mismatches:
		return "mismatches: " + describeVersions(b.Versions)
	case *wire.Release:
		return "release " + b.Number.String()
	case *wire.LogVote:
		return describeLogVote(b)
	case *wire.LogAppend:
		return describeLogAppend(b)
	case *wire.LogAck:
		return s.describeLogAck(b)
	case *wire.Batch:
		return fmt.Sprintf("batch %d.(%d,%d]: %s", b.Replica, b.From, b.To, describeVersions(b.Writes))
	case *wire.MissingWrite:
		return fmt.Sprintf("missing write %v", b.Dot)
	case *wire.Deferral:
		return fmt.Sprintf("deferral of %d slots", b.Slots.Len())
	case *wire.Pull:
		have := strings.ReplaceAll(b.Have.String(), causal.Dot{Seq: math.MaxInt64}.String()[1:], ".all")
		text := fmt.Sprintf("pull #%d beyond %s", s.transfer(m.From, b.Transfer), have)
		if s.splitsTransfers && b.Slots != shard.All() {
			first, _ := b.Slots.First()
			text += fmt.Sprintf(", slots %d+%d", first, b.Slots.Len()-1)
		}
		if b.Cursor != 0 {
			text += fmt.Sprintf(", from arrival %d", b.Cursor&(1<<48-1))
		}
		return text
	case *wire.State:
		return fmt.Sprintf("state #%d%s", s.transfer(m.To, b.Transfer), describeState(b))
	case *wire.Proxy:
		return fmt.Sprintf("proxy %s after %s", b.Address, s.incarnationName(b.After))
	case *wire.Enter:
		return fmt.Sprintf("enter %s instead of %s", b.Address, s.incarnationName(b.Instead))
	case *wire.Configuration:
		r := codec.NewReader(b.Encoded)
		return "configuration " + s.members(view.ReadConfiguration(&r))
	case *wire.Raft:
		return "raft"
	case *wire.Forward:
		return describeForward(b)
	case *wire.Reply:
		return describeReply(b)
	default:
		return fmt.Sprintf("%T", b)
	}
}

// describeHealth formats the report in a heartbeat, which may be nil.
func (s *script) describeHealth(h *wire.Health) (text string) {
	if h == nil {
		return ""
	}
	qualities := [...]string{wire.LinkGood: "good", wire.LinkLossy: "lossy", wire.LinkSilent: "silent"}
	for _, l := range h.Links {
		text += fmt.Sprintf("; link from %s %s, to it %s", s.addressOf(l.Peer), qualities[l.In], qualities[l.Out])
	}
	if h.SyncLatency != 0 {
		text += fmt.Sprintf("; syncs take %v", h.SyncLatency)
	}
	if h.Impairment != 0 {
		text += fmt.Sprintf("; impairment %d", h.Impairment)
	}
	return text
}

// transfer numbers an incarnation's transfers from 1, since their real ids are random.
func (s *script) transfer(requester view.IncarnationID, id uint64) int {
	i := slices.Index(s.transfers[requester], id)
	if i < 0 {
		i = len(s.transfers[requester])
		s.transfers[requester] = append(s.transfers[requester], id)
	}
	return i + 1
}

func describeState(b *wire.State) string {
	text := ""
	if b.First {
		text = " up to " + b.To.String()
	}
	text += ": " + describeVersions(b.Versions)
	if !b.Last {
		text += ", to be continued"
	}
	return text
}

func describeForward(b *wire.Forward) string {
	text := fmt.Sprintf("forward #%s: %s", counterText(b.Counter), b.Op)
	switch {
	case b.Op == wire.OpStep:
		text += " " + describeStep(b)
	case store.SystemKeyKind(b.Key) != 0:
		text += " decision"
	case b.Op.AppliesToKey():
		text += " " + keyName(b.Key)
	}
	if b.Op == wire.OpPut {
		text += "=" + string(b.Value)
	}
	if b.TTL != 0 {
		text += fmt.Sprintf(" for %ds", b.TTL)
	}
	if len(b.Context.Vector) > 0 {
		text += " after " + b.Context.Vector.String()
	}
	switch {
	case b.If.Asked && b.Final:
		text += " if, for the leader"
	case b.If.Asked:
		text += " if"
	case b.Final:
		text += ", without waiting"
	}
	if b.Time != 0 {
		text += " at " + clockText(b.Time)
	}
	return text
}

// counterText formats a forward counter. It hides unreserved counters, which are random.
func counterText(counter uint64) string {
	if counter>>63 != 0 {
		return "…"
	}
	return strconv.FormatUint(counter, 10)
}

func describeReply(b *wire.Reply) string {
	text := fmt.Sprintf("reply #%s: %s", counterText(b.Counter), b.Status)
	if b.Status == wire.StatusAnswered && len(b.Value) > 0 {
		text += " " + describePart(b.Value)
	} else if len(b.Value) > 0 && b.Value[0] >= ' ' { // otherwise it is the encoded result of a step
		text += " " + string(b.Value)
	}
	if b.Dot.Seq > 0 {
		text += " " + b.Dot.String()
	}
	switch {
	case b.Expires > 0:
		text += " until " + clockText(b.Expires)
	case b.Count > 0 && b.Status == wire.StatusAnswered && len(b.Value) == 0:
		text += " " + strconv.FormatUint(b.Count, 10)
	}
	return text
}

func describeVersions(versions []store.Version) string {
	if len(versions) == 0 {
		return "nothing"
	}
	parts := make([]string, len(versions))
	for i := range versions {
		parts[i] = describeVersion(&versions[i])
	}
	return strings.Join(parts, ", ")
}

// describeVersion formats a version with its dot and dependencies, such as "x=1 (2.1 after 1.3)".
func describeVersion(v *store.Version) string {
	text := keyName(v.Key) + "=" + string(v.Value)
	switch {
	case describeHidden(v) != "":
		text = describeHidden(v)
	case v.Deleted && v.TTL != 0:
		text = keyName(v.Key) + " expired"
	case v.Deleted:
		text = keyName(v.Key) + " deleted"
	case v.TTL != 0:
		text += fmt.Sprintf(" for %ds", v.TTL)
	}
	text += " (" + v.Dot.String()
	var others causal.Vector
	for dot := range v.Context.Dots {
		if dot.Replica != v.Dot.Replica {
			others = append(others, dot)
		}
	}
	if len(others) > 0 {
		text += " after " + others.String()
	}
	return text + ")"
}

// describeAnswer formats a response, showing its token as a vector.
func (s *script) describeAnswer(r core.Response, token string) string {
	text := r.Status.String()
	isPart := r.Status == wire.StatusAnswered && len(r.Value) > 0
	if isPart {
		text += " " + describePart(r.Value)
	} else if len(r.Value) > 0 {
		text += " " + string(r.Value)
	}
	if r.Dot.Seq > 0 {
		text += " " + r.Dot.String()
	}
	if r.Expires != 0 {
		text += " until " + clockText(r.Expires)
	}
	if r.Outcome.Result != 0 {
		text += " (" + r.Outcome.Result.String() + ")"
	}
	if r.Status == wire.StatusAnswered && !isPart {
		switch {
		case r.Outcome.Result != 0:
		case r.Progress.Phase != core.PhaseIdle || r.Progress.ToMove > 0:
			text += fmt.Sprintf(" %s, %d of %d keys", r.Progress.Phase, r.Progress.Moved, r.Progress.ToMove)
		case len(r.Members) > 0:
			text += " " + strings.Join(r.Members, ",")
		case r.Shard != 0 && r.Count == 0:
			text += " shard " + r.Shard.String()
		default:
			text += fmt.Sprintf(" %d keys", r.Count)
		}
	}
	if token != "" {
		text += ", token " + s.context(token).Vector.String()
	}
	if r.Reason != "" {
		text += ": " + r.Reason
	}
	return text
}

// context decodes a token of any cluster in the script.
func (s *script) context(text string) causal.Context {
	var c causal.Context
	err := fmt.Errorf("no node belongs to a cluster")
	for _, name := range s.names {
		m := s.nodes[name].machine
		if m == nil || m.Configuration() == nil {
			continue
		}
		c = causal.Context{}
		if _, _, err = m.Configuration().Tokens.Merge(&c, text, nil, nil); err == nil {
			return c
		}
	}
	s.t.Fatalf("token %q: %v", text, err)
	return c
}

// configuration returns the configuration of the first node that has one.
func (s *script) configuration() *view.Configuration {
	for _, name := range s.names {
		if m := s.nodes[name].machine; m != nil && m.Configuration() != nil {
			return m.Configuration()
		}
	}
	s.t.Fatal("no node belongs to a cluster")
	return nil
}

// incarnationName names an incarnation by its node and the boot that created it, such as "n3#1".
func (s *script) incarnationName(id view.IncarnationID) string {
	if name, ok := s.incarnations[id]; ok {
		return name
	}
	return "unknown"
}

// incarnationNames names incarnations, in the order of their nodes.
func (s *script) incarnationNames(ids []view.IncarnationID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = s.incarnationName(id)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func (s *script) founding(f view.BootstrapProposal) string {
	parts := make([]string, len(f.Founders))
	for i, founder := range f.Founders {
		parts[i] = s.incarnationName(founder.Life)
	}
	return fmt.Sprintf("[%s; %d shards]", strings.Join(parts, " "), f.ShardCount)
}

// members formats the epoch, members and number of shards of c.
func (s *script) members(c *view.Configuration) string {
	if c == nil {
		return "unreadable"
	}
	parts := make([]string, len(c.Members))
	for i := range c.Members {
		parts[i] = c.Members[i].Address
		if c.Members[i].Life != 0 {
			parts[i] = s.incarnationName(c.Members[i].Life)
		}
	}
	return fmt.Sprintf("[epoch %d: %s; %d shards]", c.Epoch, strings.Join(parts, " "), len(c.Shards))
}

// clockText formats a hybrid time relative to the start of the script: +1.5s, or +1.5s.2 for the second tick in a
// millisecond.
func clockText(t hlc.Time) string {
	millis := t.Millis() - epochMillis
	text := fmt.Sprintf("%+g", float64(millis)/1000) + "s"
	if tick := t - hlc.At(t.Millis()); tick > 0 {
		text += "." + strconv.FormatUint(uint64(tick), 10)
	}
	return text
}

// hideNumbers replaces random 16-digit ids of clusters and incarnations with an ellipsis.
func hideNumbers(text string) string {
	words := strings.SplitAfter(text, " ")
	for i, word := range words {
		if number := strings.TrimRight(word, " ,.:;"); len(number) == 16 && strings.Trim(number, "0123456789abcdef") == "" {
			words[i] = "…" + word[len(number):]
		}
	}
	return strings.Join(words, "")
}
