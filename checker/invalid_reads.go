package checker

import (
	"slices"
	"strings"
)

// impossible returns the verdict on a read that no level allows.
func (g *graph) impossible(l *link) Verdict {
	read, origin := int(l.operation), int(l.origin)
	s := newDescriber(g.history, nil)
	v := violation(ThinAirRead, ThinAir)
	did := "session " + s.name(read) + " " + s.performed(read) + s.place(read)
	switch l.kind {
	case intermediate:
		final := int(g.lastWriteIn(g.transaction[origin], l.key))
		v = violation(IntermediateRead, DirtyRead)
		v.Witness, v.Edges = []int{origin, final}, []Edge{l.edge()}
		v.Story = did + ", which its writer never committed:\n  session " + s.name(origin) + " " + s.performed(origin) +
			s.place(origin) + ", and in the same transaction " + s.performed(final) + s.place(final)
	case notOwn:
		v = violation(InternalRead, ReadYourWrites)
		v.Newer = origin
		if g.history.Operations[origin].Version == "" { // it would fit, if no other write had the version
			v.Stale = int(g.versions.find(g.index, l.key, g.history.Operations[read].wanted()))
		}
		v.Story = did + ", although earlier in the same transaction it " + s.performed(origin) + s.place(origin)
	case incompatible:
		v = violation(IncompatibleLists, NoListOrder)
		v.Witness = []int{origin}
		switch {
		case origin == read:
			v.Story = did + ", which has an element twice"
		case g.is(l.origin, writing):
			v.Story = did + ", which has the appends of one transaction out of order, or only the later ones:\n  session " +
				s.name(origin) + " " + s.performed(origin) + s.place(origin) + " before its next append"
		default:
			v.Story = did + ", and session " + s.name(origin) + " " + s.performed(origin) + s.place(origin) +
				": neither list is a prefix of the other"
		}
	default:
		g.unwritten(&v, read, did)
	}
	v.Read = read
	return v
}

// unwritten completes the verdict on a read that matches no write. For a plain read it leaves Story empty, and
// Explain generates the text.
func (g *graph) unwritten(v *Verdict, read int, did string) {
	op := g.history.Operations[read]
	version := op.wanted()
	for element := range op.List.All() {
		if version = element; g.versions.find(g.index, g.key[read], element) == None {
			break
		}
	}
	failed := slices.IndexFunc(g.history.Operations, func(w Operation) bool {
		return w.Outcome >= Failed && w.Kind.Writes() && w.Key == op.Key && w.Version == version
	})
	if failed != None {
		v.Witness = []int{failed}
	}
	switch s := newDescriber(g.history, nil); {
	case failed == None && g.tooFewWrites(v, int32(read), did):
	case op.Kind == Read && g.next == nil:
	case failed == None:
		v.Story = did + ", but no write of the history created " + clip(version)
	default:
		v.Guarantee = DirtyRead
		v.Story = did + ", which its writer never committed:\n  session " + s.name(failed) + " " + s.performed(failed) +
			s.place(failed) + ", but that write failed"
	}
}

// revertedRead returns the verdict on three reads in which a session sees one version, another, and the first again.
func (g *graph) revertedRead(reads []*link) Verdict {
	v := violation(RevertedRead, MonotonicReads)
	v.Read, v.Stale, v.Newer = int(reads[2].operation), int(reads[2].origin), int(reads[1].origin)
	s := newDescriber(g.history, nil)
	lines := []string{"session " + s.name(v.Read) + " went back to a version that it had seen replaced:"}
	for _, l := range reads {
		v.Edges = append(v.Edges, l.edge())
		lines = append(lines, "  it "+s.performed(int(l.operation))+s.place(int(l.operation)))
	}
	v.Story = strings.Join(lines, "\n")
	return v
}
