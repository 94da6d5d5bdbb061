package invariants

import (
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/netsim"
)

// tokenMode selects the tokens that a request carries.
type tokenMode uint8

const (
	lastToken     tokenMode = iota // the token of the last response
	repeatedToken                  // the same token several times, with whitespace and empty elements
	manyTokens                     // plus the tokens of several earlier responses to the client
	oldToken                       // only the token of an earlier response, which starts a new session
	borrowedToken                  // plus the token of the latest response to another client
	damagedToken                   // plus a token that is truncated or has one character changed
	foreignToken                   // plus a token from another cluster, or signed with another secret
)

// tokenModeNames are the capsule names of the modes.
var tokenModeNames = []string{"", "repeated", "many", "old", "borrowed", "damaged", "foreign"}

// isInvalid reports whether the cluster must reject the request.
func (s tokenMode) isInvalid() bool { return s >= damagedToken }

// tokensFor returns the tokens of a request, and records the causal context of the valid ones.
func (c *client) tokensFor(opIndex int32) string {
	r := c.run
	plan, f := &r.plan[opIndex], &r.opStates[opIndex]
	var tokens []string
	send := func(of int32) {
		if of >= 0 {
			tokens = append(tokens, r.opStates[of].token)
			f.Need.Merge(r.opStates[of].got)
		}
	}
	f.Need.Vector = f.Need.Vector[:0]
	if plan.Sends == oldToken {
		if old := c.chooseEarlierTokenSource(plan, 0); old >= 0 {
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
			send(c.chooseEarlierTokenSource(plan, i))
		}
	case borrowedToken:
		send(c.latestTokenSourceOfOthers())
	case damagedToken, foreignToken:
		draw := r.Seed.Stream("wrong token", uint64(plan.Client), uint64(plan.Number))
		tokens = append(tokens, r.forgeInvalidToken(&draw, plan.Sends, f.Need))
		at, last := draw.Below(uint64(len(tokens))), len(tokens)-1
		tokens[at], tokens[last] = tokens[last], tokens[at]
	case lastToken, oldToken:
	}
	return strings.Join(tokens, ",")
}

// chooseEarlierTokenSource picks a random operation of this client that received a token, or returns -1. The highest
// score wins, so that removing an operation affects only the requests that used its token.
func (c *client) chooseEarlierTokenSource(op *Operation, nth uint64) int32 {
	r, best, score := c.run, int32(-1), uint64(0)
	key := netsim.Seed(r.Seed.Draw("earlier token", uint64(op.Client), uint64(op.Number)))
	for _, candidate := range r.withTokens {
		if o := &r.plan[candidate]; o.Client == c.index && key.At(nth, uint64(o.Number)) >= score {
			best, score = candidate, key.At(nth, uint64(o.Number))
		}
	}
	return best
}

// latestTokenSourceOfOthers returns the latest operation of another client that received a token, or -1.
func (c *client) latestTokenSourceOfOthers() int32 {
	for i := len(c.run.withTokens) - 1; i >= 0; i-- {
		if number := c.run.withTokens[i]; c.run.plan[number].Client != c.index {
			return number
		}
	}
	return -1
}

// forgeInvalidToken forges a token. It names nonexistent writes and a time far in the future, so a node that accepts it
// violates other rules too.
func (r *run) forgeInvalidToken(draw *netsim.Stream, how tokenMode, seen causal.Context) string {
	claim := causal.Context{Epoch: max(1, seen.Epoch), Clock: hlc.At(r.Known.Clock + 86_400_000)}
	claim.Vector = seen.Vector.Clone().Raise(causal.Dot{Replica: 1, Seq: 1 << 20})
	codec := r.Known.Tokens
	if how == foreignToken || !r.Known.Founded {
		codec = token.NewCodec(r.Known.Cluster+token.ClusterID(draw.Below(2)), token.Secret{1})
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
