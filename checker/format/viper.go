package format

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/checker"
)

// viperParser reads the log of a session: a line {"value": [["w", key, value, true], …]} for each committed
// transaction. The flag of a write indicates success. The flag of a read is ignored, because the programs that write
// these logs use it in opposite ways.
type viperParser struct {
	*valueScanner
	out     *parserOutput
	session int
	ops     []checker.Operation
}

func (p *viperParser) parseNext() error {
	if _, err := p.peek(); err != nil {
		return err
	}
	t, err := p.readRecord()
	if err != nil {
		return err
	}
	events := t.field("value")
	if !events.isSequence() {
		return withLineNumber(t.line, fmt.Errorf(`%s is not {"value":[…]}`, t))
	}
	p.ops = p.ops[:0]
	for i := range events.items {
		event := &events.items[i]
		verb, key, version := event.item(0), event.item(1), event.item(2)
		if !verb.isWord("r") && !verb.isWord("w") || !key.isScalar() || !version.isScalar() || len(version.text) == 0 {
			return withLineNumber(t.line, fmt.Errorf(`%s is not ["r",KEY,VALUE,FLAG] or the same with "w"`, event))
		}
		op := checker.Operation{Kind: checker.Read, Key: p.out.internKey(key.text),
			Version: p.out.copyString(version.text)}
		if op.Line = t.line; verb.isWord("w") {
			if op.Kind = checker.Write; event.item(3).isWord("false") {
				op.Outcome = checker.Failed
			}
		}
		p.ops = append(p.ops, op)
	}
	addDBCopTransaction(p.out, p.ops, true)
	return nil
}

// inferViperInitialValues infers the initial values, which the logs omit. A key's initial value is the first one that
// is read but never written.
func inferViperInitialValues(out *parserOutput, ops []checker.Operation) {
	written := make(map[[2]string]bool)
	for i := range ops {
		if ops[i].Kind == checker.Write {
			written[[2]string{ops[i].Key, ops[i].Version}] = true
		}
	}
	initial := make(map[string]string)
	for i := range ops {
		op := &ops[i]
		if written[[2]string{op.Key, op.Version}] {
			continue
		}
		if initial[op.Key] == "" {
			initial[op.Key] = op.Version
			out.addCountedWarning("value", "never written, treated as initial: one per key")
		}
		if op.Version == initial[op.Key] {
			op.Version = ""
		}
	}
}
