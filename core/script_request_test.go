package core_test

import (
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// put NODE KEY=VALUE as=LABEL [after=LABEL,…] [w=default|majority|all] [ttl=SECONDS] [if=VALUE|any|none|not:VALUE]:
// writes a key. Without w, it waits for one replica.
func (s *script) cmdPut(d directive) {
	for _, arg := range d.data.CmdArgs {
		if len(arg.Vals) > 0 && !slices.Contains([]string{"as", "after", "w", "ttl", "if"}, arg.Key) {
			ttl, _ := strconv.ParseUint(d.option("ttl"), 10, 32) // 0 if absent
			s.ask(d, core.Request{Op: wire.OpPut, Key: s.key(arg.Key), Value: []byte(arg.Vals[0]), Copies: d.copies(), TTL: uint32(ttl), If: d.condition()})
			return
		}
	}
	d.fail("missing KEY=VALUE")
}

// get NODE KEY [quorum] as=LABEL [after=LABEL,…]: reads a key.
func (s *script) cmdGet(d directive) {
	s.ask(d, core.Request{Op: wire.OpGet, Key: s.key(d.word(1)), Quorum: d.data.HasArg("quorum")})
}

// read NODE [keys=KEY,…] [prefix=P] [above=KEY] [below=KEY] [bytes=N] as=LABEL [after=LABEL,…]: reads keys of any
// shards with a quorum. Without keys, it gets the token for a page that includes all committed writes.
func (s *script) cmdRead(d directive) {
	q := wire.Listing{Values: true, Limit: 1 << 20, Keys: s.keysOf(d), Prefix: d.option("prefix")}
	q.After = d.option("above")
	q.End = d.option("below")
	if n, err := strconv.Atoi(d.option("bytes")); err == nil {
		q.Limit = n
	}
	s.ask(d, core.Request{Op: wire.OpList, Quorum: true, Value: wire.AppendListing(nil, &q)})
}

// delete NODE KEY as=LABEL [after=LABEL,…] [w=…] [if=VALUE|any|none|not:VALUE]: deletes a key.
func (s *script) cmdDelete(d directive) {
	s.ask(d, core.Request{Op: wire.OpDelete, Key: s.key(d.word(1)), Copies: d.copies(), If: d.condition()})
}

// condition parses if=…, which requires or excludes one value or any value.
func (d directive) condition() core.Condition { return conditionOf(d.option("if")) }

func conditionOf(text string) (c core.Condition) {
	value, not := strings.CutPrefix(text, "not:")
	c.Asked, c.Not = text != "", not || text == "none"
	if c.Asked && text != "none" && text != "any" {
		c.Tags = []wire.Tag{wire.TagOf([]byte(value))}
	}
	return c
}

// copies parses w=default, w=majority or w=all.
func (d directive) copies() core.WriteConcern {
	return map[string]core.WriteConcern{"default": core.CopiesDefault, "majority": core.CopiesMajority, "all": core.CopiesAll}[d.option("w")]
}

// count NODE SHARD: requests the number of keys in a shard.
func (s *script) cmdCount(d directive) {
	s.ask(d, core.Request{Op: wire.OpKeyCount, Shard: d.shard(1)})
}

// view NODE: requests the members that are up.
func (s *script) cmdView(d directive) { s.ask(d, core.Request{Op: wire.OpView}) }

// shards NODE: requests the ids of all shards.
func (s *script) cmdShards(d directive) { s.ask(d, core.Request{Op: wire.OpShardIDs}) }

// node-shard NODE: requests the node's shard.
func (s *script) cmdNodeShard(d directive) { s.ask(d, core.Request{Op: wire.OpNodeShard}) }

// members NODE SHARD: requests the members of a shard.
func (s *script) cmdMembers(d directive) {
	s.ask(d, core.Request{Op: wire.OpShardMembers, Shard: d.shard(1)})
}

func (d directive) shard(i int) shard.ID {
	id, ok := shard.ParseID(d.word(i))
	if !ok {
		d.fail("%q is not a shard id", d.word(i))
	}
	return id
}

// tokensOf parses after=LABEL,… and returns the tokens of these responses.
func (s *script) tokensOf(d directive) string {
	var tokens []string
	for _, label := range strings.Split(d.option("after"), ",") {
		if text, ok := s.tokenOverrides[label]; ok {
			tokens = append(tokens, text)
		} else if id, ok := s.ids[label]; ok {
			tokens = append(tokens, s.tokens[id])
		} else if label != "" {
			d.fail("unknown label %s", label)
		}
	}
	return strings.Join(tokens, ",")
}

// ask sends a request to the node named by the first word.
func (s *script) ask(d directive, r core.Request) {
	r.Tokens = s.tokensOf(d)
	label := d.option("as")
	if label == "" {
		label = "answer"
	}
	id := s.request + 1
	s.ids[label], s.labels[id] = id, label
	s.commands[id] = r.If.Asked || r.Op == wire.OpChange && !d.has("alone")
	s.do(d.word(0), r)
	s.settle()
	if _, ok := s.replies[id]; !ok {
		s.print("%s: waiting\n", label)
	}
}

// cancel NODE LABEL: disconnects the client of a request.
func (s *script) cmdCancel(d directive) {
	s.step(d.word(0), core.Input{Kind: core.InputCancel, Request: core.Request{ID: s.ids[d.word(1)]}})
}

// spoil LABEL as=LABEL how=flip|cut|mix|text [with=LABEL]: derives an invalid token from a valid one.
func (s *script) cmdSpoil(d directive) {
	text := s.tokens[s.ids[d.word(0)]]
	switch how := d.option("how"); how {
	case "flip":
		middle := len(text) / 2
		flipped := byte('A')
		if text[middle] == 'A' {
			flipped = 'B'
		}
		text = text[:middle] + string(flipped) + text[middle+1:]
	case "cut":
		text = text[:len(text)-4]
	case "mix":
		other := s.tokens[s.ids[d.option("with")]]
		text = text[:len(text)/2] + other[len(text)/2:]
	case "text":
		text = "v1:1.1"
	default:
		d.fail("unknown value of how: %q", how)
	}
	s.tokenOverrides[d.option("as")] = text
}
