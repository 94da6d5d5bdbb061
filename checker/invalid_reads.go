package checker

import (
	"slices"
	"strings"
)

// invalidReadVerdict returns the verdict on a read that no level allows.
func (g *causalGraph) invalidReadVerdict(l *dependencyLink) Verdict {
	read, origin := int(l.operation), int(l.origin)
	s := newOperationFormatter(g.history, nil)
	v := newViolationVerdict(ThinAirRead, ThinAir)
	description := "session " + s.sessionName(read) + " " + s.describeOperation(read) + s.locationSuffix(read)
	switch l.kind {
	case linkIntermediate:
		final := int(g.lastWriteIn(g.transaction[origin], l.key))
		v = newViolationVerdict(IntermediateRead, DirtyRead)
		v.Witness, v.Edges = []int{origin, final}, []Edge{l.toEdge()}
		v.Story = description + ", which its writer never committed:\n  session " + s.sessionName(origin) + " " +
			s.describeOperation(origin) +
			s.locationSuffix(origin) + ", and in the same transaction " + s.describeOperation(final) +
			s.locationSuffix(final)
	case linkMissedOwnWrite:
		v = newViolationVerdict(InternalRead, ReadYourWrites)
		v.Newer = origin
		if g.history.Operations[origin].Version == "" { // its own write would match, but another write has the version
			v.Stale = int(g.versions.firstWriteOf(g.historyIndex, l.key, g.history.Operations[read].readVersion()))
		}
		v.Story = description + ", although earlier in the same transaction it " + s.describeOperation(origin) +
			s.locationSuffix(origin)
	case linkIncompatible:
		v = newViolationVerdict(IncompatibleLists, NoListOrder)
		v.Witness = []int{origin}
		switch {
		case origin == read:
			v.Story = description + ", which has an element twice"
		case g.hasFlag(l.origin, flagWrite):
			v.Story = description + ", which has the appends of one transaction out of order, or only the later ones:\n  session " +
				s.sessionName(origin) + " " + s.describeOperation(origin) + s.locationSuffix(origin) +
				" before its next append"
		default:
			v.Story = description + ", and session " + s.sessionName(origin) + " " + s.describeOperation(origin) +
				s.locationSuffix(origin) + ": neither list is a prefix of the other"
		}
	default:
		g.explainReadWithoutWrite(&v, read, description)
	}
	v.Read = read
	return v
}

// explainReadWithoutWrite adds the explanation to the verdict on a read that matches no write. For a plain read in a
// history without transactions it leaves Verdict.Story empty, and Verdict.Explain generates the text.
func (g *causalGraph) explainReadWithoutWrite(v *Verdict, read int, description string) {
	op := g.history.Operations[read]
	version := op.readVersion()
	for element := range op.List.All() {
		if version = element; g.versions.firstWriteOf(g.historyIndex, g.key[read], element) == None {
			break
		}
	}
	failed := slices.IndexFunc(g.history.Operations, func(w Operation) bool {
		return w.Outcome >= Failed && w.Kind.Writes() && w.Key == op.Key && w.Version == version
	})
	if failed != None {
		v.Witness = []int{failed}
	}
	switch s := newOperationFormatter(g.history, nil); {
	case failed == None && g.explainMoreVersionsReadThanWritten(v, int32(read), description):
	case op.Kind == Read && g.next == nil:
	case failed == None:
		v.Story = description + ", but no write of the history created " + truncateText(version)
	default:
		v.Guarantee = DirtyRead
		v.Story = description + ", which its writer never committed:\n  session " + s.sessionName(failed) + " " +
			s.describeOperation(failed) + s.locationSuffix(failed) + ", but that write failed"
	}
}

// nonMonotonicReadVerdict returns the verdict on three reads in which a session sees one version, another, and the
// first again.
func (g *causalGraph) nonMonotonicReadVerdict(reads []*dependencyLink) Verdict {
	v := newViolationVerdict(RevertedRead, MonotonicReads)
	v.Read, v.Stale, v.Newer = int(reads[2].operation), int(reads[2].origin), int(reads[1].origin)
	s := newOperationFormatter(g.history, nil)
	lines := []string{"session " + s.sessionName(v.Read) + " went back to a version that it had seen replaced:"}
	for _, l := range reads {
		v.Edges = append(v.Edges, l.toEdge())
		lines = append(lines, "  it "+s.describeOperation(int(l.operation))+s.locationSuffix(int(l.operation)))
	}
	v.Story = strings.Join(lines, "\n")
	return v
}
