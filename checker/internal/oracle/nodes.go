package oracle

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// transactionNode is a transaction or a standalone operation. Elsewhere in this package it is called a node.
type transactionNode struct {
	operations []*checker.Operation // those that are not ignored
	session    nodeSet              // all nodes of its session
	earlier    nodeSet              // so: the acknowledged nodes before it in its session
	tokens     nodeSet              // tk: the nodes whose tokens it used
	listed     nodeSet              // the nodes whose elements precede one of its own
}

// externalRead is a read of data that was written outside its own transaction.
type externalRead struct {
	node     int
	key      string
	writers  nodeSet // the other nodes that write the key
	fits     []int   // the nodes that it may have returned; initialState may be one of them
	list     bool
	elements nodeSet // of a list: the nodes of all its elements
}

// indexedHistory holds the nodes and reads of a history, which do not depend on the assignment of writes to reads.
type indexedHistory struct {
	nodes        []transactionNode
	reads        []externalRead // by node, and within a node in program order
	acknowledged nodeSet
	faulty       nodeSet // the nodes that violate every level if they happened
	unattributed nodeSet // the nodes with an ignored read whose write cannot be determined
	exact        bool
}

func isIgnoredOperation(op *checker.Operation) bool {
	return op.Outcome != checker.Acknowledged && (op.Outcome != checker.Indeterminate || !op.Kind.Writes())
}

func newIndexedHistory(from checker.History) *indexedHistory {
	h := &indexedHistory{exact: from.Exact}
	for _, transaction := range from.Transactions() {
		var n transactionNode
		for _, i := range transaction {
			if op := &from.Operations[i]; !isIgnoredOperation(op) {
				n.operations = append(n.operations, op)
			}
		}
		if len(n.operations) > 0 {
			h.nodes = append(h.nodes, n)
		}
	}
	if len(h.nodes) > MaxNodes {
		panic(fmt.Sprintf("oracle: the history has %d transactions, the limit is %d", len(h.nodes), MaxNodes))
	}
	h.computeSessionOrder()
	h.computeTokenOrder(from.Operations)
	for n := range h.nodes {
		for i, op := range h.nodes[n].operations {
			switch own := writesOf(h.nodes[n].operations[:i], op.Key); op.Kind {
			case checker.Read, checker.Swap:
				h.addRead(n, op, own)
			case checker.ReadList:
				h.addListRead(n, op, own)
			default:
			}
		}
	}
	return h
}

func (h *indexedHistory) computeSessionOrder() {
	for n := range h.nodes {
		first := h.nodes[n].operations[0]
		for m, other := range h.nodes {
			if other.operations[0].Session == first.Session {
				h.nodes[n].session |= singletonSet(m)
			}
		}
		h.nodes[n].earlier = h.nodes[n].session & h.acknowledged
		if first.Outcome == checker.Acknowledged {
			h.acknowledged |= singletonSet(n)
		}
	}
}

func (h *indexedHistory) computeTokenOrder(operations []checker.Operation) {
	for n := range h.nodes {
		for _, op := range h.nodes[n].operations {
			first := firstRecipientOfToken(operations, op.After)
			if first == checker.None {
				continue
			}
			for g, giver := range h.nodes {
				if g != n && slices.Contains(giver.operations, &operations[first]) {
					h.nodes[n].tokens |= singletonSet(g)
				}
			}
		}
	}
}

// firstRecipientOfToken returns the index of the first acknowledged operation that received token, or checker.None. It
// ignores transactions that were themselves sent with that token.
func firstRecipientOfToken(operations []checker.Operation, token string) int {
	for i := 0; token != "" && i < len(operations); i++ {
		if operations[i].Token == token && operations[i].Outcome == checker.Acknowledged &&
			!isEchoedToken(operations, i) {
			return i
		}
	}
	return checker.None
}

// isEchoedToken reports whether the causal token in the response to operation i only repeats one that its transaction
// sent.
func isEchoedToken(operations []checker.Operation, i int) bool {
	sent := func(j int) bool { return operations[j].After == operations[i].Token }
	return slices.ContainsFunc(checker.History{Operations: operations}.Transactions(), func(t []int) bool {
		return slices.Contains(t, i) && slices.ContainsFunc(t, sent)
	})
}

// writesOf returns those of the operations that write the key.
func writesOf(operations []*checker.Operation, key string) []*checker.Operation {
	var writes []*checker.Operation
	for _, op := range operations {
		if op.Key == key && op.Kind.Writes() {
			writes = append(writes, op)
		}
	}
	return writes
}

// writers returns the nodes with a write of the key that passes the test.
func (h *indexedHistory) writers(key string, test func(write *checker.Operation) bool) nodeSet {
	var found nodeSet
	for n := range h.nodes {
		for _, op := range h.nodes[n].operations {
			if op.Key == key && op.Kind.Writes() && test(op) {
				found |= singletonSet(n)
			}
		}
	}
	return found
}

func acceptAnyWrite(*checker.Operation) bool { return true }

// versionAndValueRead returns the version and value that a Read or a Swap found.
func versionAndValueRead(op *checker.Operation) (version, value string) {
	if op.Kind == checker.Swap {
		return op.Expected, ""
	}
	return op.Version, op.Value
}

// matchingWriteFilter returns a predicate for the writes of op's key that match a Read or a Swap.
func (h *indexedHistory) matchingWriteFilter(op *checker.Operation) func(write *checker.Operation) bool {
	version, _ := versionAndValueRead(op)
	named := func(write *checker.Operation) bool { return write.Version == version }
	switch {
	case version == "":
		return func(write *checker.Operation) bool { return write.Kind == checker.Delete && !h.exact }
	case h.writers(op.Key, named) != 0 || h.exact:
		return named
	}
	value, _ := h.matchUnversionedWrites(op)
	return func(write *checker.Operation) bool {
		return isUnversioned(write) && value != "" && write.Value == value
	}
}

// addRead records a Read or a Swap of node n. own lists the earlier writes of the same key in that node.
func (h *indexedHistory) addRead(n int, op *checker.Operation, own []*checker.Operation) {
	if _, unattributed := h.matchUnversionedWrites(op); unattributed && !h.contradictsOwnWrite(op) {
		h.unattributed |= singletonSet(n)
		return
	}
	fits := h.matchingWriteFilter(op)
	if len(own) > 0 {
		if !fits(own[len(own)-1]) {
			h.faulty |= singletonSet(n)
		}
		return
	}
	r := externalRead{node: n, key: op.Key, writers: h.writers(op.Key, acceptAnyWrite) &^ singletonSet(n)}
	if version, _ := versionAndValueRead(op); version == "" {
		r.fits = append(r.fits, initialState)
	}
	for w := range r.writers.all() {
		if writes := writesOf(h.nodes[w].operations, op.Key); fits(writes[len(writes)-1]) {
			r.fits = append(r.fits, w)
		}
	}
	h.reads = append(h.reads, r)
}
