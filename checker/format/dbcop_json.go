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
	*scanner
	numbers
	depth   int  // 1 among the sessions, 2 among the transactions of one
	wrapped bool // the sessions are in an object
	ops     []checker.Operation
}

func (p *dbcopJSONParser) step() error {
	if p.depth == 0 {
		return p.begin()
	}
	c, err := p.peekWithin("the sessions")
	switch {
	case err != nil:
		return err
	case c == ',':
		p.skip()
	case c == ']':
		p.skip()
		if p.depth--; p.depth == 0 {
			return p.end()
		}
	case p.depth == 2:
		return p.transaction()
	case c == '[':
		p.skip()
		p.nextSession()
		p.depth++
	default:
		return p.unexpected("[ for a session")
	}
	return nil
}

// begin goes to the first session.
func (p *dbcopJSONParser) begin() error {
	c, err := p.peek()
	if err != nil {
		return err
	}
	if p.wrapped = c == '{'; p.wrapped {
		p.skip()
		if found, err := p.findField("data"); err != nil || !found {
			return cmp.Or(err, atLine(p.line, errors.New(`the object has no field "data" with the sessions`)))
		}
	}
	p.depth = 1
	return p.expect('[', "the sessions")
}

// end reads the input after the last session.
func (p *dbcopJSONParser) end() error {
	if p.wrapped {
		if found, err := p.findField("data"); err != nil || found {
			return cmp.Or(err, atLine(p.line, errors.New(`the object has the field "data" twice`)))
		}
	}
	if _, err := p.peek(); err != nil {
		return err
	}
	return p.unexpected("the end of the file")
}

// findField goes to the value of a field of the outermost object, or behind that object.
func (p *dbcopJSONParser) findField(name string) (found bool, err error) {
	for {
		c, err := p.peekWithin("an object")
		if err != nil {
			return false, err
		}
		if c == ',' || c == '}' {
			if p.skip(); c == '}' {
				return false, nil
			}
		}
		field, err := p.record()
		if err != nil {
			return false, err
		}
		if err := p.expect(':', "an object"); err != nil || field.is(name) {
			return err == nil, err
		}
		if _, err := p.record(); err != nil {
			return false, err
		}
	}
}

func (p *dbcopJSONParser) transaction() error {
	t, err := p.record()
	if err != nil {
		return err
	}
	events, committed := t.field("events"), cmp.Or(t.field("committed"), t.field("success"))
	if !events.isSequence() || !committed.isBool() {
		return atLine(t.line, fmt.Errorf(`%s is not {"events":[…],"committed":true or false}`, t))
	}
	p.ops = p.ops[:0]
	for i := range events.items {
		op, ok := p.event(&events.items[i])
		if !ok {
			const expected = `{"Read":{"variable":…,"version":…}} or the same with "Write"`
			return atLine(op.Line, fmt.Errorf("%s is not %s", &events.items[i], expected))
		}
		p.ops = append(p.ops, op)
	}
	addDBCop(p.out, p.ops, committed.is("true"))
	return nil
}

// event reads an event. The first dbcop wrote {"write":true,"variable":1,"value":2,"success":true}.
func (p *dbcopJSONParser) event(event *value) (op checker.Operation, ok bool) {
	body, write := event, event.field("write").is("true")
	if !event.field("write").isBool() {
		body, write = cmp.Or(event.field("Write"), event.field("Read")), event.field("Write") != nil
	}
	key, version := body.field("variable"), cmp.Or(body.field("version"), body.field("value"))
	if !key.isScalar() || version == nil || !version.isScalar() && (write || !version.isNil()) {
		return checker.Operation{Line: event.line}, false
	}
	op = p.operation(write, key.text, version.text, event.line)
	if body.field("success").is("false") {
		op.Outcome = checker.Failed
	}
	return op, !write || op.Version != ""
}

func writeDBCopJSON(w printer, h checker.History, nodes [][]int) {
	sessions := bySession(h, nodes)
	n := dbcopParameters(h, sessions)
	w.printf(`{"params":{"id":%d,"n_node":%d,"n_variable":%d,"n_transaction":%d,"n_event":%d},`,
		n[0], n[1], n[2], n[3], n[4])
	w.printf(`"info":"converted","start":%[1]q,"end":%[1]q,"data":[`, dbcopEpoch)
	for s, session := range sessions {
		w.put(unlessFirst(s, ",") + "\n[")
		for t, node := range session {
			w.put(unlessFirst(t, ",") + "\n" + `{"events":[`)
			for e, i := range node {
				op, verb := &h.Operations[i], "Read"
				if op.Kind == checker.Write {
					verb = "Write"
				}
				w.printf(`%s{%q:{"variable":%s,"version":%s}}`,
					unlessFirst(e, ","), verb, op.Key, cmp.Or(op.Version, "null"))
			}
			w.printf(`],"committed":%t}`, h.Operations[node[0]].Outcome == checker.Acknowledged)
		}
		w.put("\n]")
	}
	w.put("\n]}\n")
}
