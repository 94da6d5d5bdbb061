package format

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// plumeParser reads lines such as r(key,value,session,transaction).
type plumeParser struct {
	in *inputBuffer
	numericHistoryBuilder
	sessions map[string]*plumeSession
	current  *plumeSession // of the last line
}

// plumeSession is the parser's state for one session of a history in the Plume format, mainly its latest transaction.
type plumeSession struct {
	name   string
	number int

	id          string // of the transaction in the file; "" before the first one
	first       int    // the index of its first operation, if the history is read whole
	transaction int    // its number, from its second operation on

	aborted []checker.Operation // held until it ends, since they would split it

	// These fields hold the ids of the session's earlier transactions, and are used only if the history is not
	// streamed. The slice holds the ids while they arrive in ascending order; once one is out of order, the map is
	// used.
	ascending []string
	earlier   map[string]bool
}

func (p *plumeParser) parseNext() error {
	line, err := p.in.nextLine()
	if err != nil {
		return p.endInput(err)
	}
	if line = skipSpace(line); isComment(line) {
		return nil
	}
	kind, fields, ok := splitPlumeLine(line)
	if !ok {
		const expected = "r(KEY,VALUE,SESSION,TRANSACTION) or w(…) with four whole numbers"
		return p.endInput(p.in.lineError(fmt.Errorf("%.100q is not %s", line, expected)))
	}
	return withLineNumber(p.in.line, p.addOperation(kind, &fields))
}

// splitPlumeLine splits a line such as w(1,2,0,0) into its kind and its four fields: key, value, session and
// transaction.
func splitPlumeLine(line []byte) (kind checker.Kind, fields [4][]byte, ok bool) {
	switch line[0] {
	case 'r', 'R':
		kind = checker.Read
	case 'w', 'W':
		kind = checker.Write
	}
	rest := skipSpace(line[1:])
	for i := range fields {
		if len(rest) == 0 || rest[0] != "(,,,"[i] {
			return 0, fields, false
		}
		if fields[i], rest = cutNumber(rest[1:]); fields[i] == nil {
			return 0, fields, false
		}
	}
	return kind, fields, kind != 0 && len(rest) > 0 && rest[0] == ')' && len(skipSpace(rest[1:])) == 0
}

func (p *plumeParser) addOperation(kind checker.Kind, fields *[4][]byte) error {
	out, id, s := p.out, fields[3], p.current
	if s == nil || s.name != string(fields[2]) {
		s = p.sessionNamed(fields[2])
	}
	transaction := 0
	switch {
	case string(id) == "-1":
		p.addAbortedOperation(s, p.newOperation(kind == checker.Write, fields[0], fields[1], p.in.line))
		return nil
	case s.id != string(id):
		if err := p.beginTransaction(s, id); err != nil {
			return err
		}
	case s != p.current && !out.whole:
		return fmt.Errorf("the lines of transaction %.100s are interleaved with those of another transaction; "+
			"load the whole history instead of streaming it", id)
	default:
		transaction = p.extendTransaction(s)
	}
	p.current = s
	out.held++
	out.ops = append(out.ops, checker.Operation{})
	op := &out.ops[len(out.ops)-1]
	op.Session, op.Kind, op.Outcome, op.Transaction = s.number, kind, checker.Acknowledged, transaction
	op.Key, op.Version, op.Line = p.internKey(fields[0]), out.copyString(fields[1]), p.in.line
	if !out.whole && op.Version == "0" {
		return p.resolveZeroVersion(op)
	}
	return nil
}

// addAbortedOperation adds an operation of an aborted transaction. It is held back while adding it would split another
// transaction.
func (p *plumeParser) addAbortedOperation(s *plumeSession, op checker.Operation) {
	op.Session, op.Outcome = s.number, checker.Failed
	if op.Version == "0" && op.Kind == checker.Read {
		op.Version = ""
	}
	if !p.out.whole && p.current != nil {
		s = p.current
	}
	if s.aborted = append(s.aborted, op); p.current == nil {
		p.flushTransaction(s)
	}
}

// endInput completes the open transactions when the input ends or is truncated, and returns the error to report.
func (p *plumeParser) endInput(err error) error {
	if errors.Is(err, io.EOF) && p.out.allowTruncated && p.out.held > 0 {
		err = withLineNumber(p.in.line, errMaybeTruncatedTransaction)
	}
	if !errors.Is(err, io.EOF) {
		p.out.dropUnfinishedTransaction()
	}
	for _, name := range p.out.sessions {
		p.flushTransaction(p.sessions[name])
	}
	return err
}

// flushTransaction marks the transaction of the last line as complete, and adds the aborted operations that were held
// back for session s.
func (p *plumeParser) flushTransaction(s *plumeSession) {
	p.out.ops, p.out.held, s.aborted = append(p.out.ops, s.aborted...), 0, s.aborted[:0]
}

func (p *plumeParser) sessionNamed(name []byte) *plumeSession {
	s := p.sessions[string(name)]
	if s == nil {
		s = &plumeSession{name: string(name), number: p.out.sessionNumber(name)}
		p.sessions[s.name] = s
	}
	return s
}

// beginTransaction starts a transaction.
func (p *plumeParser) beginTransaction(s *plumeSession, id []byte) error {
	if p.out.whole || p.current == nil {
		p.flushTransaction(s)
	} else {
		p.flushTransaction(p.current)
	}
	last := s.id
	s.id, s.first, s.transaction = p.out.copyString(id), len(p.out.ops), 0
	ascends := cmp.Or(len(s.id)-len(last), strings.Compare(s.id, last)) > 0
	if !p.out.whole && !ascends {
		p.out.warn("the transaction ids of a session do not ascend; an id that recurs is treated as a new transaction")
	}
	if !p.out.whole || last == "" {
		return nil
	}
	if s.earlier == nil {
		if s.ascending = append(s.ascending, last); ascends {
			return nil
		}
		s.earlier = make(map[string]bool)
		for _, id := range s.ascending {
			s.earlier[id] = true
		}
	}
	if s.earlier[last] = true; s.earlier[s.id] {
		return fmt.Errorf("transaction %.100s continues after its session has started another transaction; "+
			"all lines of a transaction must precede the session's next transaction", id)
	}
	return nil
}

// extendTransaction returns the number of the latest transaction of session s, to which another operation is being
// added. A transaction gets its number with its second operation.
func (p *plumeParser) extendTransaction(s *plumeSession) int {
	if s.transaction == 0 {
		if !p.out.whole {
			s.first = len(p.out.ops) - p.out.held
		}
		p.out.transactions++
		s.transaction = p.out.transactions
		p.out.ops[s.first].Transaction = s.transaction
	}
	return s.transaction
}

func writePlume(w bufferedPrinter, h checker.History, txns [][]int) {
	for id, txn := range txns {
		for _, i := range txn {
			op := &h.Operations[i]
			transaction := strconv.Itoa(id)
			if op.Outcome == checker.Failed {
				transaction = "-1"
			}
			w.printf("%c(%s,%s,%s,%s)\n",
				op.Kind.String()[0], op.Key, versionOrZero(op.Version), sessionNumber(h, op.Session), transaction)
		}
	}
}
