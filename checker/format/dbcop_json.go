package format

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/checker"
)

// dbcopJSONParser reads an array of sessions, alone or as the field "data" of an object. A session
// is an array of {"events":[…],"committed":true}.
type dbcopJSONParser struct {
	*valueScanner
	numericHistoryBuilder
	depth   int  // 1 among the sessions, 2 among the transactions of one
	wrapped bool // the sessions are in an object
	ops     []checker.Operation
}

func (p *dbcopJSONParser) parseNext() error {
	if p.depth == 0 {
		return p.skipToFirstSession()
	}
	c, err := p.peekOrTruncationError("the sessions")
	switch {
	case err != nil:
		return err
	case c == ',':
		p.skipByte()
	case c == ']':
		p.skipByte()
		if p.depth--; p.depth == 0 {
			return p.readTrailer()
		}
	case p.depth == 2:
		return p.readTransaction()
	case c == '[':
		p.skipByte()
		p.nextSession()
		p.depth++
	default:
		return p.syntaxError("[ for a session")
	}
	return nil
}

// skipToFirstSession consumes the input up to and including the opening bracket of the array of sessions.
func (p *dbcopJSONParser) skipToFirstSession() error {
	c, err := p.peek()
	if err != nil {
		return err
	}
	if p.wrapped = c == '{'; p.wrapped {
		p.skipByte()
		if found, err := p.findField("data"); err != nil || !found {
			return cmp.Or(err, withLineNumber(p.line, errors.New(`the object has no field "data" with the sessions`)))
		}
	}
	p.depth = 1
	return p.expectByte('[', "the sessions")
}

// readTrailer reads the input after the last session.
func (p *dbcopJSONParser) readTrailer() error {
	if p.wrapped {
		if found, err := p.findField("data"); err != nil || found {
			return cmp.Or(err, withLineNumber(p.line, errors.New(`the object has the field "data" twice`)))
		}
	}
	if _, err := p.peek(); err != nil {
		return err
	}
	return p.syntaxError("the end of the file")
}

// findField advances to the value of the named field of the outermost object. If there is no such field, it advances
// past the end of the object.
func (p *dbcopJSONParser) findField(name string) (found bool, err error) {
	for {
		c, err := p.peekOrTruncationError("an object")
		if err != nil {
			return false, err
		}
		if c == ',' || c == '}' {
			if p.skipByte(); c == '}' {
				return false, nil
			}
		}
		field, err := p.readRecord()
		if err != nil {
			return false, err
		}
		if err := p.expectByte(':', "an object"); err != nil || field.isWord(name) {
			return err == nil, err
		}
		if _, err := p.readRecord(); err != nil {
			return false, err
		}
	}
}

func (p *dbcopJSONParser) readTransaction() error {
	t, err := p.readRecord()
	if err != nil {
		return err
	}
	events, committed := t.field("events"), cmp.Or(t.field("committed"), t.field("success"))
	if !events.isSequence() || !committed.isBool() {
		return withLineNumber(t.line, fmt.Errorf(`%s is not {"events":[…],"committed":true or false}`, t))
	}
	p.ops = p.ops[:0]
	for i := range events.items {
		op, ok := p.parseEvent(&events.items[i])
		if !ok {
			const expected = `{"Read":{"variable":…,"version":…}} or the same with "Write"`
			return withLineNumber(op.Line, fmt.Errorf("%s is not %s", &events.items[i], expected))
		}
		p.ops = append(p.ops, op)
	}
	addDBCopTransaction(p.out, p.ops, committed.isWord("true"))
	return nil
}

// parseEvent converts an event to an operation. Early versions of dbcop wrote
// {"write":true,"variable":1,"value":2,"success":true}.
func (p *dbcopJSONParser) parseEvent(event *parsedValue) (op checker.Operation, ok bool) {
	body, write := event, event.field("write").isWord("true")
	if !event.field("write").isBool() {
		body, write = cmp.Or(event.field("Write"), event.field("Read")), event.field("Write") != nil
	}
	key, version := body.field("variable"), cmp.Or(body.field("version"), body.field("value"))
	if !key.isScalar() || version == nil || !version.isScalar() && (write || !version.isNil()) {
		return checker.Operation{Line: event.line}, false
	}
	op = p.newOperation(write, key.text, version.text, event.line)
	if body.field("success").isWord("false") {
		op.Outcome = checker.Failed
	}
	return op, !write || op.Version != ""
}

func writeDBCopJSON(w bufferedPrinter, h checker.History, transactions [][]int) {
	sessions := transactionsBySession(h, transactions)
	n := dbcopHeaderNumbers(h, sessions)
	w.printf(`{"params":{"id":%d,"n_node":%d,"n_variable":%d,"n_transaction":%d,"n_event":%d},`,
		n[0], n[1], n[2], n[3], n[4])
	w.printf(`"info":"converted","start":%[1]q,"end":%[1]q,"data":[`, dbcopEpoch)
	for s, session := range sessions {
		w.print(separatorUnlessFirst(s, ",") + "\n[")
		for t, transaction := range session {
			w.print(separatorUnlessFirst(t, ",") + "\n" + `{"events":[`)
			for e, i := range transaction {
				op, verb := &h.Operations[i], "Read"
				if op.Kind == checker.Write {
					verb = "Write"
				}
				w.printf(`%s{%q:{"variable":%s,"version":%s}}`,
					separatorUnlessFirst(e, ","), verb, op.Key, cmp.Or(op.Version, "null"))
			}
			w.printf(`],"committed":%t}`, h.Operations[transaction[0]].Outcome == checker.Acknowledged)
		}
		w.print("\n]")
	}
	w.print("\n]}\n")
}
