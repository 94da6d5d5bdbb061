package format

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/checker"
)

// textParser reads a history in the Text format, which has one operation per line.
type textParser struct {
	in    *inputBuffer
	out   *parserOutput
	row   []string
	open  map[int]*openTransaction // by session
	spare []checker.Operation      // memory for the next transaction

	// The maps appended and bracketed hold, for each key, the number of the last line that appended to the key, and of
	// the last line that read a value in brackets from it. A key in both indicates a list that was read with "read"
	// instead of "list".
	appended, bracketed map[string]int
}

// openTransaction is a transaction that has not ended.
type openTransaction struct {
	line int
	ops  []checker.Operation
}

func newTextParser(in *inputBuffer, out *parserOutput) parser {
	return &textParser{
		in: in, out: out, open: make(map[int]*openTransaction), appended: make(map[string]int), bracketed: make(map[string]int),
	}
}

func (p *textParser) parseNext() error {
	raw, err := p.in.nextLine()
	if err != nil {
		return p.checkOpenTransactions(err)
	}
	line := strings.TrimSpace(string(raw))
	if isTextComment(line) {
		return nil
	}
	if p.in.unterminated && p.out.allowTruncated {
		return withLineNumber(p.in.line, errUnterminated)
	}
	if err := p.parseLine(line); err != nil {
		return withLineNumber(p.in.line, err)
	}
	if last := p.row[len(p.row)-1]; p.in.unterminated && outcomeNamed(last) == 0 {
		p.out.warnMissingFinalNewline(p.in.line)
	}
	return nil
}

// isTextComment reports whether a trimmed line is empty or a comment.
func isTextComment(line string) bool { return strings.Trim(line, ",; \t") == "" || line[0] == '#' }

// checkOpenTransactions returns a truncation error if err is io.EOF and a transaction is still open. Otherwise it
// returns err.
func (p *textParser) checkOpenTransactions(err error) error {
	if !errors.Is(err, io.EOF) || len(p.open) == 0 {
		return err
	}
	first := p.in.line
	for _, t := range p.open {
		first = min(first, t.line)
	}
	return withLineNumber(first, truncationError("the transaction that begins here: commit or abort must follow"))
}

// parseLine parses one line that is neither empty nor a comment.
func (p *textParser) parseLine(line string) (err error) {
	if !utf8.ValidString(line) {
		return errors.New("invalid UTF-8; save the file as UTF-8")
	}
	if strings.ContainsFunc(line, func(r rune) bool { return r != '\t' && unicode.IsControl(r) }) {
		return fmt.Errorf("%.100q has a control character; remove it", line)
	}
	if p.row, err = splitWords(p.row, line); err != nil {
		return err
	}
	if !secondWordIsOperation(p.row) {
		return fmt.Errorf("the second word of %.100q is not read, write or delete; "+
			"if this is a header or a comment, start the line with #", line)
	}
	session := p.out.sessionNumber([]byte(p.row[0]))
	if kindNamed(p.row[1]) == 0 {
		return p.parseTransactionBoundary(session, line)
	}
	op := checker.Operation{Session: session, Kind: kindNamed(p.row[1]), Outcome: checker.Acknowledged, Line: p.in.line}
	if err := p.parseOperation(&op, p.row, line); err != nil {
		return err
	}
	op.Key = p.out.internKey([]byte(op.Key))
	if err := p.rejectPlainReadOfList(&op); err != nil {
		return err
	}
	t := p.open[session]
	switch {
	case t == nil:
		p.out.ops = append(p.out.ops, op)
	case op.Outcome != checker.Acknowledged:
		return fmt.Errorf("an operation inside a transaction cannot have its own outcome; "+
			"end the transaction that begins in line %d with 'abort' or 'commit unknown' instead", t.line)
	default:
		t.ops = append(t.ops, op)
	}
	return nil
}

// rejectPlainReadOfList returns an error for "read x [1]" where "list x [1]" was meant, which would otherwise be
// reported as a read of a value that was never written.
func (p *textParser) rejectPlainReadOfList(op *checker.Operation) error {
	switch {
	case op.Kind == checker.Append:
		p.appended[op.Key] = op.Line
	case op.Kind == checker.Read && strings.HasPrefix(op.Version, "[") && strings.HasSuffix(op.Version, "]"):
		p.bracketed[op.Key] = op.Line
	default:
		return nil
	}
	if p.appended[op.Key] == 0 || p.bracketed[op.Key] == 0 {
		return nil
	}
	const advice = "line %d appends to %.100q, so it is a list; use the operation 'list' instead of 'read'"
	return withLineNumber(p.bracketed[op.Key], fmt.Errorf(advice, p.appended[op.Key], op.Key))
}

// parseTransactionBoundary parses a begin, commit or abort line.
func (p *textParser) parseTransactionBoundary(session int, line string) error {
	verb, outcome, t := strings.ToLower(p.row[1]), checker.Acknowledged, p.open[session]
	switch {
	case verb == "commit" && len(p.row) == 3 && outcomeNamed(p.row[2]) != 0:
		outcome = outcomeNamed(p.row[2])
	case len(p.row) > 2:
		return fmt.Errorf("invalid line %.100q: expected a session name followed only by "+
			"'begin', 'commit', 'commit unknown' or 'abort'", line)
	case verb == "abort":
		outcome = checker.Failed
	}
	switch {
	case verb == "begin" && t != nil:
		return fmt.Errorf("session %.100q begins a transaction while its transaction from line %d is still open; "+
			"commit or abort that one first",
			p.row[0], t.line)
	case verb == "begin":
		p.open[session], p.spare = &openTransaction{line: p.in.line, ops: p.spare}, nil
	case t == nil:
		return fmt.Errorf("session %.100q has no open transaction to %s; start one with 'begin'", p.row[0], verb)
	default:
		p.out.addTransaction(t.ops, session, outcome)
		delete(p.open, session)
		p.spare = t.ops[:0]
	}
	return nil
}

// detectSeconds calls parserOutput.detectSeconds for the times among the attributes of a line.
func (p *textParser) detectSeconds(attributes []string) (err error) {
	for _, word := range attributes {
		if name, text, _ := strings.Cut(word, "="); strings.EqualFold(name, "start") || strings.EqualFold(name, "end") {
			err = cmp.Or(err, p.out.detectSeconds(text, func() {
				for _, t := range p.open {
					convertFromSeconds(t.ops)
				}
			}))
		}
	}
	return err
}

// parseOperation fills in an operation from the words of its line.
func (p *textParser) parseOperation(op *checker.Operation, row []string, line string) error {
	needed := 4
	switch {
	case op.Kind == checker.Swap:
		needed = 5
	case op.Kind == checker.Delete && (len(row) == 3 || len(row) > 3 && isOutcomeOrAttribute(row[3])):
		needed = 3
	}
	switch {
	case len(row) < needed && op.Kind == checker.Swap:
		return fmt.Errorf("incomplete swap %.100q: the syntax is 'SESSION swap KEY EXPECTED VERSION', "+
			"with '-' as EXPECTED for an absent key", line)
	case len(row) < needed && op.Kind == checker.ReadList:
		return fmt.Errorf("the list read %.100q is missing the key or the list; write [] for an empty list", line)
	case len(row) < needed:
		return fmt.Errorf("the operation %.100q is missing the key or the version; "+
			"use '-' as the version if a read found nothing", line)
	}
	if err := p.detectSeconds(row[needed:]); err != nil {
		return err
	}
	for _, detail := range row[needed:] {
		switch {
		case isOutcomeOrAttribute(detail):
			if err := p.out.setOutcomeOrAttribute(op, detail); err != nil {
				return err
			}
		case op.Kind == checker.Read && strings.HasPrefix(row[3], "["):
			return fmt.Errorf("the read %.100q appears to return a list; use the operation 'list' instead of 'read'",
				line)
		case strings.Contains(detail, "="):
			return fmt.Errorf("unknown attribute %.100q; the valid attributes are %s=",
				detail, strings.Join(attributeNames, "=, "))
		case len(row) > needed+1:
			return fmt.Errorf("the line %.100q has too many words (%d); "+
				"the syntax is 'SESSION KIND KEY VERSION', with quotes around words that contain spaces",
				line, len(row))
		default:
			return fmt.Errorf("unexpected word %.100q after the version; quote words that contain spaces", detail)
		}
	}
	op.Key = row[2]
	if needed > 3 && strings.EqualFold(row[needed-1], "unknown") {
		return fmt.Errorf("the operation %.100q has the outcome \"unknown\" where its version should be; "+
			"put the outcome after the version", line)
	}
	if err := setVersions(op, row[3:needed]); err != nil {
		return err
	}
	return validateOperationFields(op)
}

// setVersions sets the version, expected version or list of op from the words that follow the key.
func setVersions(op *checker.Operation, versions []string) error {
	if op.Kind == checker.ReadList {
		elements, rest, err := cutList(versions[0])
		if op.List = checker.NewList(elements...); err == nil && rest != "" {
			err = fmt.Errorf("unexpected text %.100q after the closing bracket of the list", rest)
		}
		return err
	}
	for _, version := range versions {
		if version == "" {
			return errors.New("the version is an empty string; use '-' as the version if a read found nothing")
		}
		if version == "-" {
			version = ""
		}
		op.Expected, op.Version = op.Version, version
	}
	return nil
}

// validateOperationFields rejects an operation whose fields are inconsistent.
func validateOperationFields(op *checker.Operation) error {
	switch {
	case op.Version == "" && op.Kind == checker.Append:
		return errors.New("the append operation has no element to append")
	case op.Version == "" && op.Outcome == checker.Acknowledged &&
		(op.Kind == checker.Write || op.Kind == checker.Swap):
		return fmt.Errorf("the %v operation has no version; "+
			"give it an identifier that is unique among the writes of its key", op.Kind)
	case op.Outcome == checker.Unmet && op.Kind != checker.Swap:
		return fmt.Errorf("the outcome 'unmet' is valid only for a swap (compare-and-set); "+
			"use 'failed' for a %v that did not take effect", op.Kind)
	case op.Returned != 0 && op.Returned < op.Invoked:
		return errors.New("the operation's end time is earlier than its start time")
	}
	return nil
}

// attributeNames lists the NAME=TEXT attributes that may follow the version.
var attributeNames = []string{"value", "token", "after", "start", "end", "stamp", "node", "note"}

// isOutcomeOrAttribute reports whether a word is an outcome or NAME=TEXT.
func isOutcomeOrAttribute(word string) bool {
	if name, _, found := strings.Cut(word, "="); found {
		for _, known := range attributeNames {
			if strings.EqualFold(name, known) {
				return true
			}
		}
	}
	return outcomeNamed(word) != 0
}

func (o *parserOutput) setOutcomeOrAttribute(op *checker.Operation, word string) (err error) {
	name, text, _ := strings.Cut(word, "=")
	switch strings.ToLower(name) {
	case "value":
		op.Value = text
	case "token":
		op.Token = text
	case "after":
		op.After = text
	case "node":
		op.Node = text
	case "note":
		op.Note = text
	case "start":
		op.Invoked, err = o.parseTime(text)
	case "end":
		op.Returned, err = o.parseTime(text)
	case "stamp":
		op.Stamp, err = parseStamp(text)
	default:
		if op.Outcome != checker.Acknowledged {
			return fmt.Errorf("unexpected outcome %.100q: the line already gives an outcome; give only one", word)
		}
		op.Outcome = outcomeNamed(word)
	}
	return err
}

// parseStamp parses a last-writer-wins timestamp, which is written as CLOCK or as CLOCK.TIE with a tie-breaker.
func parseStamp(text string) (checker.Stamp, error) {
	first, second, found := strings.Cut(text, ".")
	if !found {
		second = "0"
	}
	clock, err := strconv.ParseUint(first, 10, 64)
	tie, tieErr := strconv.ParseUint(second, 10, 64)
	if err != nil || tieErr != nil {
		return checker.Stamp{}, fmt.Errorf("invalid version timestamp %.100q: expected an integer clock value, "+
			"optionally followed by a dot and an integer tie-breaker", text)
	}
	return checker.Stamp{Clock: clock, Tie: tie}, nil
}
