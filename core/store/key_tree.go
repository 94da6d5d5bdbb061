package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sort"
)

// keyTree is a B+tree of entries in byte order of their keys. Only its root can be empty.
type keyTree struct {
	root   *treeNode
	fanout int // the most entries of a leaf, and the most children of an inner node
}

// treeNode is a leaf or an inner node of a keyTree.
type treeNode struct {
	count   int      // number of entries in the subtree
	absence *Absence // if not nil, summarizes all of them; any change of the subtree discards it

	// In an inner node, separators[i] is greater than the keys of children[i], and not greater than any later key.
	children   []*treeNode
	separators [][]byte

	// Reading the key of an entry costs two cache misses, so a leaf is searched by abbreviations: the bytes of each key
	// that follow the prefix of all its keys.
	prefix        []byte
	abbreviations []uint32
	entries       []*entry
}

func (n *treeNode) isLeaf() bool { return n.children == nil }

// width returns the number of children of an inner node, or the number of entries of a leaf.
func (n *treeNode) width() int { return len(n.children) + len(n.entries) }

// childFor returns the index of the child to which key belongs.
func (n *treeNode) childFor(key []byte) int {
	return sort.Search(len(n.separators), func(i int) bool { return bytes.Compare(n.separators[i], key) > 0 })
}

// search returns the index of the first entry of a leaf whose key is not less than key.
func (n *treeNode) search(key []byte) int {
	if !bytes.HasPrefix(key, n.prefix) {
		if bytes.Compare(key, n.prefix) < 0 {
			return 0
		}
		return len(n.entries)
	}
	short := n.abbreviate(key)
	return sort.Search(len(n.entries), func(i int) bool {
		if other := n.abbreviations[i]; other != short {
			return other > short
		}
		return bytes.Compare(n.entries[i].key(), key) >= 0
	})
}

// abbreviate returns the abbreviation of a key that has the leaf's prefix.
func (n *treeNode) abbreviate(key []byte) uint32 {
	var short [4]byte
	copy(short[:], key[len(n.prefix):])
	return binary.BigEndian.Uint32(short[:])
}

// abbreviateAll computes the prefix and the abbreviations of a leaf from its entries.
func (n *treeNode) abbreviateAll() {
	first := n.entries[0].key()
	n.prefix = bytes.Clone(first[:commonPrefixLen(first, n.edge(true).key())])
	n.abbreviations = slices.Grow([]uint32(nil), cap(n.entries))
	for _, e := range n.entries {
		n.abbreviations = append(n.abbreviations, n.abbreviate(e.key()))
	}
}

func commonPrefixLen(a, b []byte) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// edge returns the first or the last entry of a subtree.
func (n *treeNode) edge(last bool) *entry {
	i := 0
	if last {
		i = n.width() - 1
	}
	if n.isLeaf() {
		return n.entries[i]
	}
	return n.children[i].edge(last)
}

// insert adds an entry whose key is not in the tree.
func (t *keyTree) insert(e *entry) {
	t.root.insert(e, e.key(), t.fanout)
	if t.root.width() > t.fanout {
		t.root = &treeNode{count: t.root.count, children: []*treeNode{t.root}}
		t.root.splitChild(0)
	}
}

// insert adds e to the subtree. The caller must split n if it has become too wide.
func (n *treeNode) insert(e *entry, key []byte, fanout int) {
	n.count++
	n.absence = nil
	if !n.isLeaf() {
		i := n.childFor(key)
		n.children[i].insert(e, key, fanout)
		if n.children[i].width() > fanout {
			n.splitChild(i)
		}
		return
	}
	i := n.search(key)
	n.entries = slices.Insert(withRoom(n.entries), i, e)
	if bytes.HasPrefix(key, n.prefix) {
		n.abbreviations = slices.Insert(withRoom(n.abbreviations), i, n.abbreviate(key))
	} else {
		n.abbreviateAll()
	}
}

// withRoom returns s with capacity for another element. It grows s to the allocator's next size class, where append
// would double it.
func withRoom[T any](s []T) []T {
	if len(s) < cap(s) {
		return s
	}
	return append(slices.Grow([]T(nil), len(s)+1), s...)
}

// splitChild moves the upper half of child i to a new child.
func (n *treeNode) splitChild(i int) {
	left, right := n.children[i], new(treeNode)
	half := left.width() / 2
	var separator []byte
	if left.isLeaf() {
		entries := left.entries
		left.entries = slices.Clone(entries[:half])
		if i == len(n.children)-1 { // ascending keys, as at a restart, will need the capacity again
			right.entries = slices.Delete(entries, 0, half)
		} else {
			right.entries = slices.Clone(entries[half:])
		}
		left.abbreviateAll()
		right.abbreviateAll()
		right.count = len(right.entries)
		first := right.entries[0].key()
		separator = bytes.Clone(first[:commonPrefixLen(first, left.edge(true).key())+1])
	} else {
		separator = left.separators[half-1]
		right.separators = slices.Clone(left.separators[half:])
		left.separators = slices.Clone(left.separators[:half-1])
		right.children = slices.Clone(left.children[half:])
		left.children = slices.Clone(left.children[:half])
		for _, child := range right.children {
			right.count += child.count
		}
	}
	left.count -= right.count
	n.children = slices.Insert(n.children, i+1, right)
	n.separators = slices.Insert(n.separators, i, separator)
}

// remove deletes e, if it is in the tree.
func (t *keyTree) remove(e *entry) {
	t.root.remove(e, e.key(), t.fanout)
	if len(t.root.children) == 1 {
		t.root = t.root.children[0]
	}
}

// remove deletes e from the subtree, and reports whether it was there. The caller must merge n with a sibling if it has
// become too narrow.
func (n *treeNode) remove(e *entry, key []byte, fanout int) bool {
	if n.isLeaf() {
		i := slices.Index(n.entries, e)
		if i < 0 {
			return false
		}
		n.entries = slices.Delete(n.entries, i, i+1)
		n.abbreviations = slices.Delete(n.abbreviations, i, i+1)
	} else {
		i := n.childFor(key)
		if !n.children[i].remove(e, key, fanout) {
			return false
		}
		if n.children[i].width() <= fanout/3 {
			n.mergeChildren(max(i-1, 0), fanout)
		}
	}
	n.count--
	n.absence = nil
	return true
}

// mergeChildren merges the children i and i+1, and splits the result evenly if it is too wide.
func (n *treeNode) mergeChildren(i, fanout int) {
	left, right := n.children[i], n.children[i+1]
	merged := &treeNode{count: left.count + right.count}
	if left.isLeaf() {
		merged.entries = slices.Concat(left.entries, right.entries)
		merged.abbreviateAll()
	} else {
		merged.children = slices.Concat(left.children, right.children)
		merged.separators = slices.Concat(left.separators, n.separators[i:i+1], right.separators)
	}
	n.children = slices.Replace(n.children, i, i+2, merged)
	n.separators = slices.Delete(n.separators, i, i+1)
	if merged.width() > fanout {
		n.splitChild(i)
	}
}

// discardAbsences discards the summaries that include key.
func (t *keyTree) discardAbsences(key []byte) {
	n := t.root
	for !n.isLeaf() {
		n.absence = nil
		n = n.children[n.childFor(key)]
	}
	n.absence = nil
}

// interval selects the keys that are not less than from, and less than to. An empty bound excludes no key.
type interval struct{ from, to []byte }

func (v interval) isUnbounded() bool { return len(v.from) == 0 && len(v.to) == 0 }

// span returns the indexes [begin, end) of the entries that are in v, or of the children that may have such entries.
func (n *treeNode) span(v interval) (begin, end int) {
	end = n.width()
	if n.isLeaf() {
		begin = n.search(v.from)
		if len(v.to) > 0 {
			end = n.search(v.to)
		}
	} else {
		begin = n.childFor(v.from)
		if len(v.to) > 0 {
			end = n.childFor(v.to) + 1
		}
	}
	return begin, max(begin, end)
}

// forChild returns v without the bounds that cannot exclude a key of child i of the span [begin, end).
func (v interval) forChild(i, begin, end int) interval {
	if i > begin {
		v.from = nil
	}
	if i < end-1 {
		v.to = nil
	}
	return v
}

// countIn returns the number of entries of the subtree that are in v.
func (n *treeNode) countIn(v interval) (count int) {
	if v.isUnbounded() {
		return n.count
	}
	begin, end := n.span(v)
	if n.isLeaf() {
		return end - begin
	}
	for i := begin; i < end; i++ {
		count += n.children[i].countIn(v.forChild(i, begin, end))
	}
	return count
}

// edgeIn returns the first or the last entry of the subtree that is in v, or nil if there is none.
func (n *treeNode) edgeIn(v interval, last bool) (e *entry) {
	begin, end := n.span(v)
	for step := 0; step < end-begin && e == nil; step++ {
		i := begin + step
		if last {
			i = end - 1 - step
		}
		if n.isLeaf() {
			return n.entries[i]
		}
		e = n.children[i].edgeIn(v, last)
	}
	return e
}

// nodes yields the nodes of the subtree, each after its children, and reports whether yield always returned true.
func (n *treeNode) nodes(yield func(*treeNode) bool) bool {
	for _, child := range n.children {
		if !child.nodes(yield) {
			return false
		}
	}
	return yield(n)
}

// checkInvariants returns an error if the order, the abbreviations, the count or the widths of n are wrong.
func (n *treeNode) checkInvariants(fanout int) error {
	for i, e := range n.entries {
		if i > 0 && bytes.Compare(n.entries[i-1].key(), e.key()) >= 0 {
			return fmt.Errorf("key index is not sorted: %q follows %q", e.key(), n.entries[i-1].key())
		}
		if !bytes.HasPrefix(e.key(), n.prefix) || n.abbreviations[i] != n.abbreviate(e.key()) {
			return fmt.Errorf("key index abbreviates %q as %q and %x", e.key(), n.prefix, n.abbreviations[i])
		}
	}
	count := len(n.entries)
	for i, child := range n.children {
		if width := child.width(); width <= fanout/3 || width > fanout {
			return fmt.Errorf("a node of the key index has %d elements, want %d to %d", width, fanout/3+1, fanout)
		}
		first, last := child.edge(false).key(), child.edge(true).key()
		if n.childFor(first) != i || n.childFor(last) != i {
			return fmt.Errorf("key index has the keys %q to %q in child %d of a node with the separators %q", first, last, i, n.separators)
		}
		count += child.count
	}
	if n.count != count {
		return fmt.Errorf("a node of the key index counts %d keys, but holds %d", n.count, count)
	}
	return nil
}
