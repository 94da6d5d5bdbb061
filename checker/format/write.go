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
	f, transactions, err := validateForWriting(f, h)
	if err != nil {
		return err
	}
	buffer := bufferedPrinter{bufio.NewWriterSize(w, 64<<10)}
	switch f {
	case Text:
		writeText(buffer, h, transactions)
	case JSONLines:
		writeJSONLines(buffer, h, transactions)
	case EDN, JepsenJSON, JepsenLog:
		writeJepsen(buffer, f, h, transactions)
	case Plume:
		writePlume(buffer, h, transactions)
	case AWDIT:
		writeAWDIT(buffer, h, transactions)
	case DBCop:
		writeBincode(buffer, h, transactions)
	case DBCopJSON:
		writeDBCopJSON(buffer, h, transactions)
	case DBCopText:
		writeDBCopText(buffer, h, transactions)
	case Cobra, Viper, Auto:
		return fmt.Errorf("a history in the format %s is a directory; give the path of a directory", f)
	}
	return buffer.Flush()
}

// WriteDir is like Write for the Cobra format, which stores a history as a directory. The directory must be new or
// empty.
func WriteDir(path string, f Format, h checker.History) error {
	f, transactions, err := validateForWriting(f, h)
	if err != nil {
		return err
	}
	if f != Cobra {
		return fmt.Errorf("a history in the format %s is a single file, so it cannot be written as a directory", f)
	}
	if err := os.MkdirAll(path, 0o750); err != nil {
		return withoutPath(err)
	}
	if entries, err := os.ReadDir(path); err != nil {
		return withoutPath(err)
	} else if len(entries) > 0 {
		return errors.New("the output directory must be empty, " +
			"because existing log files in it would be read as part of the history")
	}
	writers, writes := cobraWriterIDsByVersion(h, transactions), 0
	for i := range h.Operations {
		if h.Operations[i].Kind == checker.Write {
			writes++
		}
	}
	for s, session := range transactionsBySession(h, transactions) {
		name := "T" + strconv.Itoa(s+1) + ".log"
		file, err := os.Create(filepath.Join(path, name))
		if err != nil {
			return withFileName(name, err)
		}
		buffer := bufferedPrinter{bufio.NewWriter(file)}
		writeCobra(buffer, h, session, writers, writes > len(writers))
		if err := errors.Join(buffer.Flush(), file.Close()); err != nil {
			return withFileName(name, err)
		}
	}
	return nil
}

// bufferedPrinter writes to a buffer, which keeps the first error for Flush.
type bufferedPrinter struct{ *bufio.Writer }

func (p bufferedPrinter) print(text string)                  { _, _ = p.WriteString(text) }
func (p bufferedPrinter) printf(layout string, parts ...any) { fmt.Fprintf(p, layout, parts...) }

func (p bufferedPrinter) writeUint64(order binary.AppendByteOrder, n uint64) {
	_, _ = p.Write(order.AppendUint64(p.AvailableBuffer(), n))
}

// validateForWriting checks that format f can represent all of h. It returns the canonical name of the format and the
// transactions of h.
func validateForWriting(f Format, h checker.History) (Format, [][]int, error) {
	f, err := Parse(string(f))
	switch {
	case err != nil:
		return f, nil, err
	case f == Auto, f == Viper:
		return f, nil, fmt.Errorf("the format %s can be read, but not written", f)
	case len(h.Operations) == 0:
		return f, nil, ErrEmpty
	}
	transactions := h.Transactions()
	for _, transaction := range transactions {
		for _, i := range transaction {
			op := &h.Operations[i]
			if err := validateOperationForWriting(h, op, &h.Operations[transaction[0]]); err != nil {
				return f, nil, fmt.Errorf("%s: %w", operationLocation(h, i), err)
			}
			if what := unsupportedFeature(f, op, len(transaction) > 1); what != "" {
				return f, nil, fmt.Errorf("the format %s %w %s, as in %s", f, ErrUnrepresentable, what,
					operationLocation(h, i))
			}
		}
	}
	if i := findReorderedTokenRecipient(h, transactions); i >= 0 {
		const what = "which of two overlapping transactions got a token first"
		return f, nil, fmt.Errorf("the format %s %w %s, as in %s", f, ErrUnrepresentable, what, operationLocation(h, i))
	}
	if a := newHistoryAdapter(f, h, false); a.adaptToFormat() {
		return f, nil, fmt.Errorf("the format %s %w %s", f, ErrUnrepresentable, a.lost)
	}
	return f, transactions, nil
}

// operationLocation names an operation in a message.
func operationLocation(h checker.History, i int) string {
	if line := h.Operations[i].Line; line > 0 {
		return "line " + strconv.Itoa(line)
	}
	return "operation " + strconv.Itoa(i)
}

// validateOperationForWriting rejects an operation that no reader would accept. first is the first operation of its
// transaction.
func validateOperationForWriting(h checker.History, op, first *checker.Operation) error {
	switch {
	case op.Kind < checker.Read || op.Kind > checker.ReadList:
		return errors.New("the operation's Kind field is unset or invalid")
	case op.Outcome < checker.Acknowledged || op.Outcome > checker.Unmet:
		return errors.New("the operation's Outcome field is unset or invalid")
	case op.Outcome != first.Outcome:
		return errors.New("the operation has a different outcome than its transaction")
	case !isValidSessionNumber(h, op.Session):
		return fmt.Errorf("invalid session number %d; number the sessions from 0 without large gaps", op.Session)
	case op.Kind != checker.Swap && op.Expected != "", op.Kind != checker.ReadList && op.List != checker.List{},
		op.Kind == checker.ReadList && op.Version != "":
		return fmt.Errorf("a %v operation sets a field that does not apply to it: "+
			"Expected is only for swaps, List is only for list reads, and list reads have no Version", op.Kind)
	}
	for element := range op.List.All() {
		if element == "" {
			return errors.New("the list that was read contains an empty string, which is not a valid element")
		}
	}
	return validateOperationFields(op)
}

// isValidSessionNumber reports whether session is non-negative and small enough to index a table of all sessions.
func isValidSessionNumber(h checker.History, session int) bool {
	return session >= 0 && session < len(h.Sessions)+len(h.Operations)+1<<16
}

// unsupportedFeature returns the feature of op that the format cannot represent and Adapt does not remove, or "".
func unsupportedFeature(f Format, op *checker.Operation, inTransaction bool) string {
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

// findReorderedTokenRecipient checks whether writing the transactions one after the other would change which operation
// is the first to receive a causal token. It returns the operation that would wrongly become the first, or -1 if there
// is none.
func findReorderedTokenRecipient(h checker.History, transactions [][]int) int {
	first := make(map[string]int) // by token: the operation that is written first
	for _, transaction := range transactions {
		for _, i := range transaction {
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

// sessionCount returns the number of sessions, including those that have a name but no operations.
func sessionCount(h checker.History) int {
	count := len(h.Sessions)
	for i := range h.Operations {
		if s := h.Operations[i].Session; isValidSessionNumber(h, s) {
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

// transactionsBySession returns the transactions of each session.
func transactionsBySession(h checker.History, transactions [][]int) [][][]int {
	sessions := make([][][]int, sessionCount(h))
	for _, transaction := range transactions {
		s := h.Operations[transaction[0]].Session
		sessions[s] = append(sessions[s], transaction)
	}
	return sessions
}

// separatorUnlessFirst returns separator, or "" if i is 0.
func separatorUnlessFirst(i int, separator string) string {
	if i == 0 {
		return ""
	}
	return separator
}
