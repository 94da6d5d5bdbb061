package kvsim

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// This file formats and parses transactions, for capsules and traces.

// txnSyntax is the capsule syntax of one kind of transaction.
type txnSyntax struct {
	word          string
	keys          int // number of keys; zero for any number
	amount, value bool
}

var txnSyntaxes = []txnSyntax{
	txnTransfer: {"transfer", 2, true, false}, txnSwap: {"swap", 2, true, false}, txnAdd: {"add", 1, true, false},
	txnInsert: {"insert", 1, false, true}, txnRemove: {"take-out", 1, false, false},
	txnWrite: {"write", 0, false, true}, txnDelete: {"erase", 0, false, false},
	txnAcquire: {"acquire", 1, false, true}, txnRenew: {"renew", 1, false, false}, txnRelease: {"release", 1, false, false},
	txnFencedAdd: {"fence", 2, true, false}, txnRetry: {word: "repeat"},
}

// txnKindNamed returns the kind of transaction that a capsule word names, or zero.
func txnKindNamed(word string) txnKind {
	return txnKind(max(0, slices.IndexFunc(txnSyntaxes, func(f txnSyntax) bool { return f.word == word })))
}

// txnFlag is a capsule word that sets a boolean field.
type txnFlag struct {
	word  string
	field *bool
}

func (r *capsuleRequest) txnFlags() []txnFlag {
	d := &r.Txn
	return []txnFlag{{"id", &d.ID}, {"alone", &d.Alone}, {"bounded", &d.Bounded}, {"if-seen", &d.IfSeen}, {"fresh", &r.Fresh}}
}

// txnText implements Text for a transaction.
func (r capsuleRequest) txnText() (ask, flags string) {
	form := txnSyntaxes[r.Txn.Kind]
	ask = form.word + " " + r.Key + wordIf(form.amount, " "+formatAmount(r.Txn.Amount)) + wordIf(form.value, " "+r.Value)
	if r.Txn.Kind == txnRetry {
		ask = "repeat " + retryModeName(r.Txn.Anyway)
	}
	for _, flag := range r.txnFlags() {
		flags += wordIf(*flag.field, flag.word+" ")
	}
	return ask, strings.TrimSpace(flags + copiesNames()[r.Copies])
}

func retryModeName(anyway bool) string {
	if anyway {
		return "anyway"
	}
	return "unanswered"
}

// formatAmount formats an amount as a multiple of amountUnit plus its identifying bits, such as 3+0x10.
func formatAmount(amount int64) string {
	return fmt.Sprintf("%d+%#x", floorDivide(amount, amountUnit), amount&(amountUnit-1))
}

func parseAmount(word string) (amount int64, ok bool) {
	whole, part, _ := strings.Cut(word, "+")
	coins, _ := strconv.ParseInt(whole, 10, 8)
	rest, _ := strconv.ParseInt(part, 0, 64)
	amount = coins*amountUnit + rest
	return amount, rest != 0 && formatAmount(amount) == word
}

// simplerTxns implements Simpler for a transaction.
func (r capsuleRequest) simplerTxns() []lab.Request {
	simpler := make([]lab.Request, 2)
	if less := r; r.Fresh {
		less.Fresh = false
		simpler[0] = less
	}
	if less := r; r.Copies != core.CopiesOne {
		less.Copies = core.CopiesOne
		simpler[1] = less
	}
	return simpler
}

// parseTxn implements ParseRequest for a transaction. words are the words after its name.
func (s scenarioSystem) parseTxn(kind txnKind, words, flags []string) (lab.Request, error) {
	r, form, keys, rest := capsuleRequest{Txn: txnSpec{Kind: kind}}, txnSyntaxes[kind], strings.Split(words[0], ","), words[1:]
	unknownKey := func(key string) bool { return !slices.Contains(txnKeys, key) }
	switch {
	case !hasTxns(&s.Scenario):
		return nil, fmt.Errorf("%q needs a scenario with the modifier +changes", form.word)
	case kind == txnRetry:
		if r.Txn.Anyway, keys = words[0] == "anyway", nil; words[0] != retryModeName(r.Txn.Anyway) {
			return nil, fmt.Errorf("repeat must be followed by unanswered or anyway, got %q", words[0])
		}
	case slices.ContainsFunc(keys, unknownKey), form.keys != 0 && len(keys) != form.keys:
		return nil, fmt.Errorf("invalid keys %q for %s: wrong number of keys, or an unknown key (known: %s)", words[0], form.word, strings.Join(txnKeys, ", "))
	case form.value:
		if len(rest) == 0 || !json.Valid([]byte(rest[0])) {
			return nil, fmt.Errorf("%s needs a JSON value; example: %[1]s %s \"text\"", form.word, words[0])
		}
		r.Value, rest = rest[0], rest[1:]
	case form.amount:
		ok := len(rest) > 0
		if ok {
			r.Txn.Amount, ok = parseAmount(rest[0])
		}
		if !ok {
			return nil, fmt.Errorf("%s needs a valid amount; example: %[1]s %s 3+0x10", form.word, words[0])
		}
		rest = rest[1:]
	}
	for _, word := range slices.Concat(rest, flags) {
		known := r.txnFlags()
		if at := slices.IndexFunc(known, func(f txnFlag) bool { return f.word == word }); at >= 0 {
			*known[at].field = true
		} else if copies, ok := parseCopies(word); ok {
			r.Copies = copies
		} else {
			return nil, fmt.Errorf("unknown flag %q (known: id, alone, bounded, if-seen, fresh, majority, all)", word)
		}
	}
	(*Operation)(&r).setTxn(r.Txn, keys...)
	return r, nil
}

// describeTxn describes the request and result of an operation on transaction keys.
func (r *run) describeTxn(opIndex int32) string {
	plan, f, b := &r.plan[opIndex], &r.opStates[opIndex], &r.clientLog
	ask, flags := capsuleRequest(*plan).Text()
	text := fmt.Sprintf("%s at %s: %s: ", plan.name(), r.names[f.target], strings.TrimSpace(ask+" "+flags))
	if f.outcome != succeeded {
		return text + describeOutcome(f)
	}
	if plan.Op != wire.OpChange {
		return text + b.reads[slices.IndexFunc(b.reads, func(s txnRead) bool { return s.number == opIndex })].String()
	}
	a := b.txnOf[opIndex]
	return text + a.responses[slices.IndexFunc(a.responses, func(t txnResponse) bool { return t.number == opIndex })].String()
}

// String returns the status of the response and the values in it.
func (t txnResponse) String() string {
	text := t.status.String() + wordIf(t.Repeated, ", replayed")
	for _, e := range t.Effects {
		text += wordIf(e.Value != nil, ", "+formatSum(string(e.Value)))
	}
	return text
}

// String returns the keys and values that the read found.
func (s txnRead) String() string {
	var found []string
	for i, key := range txnKeys {
		if s.values[i] != "" {
			found = append(found, key+" = "+formatSum(s.values[i]))
		}
	}
	return strings.Join(found, ", ") + wordIf(len(found) == 0, "nothing") + wordIf(s.torn, " (torn)")
}

// formatSum formats a value, as an amount if it is a number.
func formatSum(value string) string {
	if sum, err := strconv.ParseInt(value, 10, 64); err == nil {
		return formatAmount(sum)
	}
	return formatValue(value)
}

// describeTxnRequest describes the keys and idempotency key of an encoded wire.Write, for traces.
func describeTxnRequest(encoded []byte) string {
	write, _ := wire.ReadWrite(encoded) // encoded by a simulated client, so valid
	var keys []string
	for change := range pointersTo(write.Changes) {
		keys = append(keys, change.Key)
	}
	return "change " + strings.Join(keys, ",") + wordIf(write.ID != "", " with idempotency key "+write.ID) + wordIf(write.Alone, ", without a quorum")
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
	case hidden.Settle:
		return fmt.Sprintf("settle %s for attempt %x at %s", f.Key, step.Attempt.Nonce, step.At)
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
	default:
		return fmt.Sprintf("idempotency record %.4x", name)
	}
}

func describeDecision(d *hidden.Decision) string {
	verdict := [...]string{hidden.Undecided: "a fence", hidden.Committed: "the commit", hidden.Failed: "the failure"}[d.Verdict]
	return fmt.Sprintf("%s of attempt %x%s", verdict, d.Attempt.Nonce, wordIf(d.Final, " (final)"))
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
		return name + ": " + describeDecision(&d) + wordIf(v.TTL != 0, ", which expires")
	default:
		return name
	}
}
