package hidden

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Verdict is the result of a transaction.
type Verdict uint8

// The verdicts.
const (
	Undecided Verdict = iota
	Committed
	Failed // a change failed. Persisted only if the transaction has an idempotency key
)

// Decision is the single record of whether a transaction commits. The first verdict is binding.
type Decision struct {
	Final   bool     // false only if release 0.4.0 made the decision and no quorum has confirmed it
	Fence   hlc.Time // no attempt with a time up to this one can commit
	Verdict Verdict

	Attempt Attempt // the attempt with the verdict; without a verdict, only Arbiter is meaningful
	Print   uint32
	Digest  Digest
	Brief   bool   // as in Step
	Outcome []byte // an encoded wire.Outcome; for an attempt with ByLog, in the order of the keys
	Large   bool   // Outcome omits the current value of the key that failed, or the holders of acquired leases

	// Set for a commit.
	Context causal.Context // covers all intents, the dependencies and the commit; its time is the transaction's
	Keys    []string       // the keys that may still have intents
}

// DecisionKey returns the system key of a decision. It is in the slot of the transaction's home key.
func DecisionKey(home string, id ID) string {
	return shard.SystemKey(shard.SlotOf(home), append([]byte{store.KindDecision}, id[:]...))
}

// KeyOfKind returns the system key with the given kind that has the slot and the id of key, which must be the key of a
// decision, an outcome or a receipt.
func KeyOfKind(kind byte, key string) string {
	return key[:shard.SystemKeyPrefixLen] + string(rune(kind)) + key[shard.SystemKeyPrefixLen+1:]
}

// Commits reports whether d commits the attempt a.
func (d *Decision) Commits(a *Attempt) bool {
	return d.Verdict == Committed && d.Attempt.Nonce == a.Nonce
}

// Settles reports whether d already determines the result of proposal, by a verdict or by its fence.
func (d *Decision) Settles(proposal *Decision) bool {
	return d.Verdict != Undecided || proposal.Verdict != Failed && proposal.Attempt.Time <= d.Fence
}

// AppendDecision appends the encoding of d.
func AppendDecision(buf []byte, d *Decision) []byte {
	buf = append(codec.AppendUint(codec.AppendBool(buf, d.Final), uint64(d.Fence)), byte(d.Verdict))
	buf = appendFingerprint(appendAttempt(buf, &d.Attempt), d.Print, d.Digest, d.Brief)
	buf = causal.AppendContext(codec.AppendBool(codec.AppendBytes(buf, d.Outcome), d.Large), d.Context)
	return codec.AppendStrings(buf, d.Keys)
}

// DecisionOf decodes the output of AppendDecision. Outcome aliases value. Empty input yields the zero Decision.
func DecisionOf(value []byte) Decision {
	r := codec.NewReader(value)
	return readDecision(&r)
}

func readDecision(r *codec.Reader) Decision {
	d := Decision{Final: r.Bool(), Fence: hlc.Time(r.Uint()), Verdict: Verdict(r.UintMax(uint64(Failed))), Attempt: readAttempt(r)}
	d.Print, d.Digest, d.Brief = readFingerprint(r)
	d.Outcome, d.Large, d.Context = r.Bytes(), r.Bool(), causal.ReadContext(r, nil)
	d.Keys = readKeys(r)
	return d
}

func readKeys(r *codec.Reader) (keys []string) {
	for n := r.UintMax(wire.MaxChanges); n > 0; n-- {
		keys = append(keys, r.String())
	}
	return keys
}
