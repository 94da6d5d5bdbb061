package checker

import "cmp"

// Kind is the type of an operation. The zero value is invalid.
type Kind uint8

// The kinds of operations.
const (
	Read   Kind = iota + 1 // returns a version, or nothing
	Write                  // creates a version that holds a value
	Delete                 // creates a version that holds no value

	Swap     // compare-and-set: atomically replaces the version Expected
	Append   // adds the element Version to the end of a list
	ReadList // returns a whole list, in List
)

// String returns the name of the kind in lower case.
func (k Kind) String() string {
	switch k {
	case Read:
		return "read"
	case Write:
		return "write"
	case Delete:
		return "delete"
	case Swap:
		return "swap"
	case Append:
		return "append"
	case ReadList:
		return "read list"
	}
	return "unknown kind"
}

// Writes reports whether operations of the kind change their key.
func (k Kind) Writes() bool { return k == Write || k == Delete || k == Swap || k == Append }

// Outcome is the client's knowledge of whether an operation took effect. The zero value is invalid.
type Outcome uint8

// The outcomes of operations.
const (
	Acknowledged  Outcome = iota + 1 // happened
	Indeterminate                    // may or may not have happened; reads with this outcome are ignored
	Failed                           // definitely did not happen; ignored

	// Unmet is the outcome of a Swap that found an unexpected version and wrote nothing. Only the linearizability
	// check uses it.
	Unmet
)

// String returns the name of the outcome in lower case.
func (o Outcome) String() string {
	switch o {
	case Acknowledged:
		return "acknowledged"
	case Indeterminate:
		return "indeterminate"
	case Failed:
		return "failed"
	case Unmet:
		return "unmet"
	}
	return "unknown outcome"
}

// Stamp is the timestamp by which a last-writer-wins store orders the versions of a key: the version with the greatest
// stamp wins. The zero value means unknown.
type Stamp struct {
	Clock uint64 // hybrid logical clock, in the store's own unit
	Tie   uint64 // breaks ties between equal clocks; usually the replica's number
}

// IsZero reports whether the stamp is unknown.
func (s Stamp) IsZero() bool { return s == Stamp{} }

// Compare returns -1, 0 or 1 as s is before, equal to or after t.
func (s Stamp) Compare(t Stamp) int {
	return cmp.Or(cmp.Compare(s.Clock, t.Clock), cmp.Compare(s.Tie, t.Tie))
}

// Operation is one request of a session, together with its result. The zero value is invalid.
type Operation struct {
	Session int     // numbered from 0; the slice order within a session is its program order
	Kind    Kind    //
	Outcome Outcome //
	Key     string  // any text, also the empty one
	Value   string  // the value written or read, if it is not the Version

	// Version identifies the data written or read: the value itself, or the store's revision or ETag. If several
	// writes of a key have the same version, the check must search for the one that each read returned. A read with
	// "" found nothing: the initial state, or any deletion.
	//
	// A deletion needs no version, nor does a write that got no response. When a read returns a version that no write
	// has, it is matched against the unversioned writes that got no response. A deletion is known to have no value:
	//   - It matches those whose Value equals the value that any Read returned with that version, unless more
	//     versions with that value were read than there are such writes.
	//   - If none matches, but the value of the version or of an unversioned write is unknown, the read cannot be
	//     attributed. It is ignored, and a level that holds without it is undecided.
	//   - Otherwise the version was never written. The same applies if more unknown versions of the key were read
	//     than the key has unversioned writes.
	Version string

	Expected string // for a Swap: the version that it must find; "" means absent
	List     List   // for a ReadList: the result

	// Transaction groups operations. Consecutive operations of a session with the same nonzero number form one
	// transaction and must have the same Outcome. 0 means a standalone operation.
	Transaction int

	// Token is the causal token of the response, which covers the session's causal past at that point. After is the
	// token sent with the request. The operation is ordered after the first operation in the history that received this
	// token without having sent it. A store may therefore respond with the same token that the operation, or another
	// one in its transaction, was sent with.
	Token, After string

	Stamp    Stamp  // of the version written or read; zero = unknown
	Invoked  int64  // nanoseconds since the start of the run; for real-time order and explanations
	Returned int64  // likewise; both are 0 if unknown
	Line     int    // in the file that the history came from; only for explanations
	Node     string // the node that responded; only for explanations
	Note     string // further details of the response; only for explanations

	_ struct{}
}

// History holds the operations that a set of sessions observed. The zero value is an empty history, which is causally
// convergent.
type History struct {
	// Operations of all sessions. Operations of different sessions may be interleaved in any way.
	Operations []Operation

	// Sessions names the sessions by their number, for explanations. Unnamed ones are called A, B, …
	Sessions []string

	// Exact declares that each write of a key has a unique version, and that a read of a deleted key returns the
	// version of the deletion. If it is set, a read with an empty Version returned the initial state, values are not
	// compared, and a version that is written twice makes the history malformed. No read matches a write without a
	// version, so do not set it if such a write may have been read.
	Exact bool

	// Omitted is the number of operations that a Stream checked but that are not in Operations. It is used only in
	// explanations.
	Omitted int64

	_ struct{}
}

// formatOperationCount formats the number of operations.
func (h History) formatOperationCount() string {
	return formatCount(int64(len(h.Operations))+h.Omitted, "operation")
}

// SessionName returns the display name of a session: its entry in Sessions if it has one, or else a generated name,
// which is a letter or "S" followed by the session number.
func (h History) SessionName(session int) string {
	if session >= 0 && session < len(h.Sessions) && h.Sessions[session] != "" {
		return h.Sessions[session]
	}
	if session >= 0 && session < 26 {
		return string(rune('A' + session))
	}
	return "S" + formatInt(int64(session))
}

// Transactions returns the operations of each transaction, as indices into Operations. An operation
// that stands alone is a transaction, too. They are in the order of their first operations.
func (h History) Transactions() [][]int {
	var all [][]int
	open := make(map[int]int) // by session: its latest transaction
	for i := range h.Operations {
		op := &h.Operations[i]
		last, known := open[op.Session]
		if known && op.Transaction != 0 && h.Operations[all[last][0]].Transaction == op.Transaction {
			all[last] = append(all[last], i)
			continue
		}
		open[op.Session] = len(all)
		all = append(all, []int{i})
	}
	return all
}
