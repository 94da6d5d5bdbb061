package core_test

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	inner "github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// write NODE [id=ID] [alone] [w=majority|all] [as=LABEL] [after=LABEL,…]: sends one write with the changes in the
// following lines. Each line is a KEY and one of "put VALUE", "delete", "add N", "insert VALUE…", "remove VALUE…",
// "lease HOLDER", "touch" and "check". Its options are if=…, ttl=SECONDS, refresh, keep-ttl, min=N, max=N, and
// number=LABEL or revision=LABEL for the fencing token or the revision in that response.
func (s *script) cmdWrite(d directive) {
	w := wire.Write{ID: d.option("id"), Alone: d.has("alone")}
	for line := range strings.Lines(d.data.Input) {
		w.Changes = append(w.Changes, s.changeOf(d, strings.Fields(line)))
	}
	s.writes[s.request+1] = true
	s.ask(d, core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &w), Copies: d.copies()})
}

func (s *script) changeOf(d directive, words []string) wire.Change {
	c := wire.Change{Key: s.key(words[0])}
	var values [][]byte
	for _, word := range words[2:] {
		name, value, _ := strings.Cut(word, "=")
		number, _ := strconv.ParseInt(value, 10, 64)
		switch name {
		case "if":
			c.If = conditionOf(value)
		case "ttl":
			c.TTL = uint32(number)
		case "min":
			c.Bounds = &wire.Bounds{Min: number, Max: math.MaxInt64}
		case "max":
			c.Bounds = &wire.Bounds{Min: math.MinInt64, Max: number}
		case "refresh":
			c.Refresh = true
		case "keep-ttl":
			c.KeepTTL = true
		case "revision":
			c.Revision = s.replies[s.ids[value]].Clock
		case "number":
			outcome, _ := wire.ReadOutcome(s.replies[s.ids[value]].Value)
			if _, err := fmt.Sscanf(string(outcome.Effects[0].Value), `{"number":%d`, &c.Lease); err != nil {
				d.fail("%s is not a lease: %v", value, err)
			}
		default:
			values = append(values, []byte(word))
		}
	}
	switch words[1] {
	case "put":
		c.Action, c.Value = wire.Put, values[0]
	case "lease":
		c.Action, c.Value = wire.Acquire, values[0]
	case "delete":
		c.Action = wire.Delete
	case "touch":
		c.Action = wire.Touch
	case "check":
		c.Action = wire.Check
	case "add":
		c.Action = wire.Add
		c.Amount, _ = strconv.ParseInt(string(values[0]), 10, 64)
	case "insert":
		c.Action, c.Insert = wire.Amend, values
	case "remove":
		c.Action, c.Remove = wire.Amend, values
	default:
		d.fail("unknown change %q", words[1])
	}
	return c
}

// page NODE [keys=KEY,…] [delimiter=TEXT] [as=LABEL] [after=LABEL,…]: reads a whole page with values from all shards. The
// page is torn if a shard has to wait.
func (s *script) cmdPage(d directive) {
	q := page.Query{Limit: 100, Values: true, Keys: s.keysOf(d), Delimiter: d.option("delimiter")}
	p := page.New(s.nodes[d.word(0)].machine.Configuration(), q, s.tokensOf(d))
	replied := s.hooks.replied
	s.hooks.replied = nil
	for waits := true; waits; waits = p.MergeResponses(false) {
		for i := range p.Sources {
			if source := &p.Sources[i]; source.NeedsQuery() {
				s.fetch(d, p, source)
			}
		}
	}
	s.hooks.replied = replied
	var words []string
	for _, e := range p.Entries() {
		words = append(words, keyName(string(e.Key))+"="+string(e.Value))
	}
	if p.MayLackDependencies() {
		words = append(words, "torn")
	}
	if _, _, token := p.RangeEndAndToken(); d.option("as") != "" {
		s.tokenOverrides[d.option("as")] = string(token)
	}
	s.print("page: %s\n", strings.Join(words, " "))
}

func (s *script) fetch(d directive, p *page.Page, source *page.ShardSource) {
	question := p.NextQuery(source)
	id := s.do(d.word(0), core.Request{Op: wire.OpList, Shard: source.Shard, Tokens: p.Tokens(), Value: wire.AppendListing(nil, &question)})
	s.settle()
	r, answered := s.replies[id]
	switch {
	case answered && r.Status == wire.StatusAnswered && source.AddResponse(r.Value, r.Have, r.Clock) == nil:
		p.MergeToken(s.tokens[id])
	case question.Since == nil:
		d.fail("shard %v returned no keys: %s", source.Shard, s.answer(id))
	default:
		s.step(d.word(0), core.Input{Kind: core.InputCancel, Request: core.Request{ID: id}})
		p.MarkChangesUnavailable(source)
	}
}

// describeOutcome formats the response to a write.
func describeOutcome(r *core.Response) string {
	if !r.Status.RevealsState() {
		return strings.TrimSuffix(r.Status.String()+": "+r.Reason, ": ")
	}
	outcome, _ := wire.ReadOutcome(r.Value)
	var words []string
	for _, e := range outcome.Effects {
		text := strings.TrimSpace(e.Status.String() + " " + string(e.Value))
		if e.Failed() && outcome.Failed > 0 {
			text += fmt.Sprintf(" in change %d", outcome.Failed+1)
		}
		if e.Expires != 0 {
			text += " until " + clockText(e.Expires)
		}
		words = append(words, text)
	}
	if r.Status == wire.StatusUnconfirmed {
		words = append(words, "unconfirmed")
	}
	if outcome.Repeated {
		words = append(words, "as before")
	}
	return strings.Join(words, ", ")
}

// describeHidden formats a version of a system key. It returns "" for other keys.
func describeHidden(v *store.Version) string {
	switch kind := store.SystemKeyKind(v.Key); {
	case kind == 0:
		return ""
	case kind == store.KindReceipt:
		return "receipt"
	case kind == store.KindTable:
		var open []string
		for _, item := range store.TransactionTableOf(v).Open {
			open = append(open, describeHidden(&item))
		}
		return "table [" + strings.Join(open, ", ") + "]"
	case kind == store.KindIntent:
		key, _ := inner.KeyOf(v.Key)
		if v.Deleted {
			return "no intent on " + keyName(key)
		}
		return "intent on " + keyName(key)
	case v.Deleted:
		return "no decision"
	}
	d := inner.DecisionOf(v.Value)
	words := []string{[...]string{"fence", "commit", "failure"}[d.Verdict], "final", "finished"}
	if v.TTL == 0 || d.Verdict != inner.Committed {
		words = slices.Delete(words, 2, 3)
	}
	if !d.Final {
		words = words[:1]
	}
	return strings.Join(words, " ")
}

// describeStep formats the value of an OpStep.
func describeStep(f *wire.Forward) string {
	step, err := inner.ReadStep(f.Value)
	if err != nil {
		return err.Error()
	}
	text := [...]string{"", "apply", "prepare", "decide", "settle", "finish", "transact", "lock", "resolve", "read", "commit"}[step.Kind]
	if store.SystemKeyKind(f.Key) == 0 {
		text += " " + keyName(f.Key)
	}
	return text
}
