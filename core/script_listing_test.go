package core_test

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// list NODE SHARD [prefix=…] [keys=KEY,…] [behind=KEY] [limit=…] [epoch=…] [values] [as=LABEL] [after=LABEL,…]:
// requests one part of the keys of a shard.
func (s *script) cmdList(d directive) {
	l := wire.Listing{Epoch: uint64(d.number("epoch")), Prefix: d.option("prefix"), Keys: s.keysOf(d), Limit: d.number("limit"), Values: d.has("values")}
	if key := d.option("behind"); key != "" {
		l.After = s.key(key)
	}
	if l.Epoch == 0 {
		l.Epoch = s.nodes[d.word(0)].machine.Configuration().Epoch
	}
	if l.Limit == 0 {
		l.Limit = 100
	}
	s.ask(d, core.Request{Op: wire.OpList, Shard: d.shard(1), Value: wire.AppendListing(nil, &l)})
}

// keysOf parses keys=KEY,… and returns the keys in order.
func (s *script) keysOf(d directive) (keys []string) {
	for _, key := range strings.FieldsFunc(d.option("keys"), func(r rune) bool { return r == ',' }) {
		keys = append(keys, s.key(key))
	}
	slices.Sort(keys)
	return keys
}

// describePart formats a part of a listing, such as "a b=1 …".
func describePart(data []byte) string {
	part, err := wire.ReadPart(data)
	if err != nil {
		return err.Error()
	}
	var words []string
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		word := keyName(string(e.Key))
		if e.Deleted {
			word += " deleted"
		}
		if len(e.Value) > 0 {
			word += "=" + string(e.Value)
		}
		if e.Expires != 0 {
			word += " until " + clockText(e.Expires)
		}
		words = append(words, word)
	}
	if len(words) == 0 {
		words = []string{"nothing"}
	}
	if !part.Last {
		words = append(words, "…")
	}
	return strings.Join(words, " ")
}

// changes NODE SHARD [since=LABEL,…] [prefix=…] [keys=KEY,…] [behind=LABEL] [wait] [as=LABEL] [after=LABEL,…]:
// requests the changes in a shard since a response; behind continues after an earlier part.
func (s *script) cmdChanges(d directive) {
	c := s.nodes[d.word(0)].machine.Configuration()
	l := wire.Listing{Epoch: c.Epoch, Prefix: d.option("prefix"), Keys: s.keysOf(d), Values: true, Since: &wire.ChangesSince{Wait: d.has("wait")}}
	if part := d.option("behind"); part != "" {
		decoded, _ := wire.ReadPart(s.replies[s.ids[part]].Value)
		l.After = decoded.Up
	}
	var known causal.Context
	for _, label := range strings.Split(d.option("since"), ",") {
		if _, _, err := c.Tokens.Merge(&known, s.tokens[s.ids[label]], nil, nil); err != nil {
			d.fail("%v", err)
		}
		l.Since.Expired = max(l.Since.Expired, s.replies[s.ids[label]].Clock)
	}
	l.Since.Epoch, l.Since.Vector = known.Epoch, known.Vector
	s.ask(d, core.Request{Op: wire.OpList, Shard: d.shard(1), Value: wire.AppendListing(nil, &l)})
}
