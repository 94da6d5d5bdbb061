package kvsim

import (
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/netsim"
)

// tokenMode says which tokens a request has.
type tokenMode uint8

const (
	lastToken     tokenMode = iota // that of the last answer
	repeatedToken                  // the same several times, with spaces and empty places
	manyTokens                     // and those of several earlier answers to the client
	oldToken                       // that of an earlier answer alone: a new session begins
	borrowedToken                  // and that of the latest answer to another client
	damagedToken                   // and one in which a letter is changed, or which is cut short
	foreignToken                   // and one of another store, or under another secret
)

// tokenModeNames are what capsules call them.
var tokenModeNames = []string{"", "repeated", "many", "old", "borrowed", "damaged", "foreign"}

// isWrong tells whether the store has to refuse the request.
func (s tokenMode) isWrong() bool { return s >= damagedToken }

// tokensFor returns the tokens of a request, and notes what the honest ones mean.
func (c *client) tokensFor(number int32) string {
	r := c.run
	plan, f := &r.plan[number], &r.opStates[number]
	var tokens []string
	send := func(of int32) {
		if of >= 0 {
			tokens = append(tokens, r.opStates[of].token)
			f.need.Merge(r.opStates[of].got)
		}
	}
	f.need.Vector = f.need.Vector[:0]
	if plan.Sends == oldToken {
		if old := c.earlier(plan, 0); old >= 0 {
			c.newSession()
			c.last = old
		}
	}
	if plan.Both {
		send(c.before)
	}
	send(c.last)
	switch plan.Sends {
	case repeatedToken:
		send(c.last)
		return strings.Join(tokens, " ,\t") + ",, " + strings.Join(tokens, ",")
	case manyTokens:
		for i := range uint64(6) {
			send(c.earlier(plan, i))
		}
	case borrowedToken:
		send(c.latestOfOthers())
	case damagedToken, foreignToken:
		draw := r.seed.Stream("wrong token", uint64(plan.Client), uint64(plan.Number))
		tokens = append(tokens, r.wrongToken(&draw, plan.Sends, f.need))
		at, last := draw.Below(uint64(len(tokens))), len(tokens)-1
		tokens[at], tokens[last] = tokens[last], tokens[at]
	case lastToken, oldToken:
	}
	return strings.Join(tokens, ",")
}

// earlier draws an operation of the client that has got a token; -1 for none. The highest score wins,
// so that an operation that is left out disturbs only the request that used it.
func (c *client) earlier(plan *Operation, nth uint64) int32 {
	r, best, score := c.run, int32(-1), uint64(0)
	key := netsim.Seed(r.seed.Draw("earlier token", uint64(plan.Client), uint64(plan.Number)))
	for _, candidate := range r.withTokens {
		if o := &r.plan[candidate]; o.Client == c.index && key.At(nth, uint64(o.Number)) >= score {
			best, score = candidate, key.At(nth, uint64(o.Number))
		}
	}
	return best
}

// latestOfOthers is the last operation of another client that has got a token; -1 for none.
func (c *client) latestOfOthers() int32 {
	for i := len(c.run.withTokens) - 1; i >= 0; i-- {
		if number := c.run.withTokens[i]; c.run.plan[number].Client != c.index {
			return number
		}
	}
	return -1
}

// wrongToken makes a token that the store has not made. It names writes that nobody has made, at a
// time far ahead: a node that believes it breaks other rules, too.
func (r *run) wrongToken(draw *netsim.Stream, how tokenMode, seen causal.Context) string {
	claim := causal.Context{Epoch: max(1, seen.Epoch), Clock: hlc.At(r.oracle.clock + 86_400_000)}
	claim.Vector = seen.Vector.Clone().Raise(causal.Dot{Replica: 1, Seq: 1 << 20})
	codec := r.oracle.tokens
	if how == foreignToken || !r.oracle.founded {
		codec = token.NewCodec(r.oracle.cluster+token.ClusterID(draw.Below(2)), token.Secret{1})
	}
	text, _ := codec.Append(nil, nil, claim)
	if how == foreignToken {
		return string(text)
	}
	at := 1 + draw.Below(uint64(len(text)-1))
	switch {
	case draw.Below(3) == 0:
		text = text[:at]
	case text[at] == 'A':
		text[at] = 'B'
	default:
		text[at] = 'A'
	}
	return string(text)
}
