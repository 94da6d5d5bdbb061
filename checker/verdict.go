package checker

// Status is the result of a check. The zero value is Undecided, which is never a pass.
type Status uint8

// The results of a check.
const (
	Undecided Status = iota // the check could not be completed; see the verdict's Reason
	Holds                   // the property holds
	Violated                // the property is violated; the verdict carries a witness
)

// String returns the name of the status in lower case.
func (s Status) String() string {
	switch s {
	case Holds:
		return "holds"
	case Violated:
		return "violated"
	case Undecided:
	}
	return "undecided"
}

// Rule identifies the kind of violation found in a history, using the names of the bad patterns of Bouajjani et al.
// (POPL 2017) where they exist. The zero value means none.
type Rule uint8

// The five patterns that causal convergence excludes, in the order in which they are reported when a
// history contains several.
const (
	ThinAirRead     Rule = iota + 1 // a read of a version that was never written
	CyclicCO                        // session order and reads-from form a cycle
	WriteCOInitRead                 // a read of nothing, with a write of the key in its causal past
	WriteCORead                     // a read of a version that its causal past had overwritten
	CyclicCF                        // no order of the writes satisfies all reads
)

// The kinds of violations that are specific to levels other than causal convergence, to transactions, or to lists.
const (
	IntermediateRead  Rule = iota + CyclicCF + 1 // a read of a version that its own transaction replaced
	InternalRead                                 // a transaction misses its own last write
	IncompatibleLists                            // the reads of a list fit no one order of its appends
	RevertedRead                                 // a session reads a version, another one, and the first again
	WriteHBInitRead                              // a read of nothing, after a write in the order that its session saw
	CyclicHB                                     // no order of the writes suits the reads of one session
	Anomalous                                    // an Anomaly that the level forbids
	NotLinearizable                              // no order that respects real time explains the results
)

// String returns the name that the research literature uses for this kind of violation.
func (r Rule) String() string {
	switch r {
	case ThinAirRead:
		return "ThinAirRead"
	case CyclicCO:
		return "CyclicCO"
	case WriteCOInitRead:
		return "WriteCOInitRead"
	case WriteCORead:
		return "WriteCORead"
	case CyclicCF:
		return "CyclicCF"
	case IntermediateRead:
		return "IntermediateRead"
	case InternalRead:
		return "InternalRead"
	case IncompatibleLists:
		return "IncompatibleLists"
	case RevertedRead:
		return "RevertedRead"
	case WriteHBInitRead:
		return "WriteHBInitRead"
	case CyclicHB:
		return "CyclicHB"
	case Anomalous:
		return "Anomalous"
	case NotLinearizable:
		return "NotLinearizable"
	}
	return "none"
}

// Guarantee is the user-facing name of a violation: the consistency guarantee that was broken, such as read your
// writes. The zero value means none.
type Guarantee uint8

// The guarantees that a violation can break. The first four are the session guarantees; which of them a stale read
// breaks depends on how the newer write became visible to the read.
const (
	ReadYourWrites    Guarantee = iota + 1 // the session itself had written the newer version
	MonotonicReads                         // the session itself had read the newer version
	MonotonicWrites                        // it knew a later write of the session that wrote the newer version
	WritesFollowReads                      // it knew a write of another session that had seen the newer version
	Cycle                                  // no single operation is to blame: an order contradicts itself
	ThinAir                                // the version read has no origin
	FracturedRead                          // a transaction saw one write of another one, and missed a second
	NonRepeatableRead                      // a transaction read a key twice, and got two versions
	DirtyRead                              // the version read was never committed
	NoListOrder                            // a list was read in two orders
	NoView                                 // the reads of one session fit no one order of the writes
)

// String returns the name of the guarantee in lower case.
func (g Guarantee) String() string {
	switch g {
	case ReadYourWrites:
		return "read your writes"
	case MonotonicReads:
		return "monotonic reads"
	case MonotonicWrites:
		return "monotonic writes"
	case WritesFollowReads:
		return "writes follow reads"
	case Cycle:
		return "a cycle"
	case ThinAir:
		return "a read out of thin air"
	case FracturedRead:
		return "a fractured read"
	case NonRepeatableRead:
		return "a non-repeatable read"
	case DirtyRead:
		return "a dirty read"
	case NoView:
		return "a session without one order"
	case NoListOrder:
		return "a list without one order"
	}
	return "none"
}

// EdgeKind is the reason why one operation precedes another. The zero value is invalid.
type EdgeKind uint8

// The kinds of edges.
const (
	SessionOrder EdgeKind = iota + 1 // both belong to one session, in this order
	ReadsFrom                        // To read the version that From wrote
	Conflict                         // From and To write one key; a read that knew From returned To
	Initial                          // From is the initial state, which comes before everything
	Handed                           // To was sent with the token that From got
	ListOrder                        // From and To append to one list, which a read shows in this order
	Missed                           // From read a list without the element that To appended
	RealTime                         // From returned before To was sent
)

// String returns the name of the relation in lower case.
func (k EdgeKind) String() string {
	switch k {
	case SessionOrder:
		return "session order"
	case ReadsFrom:
		return "reads from"
	case Conflict:
		return "conflict"
	case Initial:
		return "initial state"
	case Handed:
		return "token"
	case ListOrder:
		return "list order"
	case Missed:
		return "missed"
	case RealTime:
		return "real time"
	}
	return "unknown edge"
}

// None stands for the initial state, or for the absence of an operation, where an index into
// History.Operations is expected.
const None = -1

// Edge is one step of a witness: From comes before To. The next step begins at To, or at another
// operation of its transaction. The zero value is invalid.
type Edge struct {
	From, To int // indices into History.Operations; From may be None, the initial state
	Kind     EdgeKind

	// Read, Key and Past give the evidence for an edge. For a Conflict edge, Read is the read that returned To although
	// From was in its causal past, Key is the key of all three operations, and Past is the path from From to Read. For
	// a ListOrder edge, Read is the read that shows the order. Otherwise Read is None, and Key and Past are empty.
	Read int
	Key  string
	Past []Edge

	_ struct{}
}

// Verdict is the result of checking a history against one level. The zero value is undecided.
type Verdict struct {
	Level     Level
	Status    Status
	Reason    string    // why it is Undecided, and the remedy; otherwise empty
	Rule      Rule      // the pattern found, when Violated
	Guarantee Guarantee // its user-facing name, when Violated

	// Edges is the witness when Violated: for WriteCOInitRead and WriteCORead the path from the write Stale through the
	// write Newer to the operation Read; for CyclicCO and CyclicCF a cycle that ends where it starts; for ThinAirRead
	// empty.
	Edges []Edge

	// Read, Stale and Newer describe a stale read, as indices into History.Operations: Read returned the write Stale
	// although Newer, a write of the same key, was in its causal past. Stale is None for the initial state. For
	// ThinAirRead only Read is set, and for a cycle all three are None.
	Read, Stale, Newer int

	// Witness lists the operations that show the violation, in ascending order, for every rule.
	Witness []int

	// Story explains a violation that Edges cannot express, as unindented lines of text.
	Story string

	// Guessed reports that a read in the witness matches several writes. The verdict shows the violation for the
	// likeliest one, and each of the others also leads to a violation.
	Guessed bool

	labeled [][]int // the operations of T1, T2, … in Story

	_ struct{}
}

// OK reports whether the property holds. It is false for an undecided verdict.
func (v Verdict) OK() bool { return v.Status == Holds }

// Limits bounds the resources of a check, which returns Undecided instead of exhausting the machine. The limits count
// work, not time, so a history gets the same verdict on every machine. The zero value means the defaults.
type Limits struct {
	Operations int   // maximum length of a history; 0 = 2³⁰, which is also the upper bound
	Bytes      int64 // approximate maximum memory for the check's tables; 0 = 1 GiB

	// Steps limits the work of each search that may take very long: matching reads to writes, ordering the transactions
	// for PRAM, causal memory or an isolation level, and finding a linearization. The default, 0, allows a few seconds
	// of work, and more for a long history.
	Steps int64

	_ struct{}
}

func (l Limits) operationLimit() int {
	const most = 1 << 30
	if l.Operations <= 0 || l.Operations > most {
		return most
	}
	return l.Operations
}

func (l Limits) byteLimit() int64 {
	if l.Bytes <= 0 {
		return 1 << 30
	}
	return l.Bytes
}

func (l Limits) stepLimit() int64 {
	if l.Steps <= 0 {
		return 200_000_000
	}
	return l.Steps
}
