package netsim

import (
	"errors"
	"fmt"
	"math/bits"
	"strings"
)

// NodeID is a node's index in Config.Names.
type NodeID int

// MaxNodes is the maximum number of nodes in a NodeSet, which has 64 bits, two of them for the placeholders Met and
// ButMet. A simulation with more nodes needs Config.Hosts.
const MaxNodes = 62

// NodeSet is a set of nodes; the zero value is empty.
type NodeSet uint64

// Placeholders for use in the node sets of a fault with a Trigger. They refer to the node that triggers the fault by
// hitting a coverage probe, which is not known before the run.
const (
	// Met is a placeholder for the node that triggered the fault. In a schedule it is written "met", as in "n1,met".
	Met NodeSet = 1 << 63
	// ButMet is a placeholder that excludes the node that triggered the fault from a set. In a schedule it is written
	// "but met", as in "n1..n6 but met".
	ButMet NodeSet = 1 << 62

	placeholderBits = Met | ButMet
)

// Nodes returns the set of the given nodes, each in [0, MaxNodes).
func Nodes(ids ...NodeID) NodeSet {
	var set NodeSet
	for _, id := range ids {
		set |= 1 << uint(id)
	}
	return set
}

// FirstNodes returns the set of the nodes 0 to n-1.
func FirstNodes(n int) NodeSet {
	return 1<<uint(min(n, MaxNodes)) - 1
}

// Has reports whether id is a member.
func (s NodeSet) Has(id NodeID) bool { return s>>uint(id)&1 != 0 }

// Len returns the number of nodes in s, not counting the placeholders Met and ButMet.
func (s NodeSet) Len() int { return bits.OnesCount64(uint64(s &^ placeholderBits)) }

// isValidIn reports whether all nodes of s are in the set world, and s uses the placeholders for a fault's triggering
// node (Met and ButMet) correctly.
func (s NodeSet) isValidIn(world NodeSet, allowPlaceholders bool) bool {
	nodes := s &^ placeholderBits
	switch {
	case nodes&^world != 0, s&placeholderBits != 0 && !allowPlaceholders, s&placeholderBits == placeholderBits:
		return false
	}
	return s&ButMet == 0 || nodes != 0
}

// resolvePlaceholders returns s with the node id, which triggered a fault, added in place of the placeholder Met or
// removed in place of ButMet.
func (s NodeSet) resolvePlaceholders(id NodeID) NodeSet {
	nodes := s &^ placeholderBits
	switch {
	case s&Met != 0:
		nodes |= Nodes(id)
	case s&ButMet != 0:
		nodes &^= Nodes(id)
	}
	return nodes
}

// first returns the smallest member of s, which must not be empty.
func (s NodeSet) first() NodeID { return NodeID(bits.TrailingZeros64(uint64(s))) }

// nth returns the member at index n in ascending order. It requires n < s.Len().
func (s NodeSet) nth(n int) NodeID {
	for ; n > 0; n-- {
		s &= s - 1
	}
	return s.first()
}

// format returns s in the syntax of a fault schedule, as in "n1,met" or "n1..n5 but met", where "met" is the node that
// triggers the fault. Three or more consecutive nodes become a range, as in "n1,n2,n4..n6". The set of all nodes with
// ButMet is "all but met".
func (s NodeSet) format(names []string) string {
	var b strings.Builder
	names = names[:min(len(names), MaxNodes)]
	if s == FirstNodes(len(names))|ButMet {
		return "all but met"
	}
	for id := 0; id < len(names); id++ {
		if !s.Has(NodeID(id)) {
			continue
		}
		if b.Len() > 0 {
			b.WriteByte(',')
		}
		b.WriteString(names[id])
		last := id
		for last+1 < len(names) && s.Has(NodeID(last+1)) {
			last++
		}
		if last-id >= 2 {
			b.WriteString("..")
			b.WriteString(names[last])
			id = last
		}
	}
	switch {
	case s&ButMet != 0:
		b.WriteString(" but met")
	case s&Met != 0 && b.Len() > 0:
		b.WriteString(",met")
	case s&Met != 0:
		b.WriteString("met")
	}
	return b.String()
}

// parseNodeSet parses a set of nodes in schedule syntax, such as "n1,n4..n6", "n1,met", "all" or "others".
func parseNodeSet(text string, names []string) (NodeSet, error) {
	switch text {
	case "all":
		return FirstNodes(len(names)), nil
	case "others":
		return FirstNodes(len(names)) | ButMet, nil
	}
	var set NodeSet
	for _, part := range strings.Split(text, ",") {
		if part == "met" {
			set |= Met
			continue
		}
		low, high, ranged := strings.Cut(part, "..")
		if !ranged {
			high = low
		}
		from, until := indexOf(names, low), indexOf(names, high)
		if from < 0 || until < 0 || from > until {
			return 0, fmt.Errorf("unknown node %q (known: %s)", part, strings.Join(names, ", "))
		}
		if until >= MaxNodes {
			return 0, fmt.Errorf("a fault can name only the first %d nodes, up to %s, got %q; later nodes share the faults of their hosts", MaxNodes, names[MaxNodes-1], part)
		}
		for ; from <= until; from++ {
			set |= 1 << uint(from)
		}
	}
	return set, nil
}

func indexOf(names []string, name string) int {
	for i, candidate := range names {
		if candidate == name {
			return i
		}
	}
	return -1
}

// validateNodeNames rejects node names that would be ambiguous in a schedule.
func validateNodeNames(names []string) error {
	if len(names) == 0 {
		return errors.New("netsim: the number of node names must be at least 1, got 0")
	}
	for i, name := range names {
		if !isValidNodeName(name) {
			return fmt.Errorf("netsim: invalid node name %q: use letters, digits, '-', '_', ':' and single inner dots; all, but, from, met, others and via are reserved", name)
		}
		if indexOf(names, name) != i {
			return fmt.Errorf("netsim: node name %q is given twice", name)
		}
	}
	return nil
}

func isValidNodeName(name string) bool {
	switch name {
	case "", "all", "but", "from", "met", "others", "via":
		return false
	}
	for _, c := range name {
		letter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !letter && !strings.ContainsRune("-_:.", c) {
			return false
		}
	}
	return !strings.Contains(name, "..") && name[0] != '.' && name[len(name)-1] != '.'
}
