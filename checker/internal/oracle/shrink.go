package oracle

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// Subhistory returns a history of only the transactions that contain one of the given operations, and removes their
// references to the other transactions. It drops a read if all writes that match it were removed; a Swap then becomes a
// Write. An empty read stays, since it matches the initial state. Lists lose the elements whose appends were removed,
// and requests lose the tokens that a removed operation received first. Writes without a version get one, which their
// reads share.
func Subhistory(h checker.History, operations []int) checker.History {
	return buildSubhistory(h, operations, false)
}

// StrictSubhistory is like Subhistory, but drops a read if any write that matches it was removed. The result satisfies
// each level that the whole history satisfies.
func StrictSubhistory(h checker.History, operations []int) checker.History {
	return buildSubhistory(h, operations, true)
}

func buildSubhistory(h checker.History, operations []int, strictly bool) checker.History {
	h = withAllWritesVersioned(h)
	c := subhistoryBuilder{whole: newIndexedHistory(h), strictly: strictly}
	transactions := h.Transactions()
	number := make([]int, len(h.Operations)) // of its transaction, from 1; 0 if that is gone
	for n, t := range transactions {
		if slices.ContainsFunc(t, func(i int) bool { return slices.Contains(operations, i) }) {
			for _, i := range t {
				number[i] = n + 1
				c.kept |= c.whole.nodeOf(&h.Operations[i])
			}
		}
	}
	part := checker.History{Sessions: h.Sessions, Exact: h.Exact}
	for i, op := range h.Operations {
		if number[i] == 0 {
			continue
		}
		if op.Transaction != 0 {
			op.Transaction = number[i] // equal numbers must not become neighbours
		}
		if first := firstRecipientOfToken(h.Operations, op.After); first == checker.None || number[first] == 0 {
			op.After = ""
		}
		if firstRecipientOfToken(h.Operations, op.Token) != i {
			op.Token = ""
		}
		switch {
		case op.Kind == checker.ReadList:
			op.List = c.withoutRemovedElements(&op)
		case op.Kind == checker.Swap && c.isSourceWriteRemoved(&h.Operations[i]):
			op.Kind, op.Expected = checker.Write, ""
		case op.Kind == checker.Read && c.isSourceWriteRemoved(&h.Operations[i]):
			if op.Token == "" && op.After == "" {
				continue
			}
			op.Key, op.Version, op.Value = "unwritten", "", "" // its tokens still count
		}
		part.Operations = append(part.Operations, op)
	}
	return part
}

type subhistoryBuilder struct {
	whole    *indexedHistory
	kept     nodeSet
	strictly bool
}

// nodeOf returns the set that contains only the node of op, or the empty set if op is ignored.
func (h *indexedHistory) nodeOf(op *checker.Operation) nodeSet {
	return singletonSet(slices.IndexFunc(h.nodes,
		func(n transactionNode) bool { return slices.Contains(n.operations, op) }))
}

// isSourceWriteRemoved reports whether the write that a Read or a Swap observed has been removed from the history.
func (c *subhistoryBuilder) isSourceWriteRemoved(op *checker.Operation) bool {
	if isIgnoredOperation(op) {
		return false
	}
	for n := range c.whole.nodeOf(op).all() {
		own := c.whole.nodes[n].operations
		if len(writesOf(own[:slices.Index(own, op)], op.Key)) > 0 {
			return false
		}
	}
	writers := c.whole.writers(op.Key, c.whole.matchingWriteFilter(op))
	version, _ := versionAndValueRead(op)
	return writers&^c.kept != 0 && (c.strictly || version != "" && writers&c.kept&^c.whole.nodeOf(op) == 0)
}

func (c *subhistoryBuilder) withoutRemovedElements(op *checker.Operation) checker.List {
	gone := func(element string) bool {
		return c.whole.writers(op.Key, func(w *checker.Operation) bool { return w.Version == element })&^c.kept != 0
	}
	return checker.NewList(slices.DeleteFunc(slices.Collect(op.List.All()), gone)...)
}

// Shrink simplifies h for as long as the predicate bad stays true. In the result, every single further simplification
// makes bad false.
func Shrink(h checker.History, bad func(checker.History) bool) checker.History {
	for {
		candidates := simplerHistories(h)
		i := slices.IndexFunc(candidates, bad)
		if i < 0 {
			return h
		}
		h = candidates[i]
	}
}

// simplerHistories returns well-formed variants of h with one transaction, operation or detail removed.
func simplerHistories(h checker.History) []checker.History {
	var all []checker.History
	add := func(operations []checker.Operation) {
		if !slices.Equal(operations, h.Operations) {
			all = append(all, checker.History{Operations: operations, Sessions: h.Sessions, Exact: h.Exact})
		}
	}
	transactions := h.Transactions()
	numbered := slices.Clone(h.Operations)
	for n, t := range transactions {
		add(Subhistory(h, slices.Concat(slices.Delete(slices.Clone(transactions), n, n+1)...)).Operations)
		for _, i := range t {
			numbered[i].Transaction = min(len(t)-1, 1) * (n + 1)
		}
	}
	for i := range numbered {
		add(slices.Delete(slices.Clone(numbered), i, i+1))
	}
	add(numbered)
	for _, blank := range []func(*checker.Operation){
		func(op *checker.Operation) { op.Invoked, op.Returned = 0, 0 },
		func(op *checker.Operation) { op.Token, op.After = "", "" },
		func(op *checker.Operation) { op.Value = "" },
	} {
		operations := slices.Clone(h.Operations)
		for i := range operations {
			blank(&operations[i])
		}
		add(operations)
	}
	return all
}
