package format

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

// numericHistoryBuilder builds operations for the file formats in which keys and values are numbers and every key is
// initially 0. A read of 0 is treated as a read of an absent key, unless the history writes 0 to that key.
type numericHistoryBuilder struct {
	out   *parserOutput
	small []string // keys, by their numbers

	readZero, wroteZero map[string]bool // by key; readZero is used only for incremental reading
}

func newNumericHistoryBuilder(out *parserOutput) numericHistoryBuilder {
	return numericHistoryBuilder{out: out, readZero: make(map[string]bool), wroteZero: make(map[string]bool)}
}

// internKey is like parserOutput.internKey, but faster for keys that are small numbers.
func (n *numericHistoryBuilder) internKey(name []byte) string {
	if len(name) > 6 || len(name) == 0 || name[0] == '0' && len(name) > 1 {
		return n.out.internKey(name)
	}
	number := 0
	for _, c := range name {
		if c < '0' || c > '9' {
			return n.out.internKey(name)
		}
		number = 10*number + int(c-'0')
	}
	if number >= len(n.small) {
		n.small = append(n.small, make([]string, number+1-len(n.small))...)
	}
	if n.small[number] == "" {
		n.small[number] = string(name)
	}
	return n.small[number]
}

// newOperation returns a read or a write. It leaves version 0 as it is, for finish to interpret once the whole history
// has been read.
func (n *numericHistoryBuilder) newOperation(write bool, key, value []byte, line int) checker.Operation {
	op := checker.Operation{Kind: checker.Read, Key: n.internKey(key), Version: n.out.copyString(value), Line: line}
	if write {
		op.Kind = checker.Write
	}
	return op
}

// resolveZeroVersion decides whether version 0 in op is a written value or the initial state, using only the operations
// so far. It is used when the history is streamed.
func (n *numericHistoryBuilder) resolveZeroVersion(op *checker.Operation) error {
	switch {
	case op.Outcome == checker.Failed:
	case op.Kind == checker.Write && n.readZero[op.Key]:
		return errors.New("the value 0 is written to a key, but an earlier read of 0 from that key " +
			"was already treated as a read of the initial state; " +
			"load the whole history instead of streaming it")
	case op.Kind == checker.Write:
		n.wroteZero[op.Key] = true
	default:
		n.readZero[op.Key] = !n.wroteZero[op.Key]
	}
	if op.Kind == checker.Read && !n.wroteZero[op.Key] {
		op.Version = ""
	}
	return nil
}

// finish decides for each read of 0 whether it returned a written value or the initial state. It runs after the whole
// history has been read.
func (n *numericHistoryBuilder) finish(ops []checker.Operation) {
	var reads []int
	for i := range ops {
		switch op := &ops[i]; {
		case op.Version != "0":
		case op.Kind == checker.Read:
			reads = append(reads, i)
		case op.Outcome != checker.Failed:
			n.wroteZero[op.Key] = true
		}
	}
	for _, i := range reads {
		if !n.wroteZero[ops[i].Key] {
			ops[i].Version = ""
		}
	}
}

// nextSession starts a new session, for formats that identify sessions only by their order. They are named 1, 2, and so
// on.
func (n *numericHistoryBuilder) nextSession() int {
	return n.out.sessionNumber(strconv.AppendInt(nil, int64(len(n.out.sessions)+1), 10))
}

// cutNumber returns the integer at the start of text, without leading zeros, and the rest of text. It skips spaces
// around the number. number is nil if text does not start with one.
func cutNumber(text []byte) (number, rest []byte) {
	text = skipSpace(text)
	start := 0
	if len(text) > 0 && text[0] == '-' {
		start = 1
	}
	end := start
	for end < len(text) && text[end]-'0' <= 9 {
		end++
	}
	if end == start {
		return nil, text
	}
	number = text[:end]
	for len(number) > 1 && number[0] == '0' {
		number = number[1:]
	}
	return number, skipSpace(text[end:])
}

func skipSpace(text []byte) []byte {
	for len(text) > 0 && (text[0] == ' ' || text[0] == '\t') {
		text = text[1:]
	}
	return text
}

func isDigits[T string | []byte](text T) bool {
	for i := range len(text) {
		if text[i]-'0' > 9 {
			return false
		}
	}
	return len(text) > 0
}

// isComment reports whether line, which must have no leading space, is empty or a comment.
func isComment(line []byte) bool {
	return len(line) == 0 || line[0] == '#' || bytes.HasPrefix(line, []byte("//"))
}

// versionOrZero returns version, or "0" if it is empty. The numeric formats write the initial state as 0.
func versionOrZero(version string) string {
	if version == "" {
		return "0"
	}
	return version
}
