package format

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/sequitur-kv/sequitur/checker"
)

// awditParser reads the text format of the AWDIT isolation tester, which has lines such as "r KEY VALUE". A line of
// dashes separates transactions, and a line of equals signs separates sessions.
type awditParser struct {
	in *inputBuffer
	numericHistoryBuilder
	ops []checker.Operation // the operations of the open transaction
}

func (p *awditParser) parseNext() error {
	if len(p.out.sessions) == 0 {
		p.nextSession()
	}
	line, err := p.in.nextLine()
	if errors.Is(err, io.EOF) && p.out.allowTruncated && len(p.ops) > 0 {
		return withLineNumber(p.in.line, errMaybeTruncatedTransaction)
	} else if err != nil {
		if errors.Is(err, io.EOF) {
			p.endTransaction()
		}
		return err
	}
	switch line = bytes.TrimSpace(line); {
	case isComment(line):
	case len(bytes.Trim(line, "-")) == 0:
		p.endTransaction()
	case len(bytes.Trim(line, "=")) == 0:
		p.endTransaction()
		p.nextSession()
	default:
		return p.in.lineError(p.parseOperation(line))
	}
	return nil
}

func (p *awditParser) parseOperation(line []byte) error {
	key, rest := cutNumber(line[1:])
	value, rest := cutNumber(rest)
	verb := line[0] | ' ' // in lower case
	if verb != 'r' && verb != 'w' || key == nil || value == nil || len(rest) > 0 {
		return fmt.Errorf("invalid line %.100q: expected 'r KEY VALUE' or 'w KEY VALUE' with integers, "+
			"or a separator line of dashes or equals signs", line)
	}
	if p.in.unterminated && !p.out.allowTruncated {
		p.out.warnMissingFinalNewline(p.in.line)
	}
	p.ops = append(p.ops, p.newOperation(verb == 'w', key, value, p.in.line))
	return nil
}

func (p *awditParser) endTransaction() {
	p.out.addOperations(p.ops, len(p.out.sessions)-1, checker.Acknowledged)
	p.ops = p.ops[:0]
}

func writeAWDIT(w bufferedPrinter, h checker.History, transactions [][]int) {
	for s, session := range transactionsBySession(h, transactions) {
		if s > 0 {
			w.print("=====\n")
		}
		for t, transaction := range session {
			if t > 0 {
				w.print("-----\n")
			}
			for _, i := range transaction {
				op := &h.Operations[i]
				w.printf("%c %s %s\n", op.Kind.String()[0], op.Key, versionOrZero(op.Version))
			}
		}
	}
}
