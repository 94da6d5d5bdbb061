package oracle

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// templateHistories returns histories that violate only a few levels, in ways that random generation rarely produces.
func templateHistories() []string {
	return []string{
		// Two sessions order two writes differently, on one key and across two.
		"A write x a; B write x b; C read x a; C read x b; D read x b; D read x a",
		"A write x a; A write y b; B write y c; B write x d; C read x d; C read x a; C read y b; C read y c",
		// A session's later read reveals that a write preceded its earlier read, which returned nothing or an older
		// version.
		"A write z a; A write x b; A write y c; B write x d; B read z -; B read y c; B read x d",
		"A write z e; A write z a; A write x b; A write y c; B write x d; B read z e; B read y c; B read x d",
		"A write z a; A write x b; C read x b; C write y c; B write x d; B read z -; B read y c; B read x d",
		// In these histories, a read reveals the order of two writes, which in turn forces the order of further writes.
		"A write z a; A write x b; A write y c; A write v d; " +
			"B write x e; B read z -; B write y f; B read x e; B read v d; B read y f",
		"A write x a; B write x b; C read x a; C read x b; C read x a",
		"A write x a; B write x b; B read x a; B read x b",
		// A write becomes visible to a reader through a third session, which may also overwrite it.
		"A write x a; B read x a; B write y b; C read y b; C read x -",
		"A write x a; A write x b; B read x b; B write y c; C read y c; C read x a",
		"A write x a; B read x a; B write x b; C read x b; C read x a",
		"A write x a; B read x a; B write x b; B write y c; C read y c; C read x a",
		"A write x a; B read x a token=t; C read x - after=t",
		// A reader sees only some writes of a transaction, or sees two transactions in the wrong order.
		"A write x a tx=1; A write y b tx=1; B write x c tx=1; B write y d tx=1; C read x a tx=1; C read y d tx=1",
		"A write x a; B write x b; C read x a tx=1; C read x b tx=1; D read x b tx=1; D read x a tx=1",
		"A write x a tx=1; A write y b tx=1; B write x c tx=1; B write z d tx=1; " +
			"C read y b tx=1; C read x c tx=1; D read z d tx=1; D read x a tx=1",
		// A read matches several writes, and each of them leads to a different violation.
		"A write y a; A write x p; B write z b; B write x p; C read x p; C read y -; C read z -",
		"A write y a; A delete x -; B write x b; B read x -; B read y -",
		// A later read shows that a swap of unknown outcome took effect, although the version that it expected was
		// stale.
		"A write x a; B write x b; C read x a; C read x b; C swap x a c indeterminate; D read x c",
		"A write x a; A write y b; B read y b; B swap x - c indeterminate; C read x c",
	}
}

// mutateTemplate generates transactions by picking a template history and mutating it with the enabled features.
func (d *historyGenerator) mutateTemplate() {
	h := Parse(pickRandom(d.rng, templateHistories()))
	d.exact = d.exact && !Features(h).Has(RepeatedVersions) && !Features(h).Has(NamelessDeletions)
	d.sessions, d.keys = maxSessions, 3
	session := d.rng.Perm(maxSessions)
	for _, indices := range h.Transactions() {
		var t transaction
		for _, i := range indices {
			h.Operations[i].Session = session[h.Operations[i].Session]
			t = append(t, h.Operations[i])
		}
		d.transactions = append(d.transactions, t)
	}
	for range d.rng.IntN(3) {
		d.insertRandomTransaction()
	}
	for _, change := range []struct {
		wanted bool
		apply  func(n int)
	}{
		{d.deletions, d.turnWriteIntoDeletion}, {d.repeats || d.attempts, d.repeatWrite}, {d.swaps, d.turnReadIntoSwap},
		{d.unknown, d.makeIndeterminate}, {d.joined, d.mergeWithNextTransaction}, {d.tokens, d.moveToOtherSession},
	} {
		for again := change.wanted; again; again = d.chance(40) {
			change.apply(d.rng.IntN(len(d.transactions)))
		}
	}
	if d.chance(25) {
		d.corruptOneOperation()
	}
}

// insertRandomTransaction adds a transaction at a random position. Its reads return the latest writes before it.
func (d *historyGenerator) insertRandomTransaction() {
	if d.operationCount() >= maxOperations {
		return
	}
	n := d.rng.IntN(len(d.transactions) + 1)
	t := d.randomRequests(d.rng.IntN(d.sessions), d.chance(50))
	s := &simulatedStore{rng: d.rng}
	s.commit(t[0].Session, writesAmong(d.transactions[:n]))
	d.executeTransaction(s, t)
	for i := range t {
		t[i].Outcome = checker.Acknowledged
	}
	d.transactions = slices.Insert(d.transactions, n, t)
}

func writesAmong(transactions []transaction) []checker.Operation {
	reads := func(op checker.Operation) bool { return !op.Kind.Writes() }
	return slices.DeleteFunc(slices.Concat(transactions...), reads)
}

// turnWriteIntoDeletion turns a write into a deletion. Its readers find nothing, unless the history is exact.
func (d *historyGenerator) turnWriteIntoDeletion(n int) {
	write := &d.transactions[n][0]
	if write.Kind != checker.Write {
		return
	}
	write.Kind, write.Value = checker.Delete, ""
	for _, t := range d.transactions {
		for i := range t {
			if op := &t[i]; op.Kind == checker.Read && op.Version == write.Version && !d.exact {
				op.Version, op.Value = "", ""
			}
		}
	}
}

// repeatWrite adds a second write of a version that transaction n wrote, either at a random position or as an earlier
// attempt by the same session.
func (d *historyGenerator) repeatWrite(n int) {
	write := d.transactions[n][0]
	if write.Kind != checker.Write || d.operationCount() >= maxOperations {
		return
	}
	if d.attempts {
		write.Outcome = checker.Indeterminate
	} else {
		write.Session, n = d.rng.IntN(d.sessions), d.rng.IntN(len(d.transactions)+1)
	}
	d.transactions = slices.Insert(d.transactions, n, transaction{write})
}

// turnReadIntoSwap turns the first operation of transaction n into a swap, if it is a read.
func (d *historyGenerator) turnReadIntoSwap(n int) {
	if op := &d.transactions[n][0]; op.Kind == checker.Read {
		op.Kind, op.Expected = checker.Swap, op.Version
		d.assignVersionAndValue(op)
	}
}

func (d *historyGenerator) makeIndeterminate(n int) {
	for i := range d.transactions[n] {
		d.transactions[n][i].Outcome = checker.Indeterminate
	}
}

// mergeWithNextTransaction merges transaction n with the next one, if they have the same session and outcome.
func (d *historyGenerator) mergeWithNextTransaction(n int) {
	t := d.transactions[n]
	if n+1 == len(d.transactions) {
		return
	}
	if next := d.transactions[n+1]; next[0].Session == t[0].Session && next[0].Outcome == t[0].Outcome {
		d.transactions = slices.Replace(d.transactions, n, n+2, slices.Concat(t, next))
	}
}

// moveToOtherSession moves the rest of transaction n's session to a random session, which continues with a token from
// n.
func (d *historyGenerator) moveToOtherSession(n int) {
	giver := &d.transactions[n][0]
	giver.Token = "t" + d.nextUniqueName()
	heir, token := d.rng.IntN(d.sessions), giver.Token
	for _, t := range d.transactions[n+1:] {
		if t[0].Session != giver.Session {
			continue
		}
		for i := range t {
			t[i].Session = heir
		}
		if token != "" {
			t[0].After, token = token, ""
		}
	}
}

// corruptOneOperation changes the result of a random read, or the token that it was sent with.
func (d *historyGenerator) corruptOneOperation() {
	var answers []*checker.Operation
	for _, t := range d.transactions {
		for i := range t {
			if !t[i].Kind.Writes() || t[i].Kind == checker.Swap {
				answers = append(answers, &t[i])
			}
		}
	}
	if len(answers) == 0 {
		return
	}
	op := pickRandom(d.rng, answers)
	if d.tokens && d.chance(30) {
		op.After = pickRandom(d.rng, slices.Concat(d.transactions...)).Token
		return
	}
	others := slices.DeleteFunc(writesAmong(d.transactions), func(w checker.Operation) bool { return w.Key != op.Key })
	other := pickRandom(d.rng, append(others, checker.Operation{}))
	if d.chance(5) || other.Version == "" && other.Value != "" {
		other.Version = "air"
	}
	switch op.Kind {
	case checker.Read:
		op.Version, op.Value = other.Version, other.Value
	case checker.Swap:
		op.Expected = other.Version
	case checker.ReadList:
		op.List = d.corruptList(slices.Collect(op.List.All()), other.Version)
	default:
	}
}

// corruptList adds the element to a list, shortens it, or changes its order.
func (d *historyGenerator) corruptList(list []string, element string) checker.List {
	switch i := d.rng.IntN(len(list) + 1); {
	case element != "" && (i == len(list) || d.chance(10)):
		list = slices.Insert(list, i, element)
	case i == len(list), d.chance(40):
		list = list[:i]
	case d.chance(50):
		list = slices.Delete(list, i, i+1)
	default:
		slices.Reverse(list)
	}
	return checker.NewList(list...)
}
