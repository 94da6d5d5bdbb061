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
	in *input
	numbers
	sessions map[string]*plumeSession
	current  *plumeSession // of the last line
}

// plumeSession is a session with its latest transaction.
type plumeSession struct {
	name   string
	number int

	id          string // of the transaction in the file; "" before the first one
	first       int    // the index of its first operation, if the history is read whole
	transaction int    // its number, from its second operation on

	aborted []checker.Operation // held until it ends, since they would split it

	// The transactions before it, if the history is read whole: a slice while their ids ascend.
	ascending []string
	earlier   map[string]bool
}

func (p *plumeParser) step() error {
	line, err := p.in.nextLine()
	if err != nil {
		return p.end(err)
	}
	if line = skipSpace(line); isComment(line) {
		return nil
	}
	kind, fields, ok := splitPlume(line)
	if !ok {
		const expected = "r(KEY,VALUE,SESSION,TRANSACTION) or w(…) with four whole numbers"
		return p.end(p.in.lineError(fmt.Errorf("%.100q is not %s", line, expected)))
	}
	return atLine(p.in.line, p.add(kind, &fields))
}

// splitPlume returns the parts of a line.
func splitPlume(line []byte) (kind checker.Kind, fields [4][]byte, ok bool) {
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

func (p *plumeParser) add(kind checker.Kind, fields *[4][]byte) error {
	out, id, s := p.out, fields[3], p.current
	if s == nil || s.name != string(fields[2]) {
		s = p.session(fields[2])
	}
	transaction := 0
	switch {
	case string(id) == "-1":
		p.abort(s, p.operation(kind == checker.Write, fields[0], fields[1], p.in.line))
		return nil
	case s.id != string(id):
		if err := p.begin(s, id); err != nil {
			return err
		}
	case s != p.current && !out.whole:
		return fmt.Errorf("transaction %.100s continues after lines of another one; "+
			"this history must be read whole, not streamed", id)
	default:
		transaction = p.join(s)
	}
	p.current = s
	out.held++
	out.ops = append(out.ops, checker.Operation{})
	op := &out.ops[len(out.ops)-1]
	op.Session, op.Kind, op.Outcome, op.Transaction = s.number, kind, checker.Acknowledged, transaction
	op.Key, op.Version, op.Line = p.key(fields[0]), out.text(fields[1]), p.in.line
	if !out.whole && op.Version == "0" {
		return p.settle(op)
	}
	return nil
}

// abort adds an operation of an aborted transaction, as soon as that splits no other transaction.
func (p *plumeParser) abort(s *plumeSession, op checker.Operation) {
	op.Session, op.Outcome = s.number, checker.Failed
	if op.Version == "0" && op.Kind == checker.Read {
		op.Version = ""
	}
	if !p.out.whole && p.current != nil {
		s = p.current
	}
	if s.aborted = append(s.aborted, op); p.current == nil {
		p.release(s)
	}
}

// end ends the last transactions, also if the input is cut off.
func (p *plumeParser) end(err error) error {
	if errors.Is(err, io.EOF) && p.out.allowTruncated && p.out.held > 0 {
		err = atLine(p.in.line, errLast)
	}
	if !errors.Is(err, io.EOF) {
		p.out.dropHeld()
	}
	for _, name := range p.out.sessions {
		p.release(p.sessions[name])
	}
	return err
}

// release ends the transaction of the last line, and the latest one of a session.
func (p *plumeParser) release(s *plumeSession) {
	p.out.ops, p.out.held, s.aborted = append(p.out.ops, s.aborted...), 0, s.aborted[:0]
}

func (p *plumeParser) session(name []byte) *plumeSession {
	s := p.sessions[string(name)]
	if s == nil {
		s = &plumeSession{name: string(name), number: p.out.session(name)}
		p.sessions[s.name] = s
	}
	return s
}

// begin starts a transaction.
func (p *plumeParser) begin(s *plumeSession, id []byte) error {
	if p.out.whole || p.current == nil {
		p.release(s)
	} else {
		p.release(p.current)
	}
	last := s.id
	s.id, s.first, s.transaction = p.out.text(id), len(p.out.ops), 0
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
		return fmt.Errorf("transaction %.100s continues after another one of its session; "+
			"the lines of a transaction must precede the session's next one", id)
	}
	return nil
}

// join returns the number of the latest transaction of a session, which gets another operation.
func (p *plumeParser) join(s *plumeSession) int {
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

func writePlume(w printer, h checker.History, nodes [][]int) {
	for id, node := range nodes {
		for _, i := range node {
			op := &h.Operations[i]
			transaction := strconv.Itoa(id)
			if op.Outcome == checker.Failed {
				transaction = "-1"
			}
			w.printf("%c(%s,%s,%s,%s)\n",
				op.Kind.String()[0], op.Key, orZero(op.Version), sessionNumber(h, op.Session), transaction)
		}
	}
}
