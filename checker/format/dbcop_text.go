package format

import (
	"bytes"
	"fmt"

	"github.com/sequitur-kv/sequitur/checker"
)

// dbcopTextParser reads the text format of the dbcop checker, which has transactions such as [x:=1 y==2 z==?]. An
// exclamation mark follows an aborted transaction, and a line of dashes separates sessions.
type dbcopTextParser struct {
	in *inputBuffer
	numericHistoryBuilder
	ops []checker.Operation
}

func (p *dbcopTextParser) parseNext() error {
	if len(p.out.sessions) == 0 {
		p.nextSession()
	}
	line, err := p.in.nextLine()
	if err != nil {
		return err
	}
	line = bytes.TrimSpace(line)
	if len(line) > 0 && len(bytes.Trim(line, "-")) == 0 {
		p.nextSession()
		return nil
	}
	for !isComment(line) && err == nil {
		line, err = p.parseTransaction(line)
	}
	return p.in.lineError(err)
}

// parseTransaction parses the transaction at the start of text, and returns the rest.
func (p *dbcopTextParser) parseTransaction(text []byte) ([]byte, error) {
	events, rest, closed := bytes.Cut(text[1:], []byte("]"))
	if text[0] != '[' || !closed {
		return nil, fmt.Errorf("invalid text %.100q: expected a transaction such as [x:=1 y==2], "+
			"or a line of dashes between sessions", text)
	}
	p.ops = p.ops[:0]
	for event := range bytes.FieldsSeq(events) {
		key, value, write := bytes.Cut(event, []byte(":="))
		if !write {
			key, value, _ = bytes.Cut(event, []byte("=="))
		}
		if !isIdentifier(string(key)) || !isDigits(value) && (write || string(value) != "?") {
			return nil, fmt.Errorf("invalid operation %.100q: expected a write (KEY:=NUMBER) "+
				"or a read (KEY==NUMBER or KEY==?)", event)
		}
		value, _ = cutNumber(value)
		p.ops = append(p.ops, p.newOperation(write, key, value, p.in.line))
	}
	if len(rest) == 0 && p.in.unterminated { // a ! may be missing
		if p.out.allowTruncated {
			return nil, errUnterminated
		}
		p.out.warnMissingFinalNewline(p.in.line)
	}
	rest, aborted := bytes.CutPrefix(rest, []byte("!"))
	addDBCopTransaction(p.out, p.ops, !aborted)
	return skipSpace(rest), nil
}

// isIdentifier reports whether a name has only letters, digits and _, and does not start with a digit.
func isIdentifier(name string) bool {
	for i, c := range []byte(name) {
		if c != '_' && (c|' ')-'a' >= 26 && (i == 0 || c-'0' > 9) {
			return false
		}
	}
	return name != ""
}

func writeDBCopText(w bufferedPrinter, h checker.History, transactions [][]int) {
	for s, session := range transactionsBySession(h, transactions) {
		if s > 0 {
			w.print("---\n")
		}
		for _, transaction := range session {
			before := "["
			for _, i := range transaction {
				switch op := &h.Operations[i]; {
				case op.Kind == checker.Write:
					w.printf("%s%s:=%s", before, op.Key, op.Version)
				case op.Version == "":
					w.printf("%s%s==?", before, op.Key)
				default:
					w.printf("%s%s==%s", before, op.Key, op.Version)
				}
				before = " "
			}
			if h.Operations[transaction[0]].Outcome == checker.Failed {
				w.print("]!\n")
			} else {
				w.print("]\n")
			}
		}
	}
}
