package format

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// maxUnknownFields limits the number of unknown fields that get a warning.
const maxUnknownFields = 10

// jsonLinesParser reads the format JSONLines.
type jsonLinesParser struct {
	*valueScanner
	out           *parserOutput
	begun         bool
	last          map[int]int // by session: the number of its latest transaction
	unknownFields []string    // fields outside of the schema
	ops           []checker.Operation

	numbers, quotedNumbers bool // some version was like 4, and some like "4"
}

func newJSONLinesParser(in *inputBuffer, out *parserOutput) parser {
	return &jsonLinesParser{valueScanner: newValueScanner(in, true), out: out, last: make(map[int]int)}
}

func (p *jsonLinesParser) parseNext() error {
	c, err := p.peek()
	if err != nil {
		return err
	}
	if c != '{' {
		return p.syntaxError("an object, one in each line")
	}
	record, err := p.readRecord()
	if err != nil {
		return err
	}
	if record.field("sessions") != nil || record.field("exact") != nil {
		return withLineNumber(record.line, p.parseHeader(record))
	}
	p.begun = true
	return withLineNumber(record.line, p.parseRecord(record))
}

// parseHeader parses the header line {"sessions":[…],"exact":true}.
func (p *jsonLinesParser) parseHeader(record *parsedValue) error {
	sessions, exact := record.field("sessions"), record.field("exact")
	if sessions != nil && !sessions.isSequence() || exact != nil && !exact.isBool() ||
		cmp.Or(record.field("session"), record.field("op"), record.field("ops")) != nil {
		return fmt.Errorf(`%s is not a header such as {"sessions":["a","b"],"exact":false}`, record)
	}
	if p.begun && exact.isWord("true") != p.out.exact {
		return errors.New(`"exact" must come before the first operation`)
	}
	p.out.exact = exact.isWord("true")
	for i := 0; sessions.item(i) != nil; i++ {
		p.out.sessionNumber(sessions.item(i).canonicalText())
	}
	return nil
}

// parseRecord parses a line that holds one operation or one transaction.
func (p *jsonLinesParser) parseRecord(record *parsedValue) error {
	name, ops := record.field("session"), record.field("ops")
	if !name.isScalar() {
		return errors.New(`the field "session" is missing; it is a string or a number`)
	}
	if err := p.detectSeconds(record, ops); err != nil {
		return err
	}
	shared := checker.Operation{Session: p.out.sessionNumber(name.text), Outcome: checker.Acknowledged, Line: record.line}
	if outcome := record.field("outcome"); !outcome.isNil() && !outcome.isWord("ok") {
		if shared.Outcome = outcomeNamed(string(outcome.text)); shared.Outcome == 0 {
			return fmt.Errorf("invalid outcome %s: expected 'ok', 'unknown', 'failed' or 'unmet'", outcome)
		}
	}
	if ops == nil {
		if record.field("txn") != nil {
			return errors.New(`"txn" requires "ops": a transaction is one line, {"session":…,"ops":[…]}`)
		}
		if err := p.parseOperation(&shared, record, "session", "outcome"); err != nil {
			return err
		}
		p.out.ops, p.last[shared.Session] = append(p.out.ops, shared), 0
		return nil
	}
	if !ops.isSequence() || record.field("op") != nil {
		return errors.New(`a transaction has an array of operations in "ops", and no "op"`)
	}
	if err := cmp.Or(p.assignTransactionNumber(&shared, record.field("txn")),
		p.parseOptionalFields(&shared, record, "session", "outcome", "ops", "txn")); err != nil {
		return err
	}
	p.ops = p.ops[:0]
	for i := range ops.items {
		item := &ops.items[i]
		if item.field("outcome") != nil || item.field("session") != nil {
			return errors.New(`a transaction has one "session" and one "outcome", which belong next to "ops"`)
		}
		p.ops = append(p.ops, shared)
		if err := p.parseOperation(&p.ops[i], item); err != nil {
			return err
		}
	}
	p.out.ops = append(p.out.ops, p.ops...)
	return nil
}

// assignTransactionNumber sets op.Transaction to txn, the number given in the input line. If the line has none, it uses
// a number that differs from that of the session's previous transaction.
func (p *jsonLinesParser) assignTransactionNumber(op *checker.Operation, txn *parsedValue) error {
	if txn == nil {
		if p.out.transactions++; p.out.transactions == p.last[op.Session] {
			p.out.transactions++
		}
		op.Transaction = p.out.transactions
	} else if n, ok := txn.integer(); !ok || n == 0 || n < math.MinInt || n > math.MaxInt {
		return fmt.Errorf(`"txn" is %s; it must be a whole number other than 0`, txn)
	} else if op.Transaction = int(n); op.Transaction == p.last[op.Session] {
		return fmt.Errorf(`the session's previous transaction also has "txn" %d; a transaction is one line`, n)
	}
	p.last[op.Session] = op.Transaction
	return nil
}

// parseOperation fills in op from a JSON object. The argument read lists the JSON fields that the caller has already
// handled.
func (p *jsonLinesParser) parseOperation(op *checker.Operation, record *parsedValue, read ...string) error {
	verb, key := record.field("op"), record.field("key")
	if !verb.isScalar() || kindNamed(string(verb.text)) == 0 {
		return fmt.Errorf(`"op" is %s; it must be read, write, delete, swap, append or list`, verb)
	}
	if !key.isScalar() {
		return errors.New(`the field "key" is missing; it is a string or a number`)
	}
	op.Kind, op.Key = kindNamed(string(verb.text)), p.out.internKey(key.text)
	if err := p.parseVersions(op, record); err != nil {
		return err
	}
	var all [8]string
	read = append(append(all[:0], "op", "key", "version", "value", "expected", "list"), read...)
	return cmp.Or(p.parseOptionalFields(op, record, read...), validateOperationFields(op))
}

// parseVersions fills in the versions that an operation wrote and read.
func (p *jsonLinesParser) parseVersions(op *checker.Operation, record *parsedValue) error {
	version, content := record.field("version"), record.field("value")
	expected, list := record.field("expected"), record.field("list")
	if version == nil {
		version, content = content, nil
	}
	acknowledged := op.Outcome == checker.Acknowledged
	switch {
	case op.Kind == checker.Read && version == nil && acknowledged:
		return errors.New(`a read needs a "version" or a "value"; use null if it found nothing`)
	case (op.Kind == checker.Swap) != (expected != nil):
		return errors.New(`"expected" is required for a swap and not allowed otherwise; use null for an absent key`)
	case op.Kind != checker.ReadList && !list.isNil(),
		op.Kind == checker.ReadList && acknowledged && (list == nil || !list.isNil() && !list.isSequence()):
		return errors.New(`an array in "list" is required for the "op" list and not allowed otherwise`)
	}
	p.warnAboutMixedTypes(version)
	p.warnAboutMixedTypes(expected)
	for i := 0; list.item(i) != nil; i++ {
		p.warnAboutMixedTypes(list.item(i))
	}
	op.Version, op.Expected = p.out.versionFromValue(version), p.out.versionFromValue(expected)
	if !content.isNil() {
		op.Value = p.out.copyString(content.canonicalText())
	}
	op.List = listFromSequence(list)
	return nil
}

func (p *jsonLinesParser) warnAboutMixedTypes(version *parsedValue) {
	p.numbers = p.numbers || version.isScalar() && version.shape == atom && !version.isBool()
	if p.quotedNumbers = p.quotedNumbers || version.isQuotedInteger(); p.numbers && p.quotedNumbers {
		p.out.warn(`some versions are numbers and some are strings of digits; in this format, 4 and "4" are the same version`)
	}
}

// detectSeconds calls parserOutput.detectSeconds for the times of a record and of its operations.
func (p *jsonLinesParser) detectSeconds(record, ops *parsedValue) (err error) {
	for i := 0; record != nil; i, record = i+1, ops.item(i) {
		for _, v := range []*parsedValue{record.field("start"), record.field("end")} {
			if v.isScalar() && slices.Contains(v.text, '.') {
				err = cmp.Or(err, p.out.detectSeconds(string(v.text), func() {}))
			}
		}
	}
	return err
}

// parseOptionalFields fills in the optional fields, and warns about fields that are neither optional nor listed in the
// argument read.
func (p *jsonLinesParser) parseOptionalFields(op *checker.Operation, record *parsedValue, read ...string) (err error) {
	for i := 0; i < len(record.items) && err == nil; i += 2 {
		name, v := &record.items[i], &record.items[i+1]
		for j := 0; j < i && j < 64; j += 2 {
			if name.isScalar() && record.items[j].isWord(string(name.text)) {
				return fmt.Errorf("the field %s appears twice", name)
			}
		}
		if slices.ContainsFunc(read, name.isWord) || v.isNil() {
			continue
		}
		if name.isWord("stamp") && v.shape == atom { // as a number, 7.10 would be 7.1
			return errors.New(`"stamp" must be a string, such as "7.1"`)
		}
		if at := slices.IndexFunc(attributeNames, name.isWord); at >= 0 {
			err = p.out.setOutcomeOrAttribute(op, attributeNames[at]+"="+string(v.canonicalText()))
		} else if field := name.String(); len(p.unknownFields) < maxUnknownFields && !slices.Contains(p.unknownFields, field) {
			p.unknownFields = append(p.unknownFields, field)
			p.out.warn("the field " + strconv.Quote(strings.Trim(field, `"`)) + " is not recognized here and is ignored")
		}
	}
	return err
}

// versionFromValue converts a value to a version. Only nil means absent: an empty string becomes two quote characters.
func (o *parserOutput) versionFromValue(v *parsedValue) string {
	if v.isNil() {
		return ""
	}
	return cmp.Or(o.copyString(v.canonicalText()), `""`)
}

// listFromSequence returns the items of a sequence as a list.
func listFromSequence(v *parsedValue) checker.List {
	if !v.isSequence() {
		return checker.List{}
	}
	elements := make([]string, len(v.items))
	for i := range elements {
		elements[i] = cmp.Or(string(v.items[i].canonicalText()), `""`)
	}
	return checker.NewList(elements...)
}
