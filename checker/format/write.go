package format

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

// ErrUnrepresentable is wrapped by the error for a history that a format cannot represent.
var ErrUnrepresentable = errors.New("cannot represent")

// Write writes a history. If the format cannot represent all of it, Write writes nothing and returns an error that
// names the first unsupported feature; see Adapt.
//
// Three things that do not affect a verdict are not preserved: Operation.Line, the interleaving of sessions, and,
// except in JSONLines, the numbers of sessions and transactions.
func Write(w io.Writer, f Format, h checker.History) error {
	f, nodes, err := writable(f, h)
	if err != nil {
		return err
	}
	buffer := printer{bufio.NewWriterSize(w, 64<<10)}
	switch f {
	case Text:
		writeText(buffer, h, nodes)
	case JSONLines:
		writeJSONLines(buffer, h, nodes)
	case EDN, JepsenJSON, JepsenLog:
		writeJepsen(buffer, f, h, nodes)
	case Plume:
		writePlume(buffer, h, nodes)
	case AWDIT:
		writeAWDIT(buffer, h, nodes)
	case DBCop:
		writeBincode(buffer, h, nodes)
	case DBCopJSON:
		writeDBCopJSON(buffer, h, nodes)
	case DBCopText:
		writeDBCopText(buffer, h, nodes)
	case Cobra, Viper, Auto:
		return fmt.Errorf("a history in the format %s is a directory; name one", f)
	}
	return buffer.Flush()
}

// WriteDir is Write for the format Cobra, into a directory that is new or empty.
func WriteDir(path string, f Format, h checker.History) error {
	f, nodes, err := writable(f, h)
	if err != nil {
		return err
	}
	if f != Cobra {
		return fmt.Errorf("a history in the format %s is a file, not a directory", f)
	}
	if err := os.MkdirAll(path, 0o750); err != nil {
		return withoutPath(err)
	}
	if entries, err := os.ReadDir(path); err != nil {
		return withoutPath(err)
	} else if len(entries) > 0 {
		return errors.New("the directory is not empty; its logs would become part of the history")
	}
	writers, writes := cobraWriters(h, nodes), 0
	for i := range h.Operations {
		if h.Operations[i].Kind == checker.Write {
			writes++
		}
	}
	for s, session := range bySession(h, nodes) {
		name := "T" + strconv.Itoa(s+1) + ".log"
		file, err := os.Create(filepath.Join(path, name))
		if err != nil {
			return inFile(name, err)
		}
		buffer := printer{bufio.NewWriter(file)}
		writeCobra(buffer, h, session, writers, writes > len(writers))
		if err := errors.Join(buffer.Flush(), file.Close()); err != nil {
			return inFile(name, err)
		}
	}
	return nil
}

// printer writes to a buffer, which keeps the first error for Flush.
type printer struct{ *bufio.Writer }

func (p printer) put(text string)                    { _, _ = p.WriteString(text) }
func (p printer) printf(layout string, parts ...any) { fmt.Fprintf(p, layout, parts...) }

func (p printer) number(order binary.AppendByteOrder, n uint64) {
	_, _ = p.Write(order.AppendUint64(p.AvailableBuffer(), n))
}

// writable returns the transactions of a history, if a format can say all of it.
func writable(f Format, h checker.History) (Format, [][]int, error) {
	f, err := Parse(string(f))
	switch {
	case err != nil:
		return f, nil, err
	case f == Auto, f == Viper:
		return f, nil, fmt.Errorf("the format %s is only for reading", f)
	case len(h.Operations) == 0:
		return f, nil, ErrEmpty
	}
	nodes := h.Transactions()
	for _, node := range nodes {
		for _, i := range node {
			op := &h.Operations[i]
			if err := checkWritten(h, op, &h.Operations[node[0]]); err != nil {
				return f, nil, fmt.Errorf("%s: %w", place(h, i), err)
			}
			if what := unsupported(f, op, len(node) > 1); what != "" {
				return f, nil, fmt.Errorf("the format %s %w %s, as in %s", f, ErrUnrepresentable, what, place(h, i))
			}
		}
	}
	if i := movedToken(h, nodes); i >= 0 {
		const what = "which of two overlapping transactions got a token first"
		return f, nil, fmt.Errorf("the format %s %w %s, as in %s", f, ErrUnrepresentable, what, place(h, i))
	}
	if a := newAdapter(f, h, false); a.run() {
		return f, nil, fmt.Errorf("the format %s %w %s", f, ErrUnrepresentable, a.lost)
	}
	return f, nodes, nil
}

// place names an operation in a message.
func place(h checker.History, i int) string {
	if line := h.Operations[i].Line; line > 0 {
		return "line " + strconv.Itoa(line)
	}
	return "operation " + strconv.Itoa(i)
}

// checkWritten rejects an operation that no reader would accept. first is the first operation of its transaction.
func checkWritten(h checker.History, op, first *checker.Operation) error {
	switch {
	case op.Kind < checker.Read || op.Kind > checker.ReadList:
		return errors.New("it has no kind")
	case op.Outcome < checker.Acknowledged || op.Outcome > checker.Unmet:
		return errors.New("it has no outcome")
	case op.Outcome != first.Outcome:
		return errors.New("it has a different outcome than its transaction")
	case !isSession(h, op.Session):
		return fmt.Errorf("invalid session number %d; number the sessions from 0 without large gaps", op.Session)
	case op.Kind != checker.Swap && op.Expected != "", op.Kind != checker.ReadList && op.List != checker.List{},
		op.Kind == checker.ReadList && op.Version != "":
		return fmt.Errorf("it has a field that is not valid for the kind %v", op.Kind)
	}
	for element := range op.List.All() {
		if element == "" {
			return errors.New("its list has an empty element, which no append can have")
		}
	}
	return checkOperation(op)
}

// isSession reports whether a number is small enough to have a table of all sessions up to it.
func isSession(h checker.History, session int) bool {
	return session >= 0 && session < len(h.Sessions)+len(h.Operations)+1<<16
}

// unsupported returns the feature of op that the format cannot represent and Adapt does not remove, or "".
func unsupported(f Format, op *checker.Operation, inTransaction bool) string {
	can := capabilitiesOf(f)
	switch {
	case f == Text && op.Transaction != 0 && op.Outcome != checker.Acknowledged && op.Version == "" &&
		(op.Kind == checker.Write || op.Kind == checker.Swap):
		return "a write without a version in a transaction"
	case can.details, op.Outcome == checker.Failed && !can.failures:
		return ""
	case op.Token != "" || op.After != "":
		return "tokens"
	case !can.kinds && op.Kind == checker.ReadList, !can.kinds && op.Kind == checker.Append:
		return "lists"
	case !can.kinds && op.Kind == checker.Swap:
		return "a swap"
	case !can.kinds && op.Kind == checker.Delete:
		return "a deletion"
	case !can.kinds && op.Outcome == checker.Indeterminate:
		return "an unknown outcome"
	case op.Kind == checker.Swap && inTransaction:
		return "a swap in a transaction"
	case op.Kind == checker.Delete && op.Version != "":
		return "the version of a deletion"
	case op.Kind != checker.Delete && op.Kind.Writes() && op.Version == "":
		return "a write without a version"
	}
	return ""
}

// movedToken returns an operation that is the first one to get its token only when transactions
// are written one after the other, or -1.
func movedToken(h checker.History, nodes [][]int) int {
	first := make(map[string]int) // by token: the operation that is written first
	for _, node := range nodes {
		for _, i := range node {
			op := &h.Operations[i]
			if op.Token == "" || op.Outcome != checker.Acknowledged {
				continue
			}
			if holder, known := first[op.Token]; !known {
				first[op.Token] = i
			} else if i < holder {
				return holder
			}
		}
	}
	return -1
}

// sessionCount returns the number of sessions, with those that have a name and no operation.
func sessionCount(h checker.History) int {
	count := len(h.Sessions)
	for i := range h.Operations {
		if s := h.Operations[i].Session; isSession(h, s) {
			count = max(count, s+1)
		}
	}
	return count
}

// sessionNumber returns the name of a session for a format that numbers them.
func sessionNumber(h checker.History, session int) string {
	if session < len(h.Sessions) && h.Sessions[session] != "" {
		return h.Sessions[session]
	}
	return strconv.Itoa(session)
}

// bySession returns the transactions of each session.
func bySession(h checker.History, nodes [][]int) [][][]int {
	sessions := make([][][]int, sessionCount(h))
	for _, node := range nodes {
		s := h.Operations[node[0]].Session
		sessions[s] = append(sessions[s], node)
	}
	return sessions
}

// unlessFirst returns the separator that goes before the item with an index.
func unlessFirst(i int, separator string) string {
	if i == 0 {
		return ""
	}
	return separator
}
