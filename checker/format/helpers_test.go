package format

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/klauspost/compress/zstd"

	"github.com/sequitur-kv/sequitur/checker"
)

// brief writes a history without the code under test: "a: write x 1; b: {read x 1, read y -} failed".
func brief(h checker.History) string {
	var nodes []string
	for _, node := range h.Transactions() {
		var ops []string
		for _, i := range node {
			ops = append(ops, briefOperation(h.Operations[i]))
		}
		first, text := h.Operations[node[0]], strings.Join(ops, ", ")
		if first.Transaction != 0 {
			text = "{" + text + "}"
		}
		if first.Outcome != checker.Acknowledged {
			text += " " + first.Outcome.String()
		}
		nodes = append(nodes, h.SessionName(first.Session)+": "+text)
	}
	return strings.Join(nodes, "; ")
}

func briefOperation(op checker.Operation) string {
	text := op.Kind.String() + " " + op.Key + " "
	if op.Kind == checker.Swap {
		text += op.Expected + ">"
	}
	switch {
	case op.Kind == checker.ReadList:
		var elements []string
		for element := range op.List.All() {
			elements = append(elements, element)
		}
		text += "[" + strings.Join(elements, "|") + "]"
	case op.Version == "":
		text += "-"
	default:
		text += op.Version
	}
	for _, detail := range [][2]string{
		{"=", op.Value}, {"+", op.Token}, {"^", op.After}, {"/", op.Node}, {"#", op.Note},
	} {
		if detail[1] != "" {
			text += " " + detail[0] + detail[1]
		}
	}
	if op.Invoked != 0 || op.Returned != 0 {
		text += fmt.Sprintf(" @%d-%d", op.Invoked, op.Returned)
	}
	if !op.Stamp.IsZero() {
		text += fmt.Sprint(" ", op.Stamp)
	}
	return text
}

// readAll reads a history whole, with Auto.
func readAll(content string, allowTruncated bool) (checker.History, *Reader, error) {
	r, err := NewReader(strings.NewReader(content), Auto)
	if err != nil {
		return checker.History{}, nil, err
	}
	if allowTruncated {
		r.AllowTruncated()
	}
	h, err := r.ReadAll()
	return h, r, err
}

// readEach reads a history as it arrives, with Auto.
func readEach(source io.Reader) (h checker.History, err error) {
	r, err := NewReader(source, Auto)
	for err == nil {
		var op checker.Operation
		if op, err = r.Next(); err == nil {
			h.Operations, h.Sessions = append(h.Operations, op), r.Sessions()
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return h, err
}

func gzipped(content string) string {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.HuffmanOnly)
	_, _ = io.WriteString(w, content)
	_ = w.Close()
	return b.String()
}

var zstdEncoder, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))

func zstded(content string) string { return string(zstdEncoder.EncodeAll([]byte(content), nil)) }

func inUTF16(text string, bigEndian bool) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		if bigEndian {
			unit = unit<<8 | unit>>8
		}
		b = append(b, byte(unit), byte(unit>>8))
	}
	return string(b)
}

// written are the formats that Write writes.
var written = []Format{Text, JSONLines, EDN, JepsenJSON, JepsenLog, Plume, AWDIT, DBCop, DBCopJSON, DBCopText}

// awkward are names that each format has trouble with somewhere.
var awkward = []string{
	"0", "007", "-1", "-0", "18446744073709551615", "3200183278", "-", "unknown", "failed", "nil", "null", "nemesis",
	"a b", "a,read,b", "x;list", `"`, `""`, `\`, "#x", "]", "[1", "{", ":k", "token=1", "é\u00a0",
	"\xff\xed\xb2\x80", "😀",
	"\x1b[2J\n", "\ufeff", "\ufffd", "\t", "// x", "1N", "r", "jepsen.util",
}

// randomHistory returns a history with the kinds of operations that a format has. The names are
// plain in half of the histories.
func randomHistory(random *rand.Rand, f Format) checker.History {
	can, odd, timed := capabilitiesOf(f), random.IntN(2) == 0, random.IntN(3)
	name := func(n int) string {
		if odd && random.IntN(4) == 0 {
			return awkward[random.IntN(len(awkward))]
		}
		return strconv.Itoa(1 + random.IntN(n))
	}
	sometimes := func(n int) string { return []string{"", name(n)}[random.IntN(2)] }
	h := checker.History{Exact: random.IntN(8) == 0}
	for range random.IntN(2) * 3 {
		h.Sessions = append(h.Sessions, name(1000))
	}
	kinds, outcomes := 2, []checker.Outcome{checker.Acknowledged, checker.Acknowledged, checker.Failed}
	if can.kinds {
		kinds, outcomes = []int{4, 6}[random.IntN(2)], append(outcomes, checker.Indeterminate)
	}
	longest, now := 1+random.IntN(3), int64(0)
	for n := range 1 + random.IntN(12) {
		shared := checker.Operation{Session: random.IntN(3), Outcome: outcomes[random.IntN(len(outcomes))*min(n, 1)]}
		size := 1 + random.IntN(longest)
		if size > 1 || can.details && random.IntN(4) == 0 {
			shared.Transaction = 10 + n
		}
		for range size {
			op := shared
			op.Kind, op.Key, op.Version = checker.Kind(1+random.IntN(kinds)), name(3), name(6)
			if op.Kind >= checker.Append {
				op.Key = "9" + op.Key
			}
			switch {
			case op.Kind == checker.Swap && size > 1 && !can.details:
				op.Kind = checker.Write
			case op.Kind == checker.Swap:
				if op.Expected = sometimes(6); size == 1 && random.IntN(3) == 0 {
					op.Outcome = checker.Unmet
				}
			case op.Kind == checker.Read, op.Kind == checker.Delete && can.details:
				op.Version = sometimes(6)
			case op.Kind == checker.Delete:
				op.Version = ""
			case op.Kind == checker.ReadList:
				op.Version, op.List = "", checker.NewList([]string{name(6), name(6), name(6)}[:random.IntN(4)]...)
			}
			if timed == 2 || timed == 1 && random.IntN(2) == 0 {
				now += random.Int64N(3)
				op.Invoked, op.Returned = now, now+random.Int64N(4)
			}
			if odd && random.IntN(4) == 0 {
				op.Value, op.Node, op.Note = sometimes(6), sometimes(3), sometimes(3)
				op.Stamp = checker.Stamp{Clock: random.Uint64(), Tie: random.Uint64N(2)}
			}
			if can.details && random.IntN(4) == 0 {
				op.Token, op.After = sometimes(4), sometimes(4)
			}
			h.Operations = append(h.Operations, op)
		}
	}
	return h
}
