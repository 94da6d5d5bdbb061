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

// Deeds that write, as the lines of a capsule and as sentences.

// deedForm is how a capsule writes a kind of deed.
type deedForm struct {
	word          string
	keys          int // how many it takes; zero: any number
	amount, value bool
}

var deedForms = []deedForm{
	moves: {"transfer", 2, true, false}, swaps: {"swap", 2, true, false}, adds: {"add", 1, true, false},
	inserts: {"insert", 1, false, true}, takesOut: {"take-out", 1, false, false},
	assigns: {"write", 0, false, true}, erases: {"erase", 0, false, false},
	acquires: {"acquire", 1, false, true}, renews: {"renew", 1, false, false}, releases: {"release", 1, false, false},
	fences: {"fence", 2, true, false}, repeats: {word: "repeat"},
}

// deedNamed is the kind of deed that a word of a capsule names; zero: none.
func deedNamed(word string) deedKind {
	return deedKind(max(0, slices.IndexFunc(deedForms, func(f deedForm) bool { return f.word == word })))
}

// deedFlag is a word of a capsule that sets a field.
type deedFlag struct {
	word  string
	field *bool
}

func (r *request) deedFlags() []deedFlag {
	d := &r.Deed
	return []deedFlag{{"id", &d.ID}, {"alone", &d.Alone}, {"bounded", &d.Bounded}, {"if-seen", &d.IfSeen}, {"fresh", &r.Fresh}}
}

// deedText is Text for a deed that writes.
func (r request) deedText() (ask, flags string) {
	form := deedForms[r.Deed.Kind]
	ask = form.word + " " + r.Key + wordIf(form.amount, " "+amountInWords(r.Deed.Amount)) + wordIf(form.value, " "+r.Value)
	if r.Deed.Kind == repeats {
		ask = "repeat " + repetitionInWords(r.Deed.Anyway)
	}
	for _, flag := range r.deedFlags() {
		flags += wordIf(*flag.field, flag.word+" ")
	}
	return ask, strings.TrimSpace(flags + copiesInWords()[r.Copies])
}

func repetitionInWords(anyway bool) string {
	if anyway {
		return "anyway"
	}
	return "unanswered"
}

// amountInWords writes the coins of an amount, and the bits that tell additions apart: 3+0x10.
func amountInWords(amount int64) string {
	return fmt.Sprintf("%d+%#x", floorDivide(amount, coin), amount&(coin-1))
}

func amountOf(word string) (amount int64, ok bool) {
	whole, part, _ := strings.Cut(word, "+")
	coins, _ := strconv.ParseInt(whole, 10, 8)
	rest, _ := strconv.ParseInt(part, 0, 64)
	amount = coins*coin + rest
	return amount, rest != 0 && amountInWords(amount) == word
}

// simplerDeeds is Simpler for a deed that writes.
func (r request) simplerDeeds() []lab.Request {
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

// parseDeed is ParseRequest for a deed that writes. The words follow its name.
func (s system) parseDeed(kind deedKind, words, flags []string) (lab.Request, error) {
	r, form, keys, rest := request{Deed: deed{Kind: kind}}, deedForms[kind], strings.Split(words[0], ","), words[1:]
	unknownKey := func(key string) bool { return !slices.Contains(deedKeys, key) }
	switch {
	case !hasDeeds(&s.Scenario):
		return nil, fmt.Errorf("%q needs a scenario with the addition changes", form.word)
	case kind == repeats:
		if r.Deed.Anyway, keys = words[0] == "anyway", nil; words[0] != repetitionInWords(r.Deed.Anyway) {
			return nil, fmt.Errorf("%q is unknown; write it like: repeat unanswered, or repeat anyway", words[0])
		}
	case slices.ContainsFunc(keys, unknownKey), form.keys != 0 && len(keys) != form.keys:
		return nil, fmt.Errorf("%q are not the keys for %s; known are %s", words[0], form.word, strings.Join(deedKeys, ", "))
	case form.value:
		if len(rest) == 0 || !json.Valid([]byte(rest[0])) {
			return nil, fmt.Errorf("%s which value? write it like: %[1]s %s \"text\"", form.word, words[0])
		}
		r.Value, rest = rest[0], rest[1:]
	case form.amount:
		ok := len(rest) > 0
		if ok {
			r.Deed.Amount, ok = amountOf(rest[0])
		}
		if !ok {
			return nil, fmt.Errorf("%s which amount? write it like: %[1]s %s 3+0x10", form.word, words[0])
		}
		rest = rest[1:]
	}
	for _, word := range slices.Concat(rest, flags) {
		known := r.deedFlags()
		if at := slices.IndexFunc(known, func(f deedFlag) bool { return f.word == word }); at >= 0 {
			*known[at].field = true
		} else if copies, ok := wantedCopies(word); ok {
			r.Copies = copies
		} else {
			return nil, fmt.Errorf("%q is too much; known are id, alone, bounded, if-seen, fresh, majority and all", word)
		}
	}
	(*Operation)(&r).does(r.Deed, keys...)
	return r, nil
}

// deedInWords tells what a deed asked for, and what it got.
func (r *run) deedInWords(number int32) string {
	plan, f, b := &r.plan[number], &r.fates[number], &r.books
	ask, flags := request(*plan).Text()
	text := fmt.Sprintf("%s at %s: %s: ", plan.name(), r.names[f.asks], strings.TrimSpace(ask+" "+flags))
	if f.ending != succeeded {
		return text + endingInWords(f)
	}
	if plan.Op != wire.OpChange {
		return text + b.sights[slices.IndexFunc(b.sights, func(s sight) bool { return s.number == number })].String()
	}
	a := b.actOf[number]
	return text + a.answers[slices.IndexFunc(a.answers, func(t told) bool { return t.number == number })].String()
}

// String is the status of an answer, and the values that it shows.
func (t told) String() string {
	text := t.status.String() + wordIf(t.Repeated, ", as before")
	for _, e := range t.Effects {
		text += wordIf(e.Value != nil, ", "+sumInWords(string(e.Value)))
	}
	return text
}

// String is the keys that a reader has found.
func (s sight) String() string {
	var found []string
	for i, key := range deedKeys {
		if s.values[i] != "" {
			found = append(found, key+" = "+sumInWords(s.values[i]))
		}
	}
	return strings.Join(found, ", ") + wordIf(len(found) == 0, "nothing") + wordIf(s.torn, " (torn)")
}

// sumInWords is a value, as an amount if it is a number.
func sumInWords(value string) string {
	if sum, err := strconv.ParseInt(value, 10, 64); err == nil {
		return amountInWords(sum)
	}
	return valueInWords(value)
}

// writeInWords names the keys and the id of an encoded wire.Write, for traces.
func writeInWords(encoded []byte) string {
	write, _ := wire.ReadWrite(encoded) // a client has encoded it
	var keys []string
	for change := range each(write.Changes) {
		keys = append(keys, change.Key)
	}
	return "change " + strings.Join(keys, ",") + wordIf(write.ID != "", " with id "+write.ID) + wordIf(write.Alone, ", alone")
}

// stepInWords is what the forward of a step asks for, for traces.
func stepInWords(f *wire.Forward) string {
	step, err := hidden.ReadStep(f.Value)
	if err != nil {
		return err.Error()
	}
	switch step.Kind {
	case hidden.Prepare:
		return fmt.Sprintf("prepare %s for attempt %x of %s", f.Key, step.Attempt.Nonce, hiddenKeyInWords(step.Attempt.Decision))
	case hidden.Decide:
		return fmt.Sprintf("propose %s for %s", decisionInWords(&step.Proposal), hiddenKeyInWords(f.Key))
	case hidden.Settle:
		return fmt.Sprintf("settle %s for attempt %x at %s", f.Key, step.Attempt.Nonce, step.At)
	case hidden.Finish:
		return "finish " + hiddenKeyInWords(f.Key)
	default:
		return "apply to " + f.Key
	}
}

func hiddenKeyInWords(key string) string {
	name := key[shard.HiddenPrefix+1:]
	switch store.KindOf(key) {
	case store.KindIntent:
		of, _ := hidden.KeyOf(key)
		return "an intent on " + of
	case store.KindDecision:
		return fmt.Sprintf("decision %.4x", name)
	default:
		return fmt.Sprintf("receipt %.4x", name)
	}
}

func decisionInWords(d *hidden.Decision) string {
	verdict := [...]string{hidden.Undecided: "a fence", hidden.Committed: "the commit", hidden.Failed: "the failure"}[d.Verdict]
	return fmt.Sprintf("%s of attempt %x%s", verdict, d.Attempt.Nonce, wordIf(d.Final, " (final)"))
}

// hiddenInWords is what a version of a hidden key says.
func hiddenInWords(v *store.Version) string {
	switch name, kind := hiddenKeyInWords(v.Key), store.KindOf(v.Key); {
	case v.Deleted:
		return "the end of " + name
	case kind == store.KindIntent:
		intent := hidden.IntentOf(v)
		return fmt.Sprintf("%s for attempt %x of %s", name, intent.Nonce, hiddenKeyInWords(intent.Decision))
	case kind == store.KindDecision:
		d := hidden.DecisionOf(v.Value)
		return name + ": " + decisionInWords(&d) + wordIf(v.TTL != 0, ", which expires")
	default:
		return name
	}
}
