package format

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

// numbers builds operations for the formats in which every key is initially 0. A read of 0 found nothing, unless the
// history writes 0 to its key.
type numbers struct {
	out   *output
	small []string // keys, by their numbers

	readZero, wroteZero map[string]bool // by key; the first only while the history is not read whole
}

func newNumbers(out *output) numbers {
	return numbers{out: out, readZero: make(map[string]bool), wroteZero: make(map[string]bool)}
}

// key is output.key, but quicker for small numbers.
func (n *numbers) key(name []byte) string {
	if len(name) > 6 || len(name) == 0 || name[0] == '0' && len(name) > 1 {
		return n.out.key(name)
	}
	number := 0
	for _, c := range name {
		if c < '0' || c > '9' {
			return n.out.key(name)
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

// operation returns a read or a write for a history that is read whole.
func (n *numbers) operation(write bool, key, value []byte, line int) checker.Operation {
	op := checker.Operation{Kind: checker.Read, Key: n.key(key), Version: n.out.text(value), Line: line}
	if write {
		op.Kind = checker.Write
	}
	return op
}

// settle interprets an operation with version 0 immediately, for incremental reading.
func (n *numbers) settle(op *checker.Operation) error {
	switch {
	case op.Outcome == checker.Failed:
	case op.Kind == checker.Write && n.readZero[op.Key]:
		return errors.New("0 is written after a read of 0 was treated as the initial state; " +
			"this history must be read whole, not streamed")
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

// finish interprets the reads of 0 once the whole history is known.
func (n *numbers) finish(ops []checker.Operation) {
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

// nextSession adds a session for a format that knows them only by their order, from 1.
func (n *numbers) nextSession() int {
	return n.out.session(strconv.AppendInt(nil, int64(len(n.out.sessions)+1), 10))
}

// cutNumber returns the whole number that a text begins with, without zeros before it, and the
// rest. It skips spaces around the number. Without one it returns nil.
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

// isComment reports whether a line without space before it is empty or a comment.
func isComment(line []byte) bool {
	return len(line) == 0 || line[0] == '#' || bytes.HasPrefix(line, []byte("//"))
}

// orZero returns a version as these formats write it.
func orZero(version string) string {
	if version == "" {
		return "0"
	}
	return version
}
