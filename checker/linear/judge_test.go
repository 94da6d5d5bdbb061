package linear

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/bounded"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// parse reads lines such as "A 1 2 write x 1": session, start and end in milliseconds, kind, key, and the value
// written or read. A swap has its expected value first. "-" is nothing. The kind may end in "?" for an unknown
// outcome, or in "!" for an unmet one. Attributes such as token=t may follow.
func parse(text string) checker.History {
	var h checker.History
	for i, line := range strings.Split(strings.TrimSpace(text), "\n") {
		f := strings.Fields(line)
		invoked, _ := strconv.ParseInt(f[1], 10, 64)
		returned, _ := strconv.ParseInt(f[2], 10, 64)
		op := checker.Operation{
			Session: int(f[0][0] - 'A'), Invoked: invoked * 1e6, Returned: returned * 1e6, Key: f[4], Line: i + 1,
			Outcome: checker.Acknowledged,
			Kind: map[string]checker.Kind{
				"read": checker.Read, "write": checker.Write, "delete": checker.Delete,
				"swap": checker.Swap, "append": checker.Append, "list": checker.ReadList,
			}[strings.TrimRight(f[3], "?!")],
		}
		if strings.HasSuffix(f[3], "?") {
			op.Outcome = checker.Indeterminate
		} else if strings.HasSuffix(f[3], "!") {
			op.Outcome = checker.Unmet
		}
		var words []string
		for _, word := range f[5:] {
			switch name, value, _ := strings.Cut(word, "="); name {
			case "token":
				op.Token = value
			case "after":
				op.After = value
			case "value":
				op.Value = value
			case "txn":
				op.Transaction, _ = strconv.Atoi(value)
			default:
				words = append(words, strings.Trim(word, "-"))
			}
		}
		if op.Kind == checker.ReadList {
			op.List = checker.NewList(words...)
		} else if len(words) > 0 {
			if op.Version = words[len(words)-1]; op.Kind == checker.Swap {
				op.Expected = words[0]
			}
		}
		h.Operations = append(h.Operations, op)
	}
	return h
}

func TestVerdicts(t *testing.T) {
	for _, c := range []struct {
		name, history string
		want          checker.Status
		says          string
	}{
		{"equal times overlap", "A 1 2 write x 1\nB 2 3 read x -", checker.Holds, ""},
		{"but not in a session", "A 1 2 write x 1\nA 2 3 read x -", checker.Violated, `only have held "1"`},
		{"nor along a token", "A 1 2 write x 1 token=t\nB 2 3 read x - after=t", checker.Violated, `with token "t"`},
		{"nor over another key", "A 1 2 write x 1\nA 2 2 write y 1\nA 2 3 read x -", checker.Violated, ""},
		{
			"each key has an order, but they do not fit together",
			"A 1 2 write x 1\nB 1 2 write y 1\nA 2 3 read y -\nB 2 3 read x -", checker.Violated, "A read y = nothing",
		},
		{
			"they fit if one write is late",
			"A 1 2 write x 1\nB 1 2 write y 1\nA 2 3 read y -\nB 2 3 read x 1", checker.Holds, "",
		},
		{"an unknown write is late", "A 1 2 write? x 1\nA 3 4 read x -\nA 5 6 read x 1", checker.Holds, ""},
		{"but not early", "B 1 2 read x 1\nA 3 4 write? x 1", checker.Violated, "outcome unknown"},
		{
			"nor twice", "A 1 2 write? x 1\nB 3 4 read x 1\nB 5 6 write x 2\nB 7 8 read x 1",
			checker.Violated, `only have held "2"`,
		},
		{
			"of two unknown writes only the second can be early",
			"A 1 2 read x 1\nA 2 3 write? x 1\nB 2 3 write? x 1", checker.Holds, "",
		},
		{
			"unknown swaps take effect against the order of their requests",
			"A 1 2 swap? x b c\nA 3 4 swap? x a b\nA 5 6 write? x a\nA 7 8 read x c\nA 9 10 write x c",
			checker.Holds, "",
		},
		{
			"a write without a version",
			"A 1 2 write? x value=v\nB 3 4 read x 7 value=v\nB 5 6 swap x 7 8", checker.Holds, "",
		},
		{"of another value", "A 1 2 write? x value=w\nB 3 4 read x 7 value=v", checker.Violated, "created that version"},
		{"of an unknown value", "A 1 2 write? x\nB 3 4 read x 7 value=v", checker.Undecided, "(line 2) was created by the"},
		{"a read without a value", "A 1 2 write? x value=v\nB 3 4 read x 7", checker.Undecided, "unknown outcome (line 1)"},
		{
			"a violation beside it", "A 1 2 write? x\nB 3 4 read x 7\nB 5 6 write x 8\nB 7 8 read x -",
			checker.Violated, "read x = nothing",
		},
		{"two versions of one write", "A 1 2 write? x\nB 3 4 read x 7\nB 5 6 read x 8", checker.Violated, "too few"},
		{
			"and of one value", "A 1 2 write? x value=v\nA 1 2 write? x value=w\nB 3 4 read x 7 value=v\n" +
				"B 5 6 read x 8 value=v", checker.Violated, "too few",
		},
		{"an echo", "B 2 3 read x - after=t token=t\nA 1 2 write x 1 token=t", checker.Violated, `with token "t"`},
		{"a swap is refused", "A 1 2 write x 1\nA 3 4 swap! x 1 2", checker.Violated, "failed to swap"},
		{"for a write that nobody read", "A 1 2 write x 1\nB 1 2 write? x 3\nA 3 4 swap! x 1 2", checker.Holds, ""},
		{"two swaps win", "A 1 4 swap x - 1\nB 2 5 swap x - 2", checker.Violated, `only have held "1"`},
		{"a list misses an append", "A 1 2 append x a\nA 3 4 append x b\nB 5 6 list x a", checker.Violated, "[a b]"},
		{
			"half a transaction",
			"A 1 9 write x 1 txn=1\nA 1 9 write y 1 txn=1\nB 2 3 read x 1 txn=1\nB 2 3 read y - txn=1",
			checker.Violated, "session B read y = nothing (line 4)",
		},
		{"no times", "A 0 0 write x 1", checker.Undecided, "line 1 has no times"},
		{"time runs backwards", "A 2 1 write x 1", checker.Undecided, "line 1 returned before it was sent"},
		{"a session overlaps", "A 1 3 write x 1\nA 2 4 read y -", checker.Undecided, "line 2 was sent before line 1"},
		{
			"a token comes too early", "A 3 4 write x 1 token=t\nB 1 2 read x - after=t",
			checker.Undecided, `line 2 was sent with the causal token "t" before line 1 received that token`,
		},
		{"no kind", "A 1 2 jump x 1", checker.Undecided, "malformed: line 1 has no valid kind"},
		{"no version", "A 1 2 write x", checker.Undecided, "malformed: line 1 is an acknowledged write without"},
		{"two outcomes", "A 1 2 write x 1 txn=1\nA 1 2 write? y 1 txn=1", checker.Undecided, "malformed: line 2"},
	} {
		v := Judge(parse(c.history), checker.Limits{})
		if v.Level != checker.Linearizable || v.Status != c.want || !strings.Contains(v.Reason+v.Story, c.says) {
			t.Errorf("%s: %v, want %v with %q:\n%s%s", c.name, v.Status, c.want, c.says, v.Reason, v.Story)
		}
	}
	if v := Judge(checker.History{}, checker.Limits{}); !v.OK() {
		t.Errorf("the empty history: %v", v.Status)
	}
}

func TestStory(t *testing.T) {
	tier.Slow(t)
	v := Judge(parse(`
		A 1 2 write x 1
		B 1 3 write y 1
		B 4 5 read x 1
		A 6 7 write x 2
		C 8 20 write x 3
		B 9 10 read x 1
		B 11 12 read x 4`), checker.Limits{})
	want := `no real-time order explains that session B read x = "1" (line 6):
A wrote x = "1" (line 1, from 0.001 s to 0.002 s)
A wrote x = "2" (line 4, from 0.006 s to 0.007 s)
B read x = "1" (line 6, from 0.009 s to 0.010 s)  <- this response
at that time x could only have held "3" or "2"`
	if v.Story != want || v.Read != 5 || !slices.Equal(v.Witness, []int{0, 3, 5}) {
		t.Errorf("read %d, witness %v:\n%s", v.Read, v.Witness, v.Story)
	}
}

func TestExplanationsEscapeText(t *testing.T) {
	nasty := "\x1b[2J\n\u202e\xff" + strings.Repeat("long", 1000)
	h := parse("A 1 2 write x 1\nA 2 3 list x\nA 3 4 read x")
	h.Sessions = []string{nasty}
	for i := range h.Operations {
		op := &h.Operations[i]
		op.Key, op.Node, op.Token, op.After, op.Version, op.Value = nasty, nasty, nasty, nasty, nasty, nasty+"!"
		op.List = checker.NewList(slices.Repeat([]string{nasty}, 1000)...)
	}
	story := Judge(h, checker.Limits{}).Story
	h.Operations[1].Invoked = 1
	for _, text := range []string{story, Judge(h, checker.Limits{}).Reason} {
		if text == "" || len(text) > 2500 || strings.Count(text, "\n") > 4 ||
			strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }) {
			t.Errorf("%q", text)
		}
	}
}

func TestExtremeTimes(t *testing.T) {
	h := parse("A 1 2 write x 1\nB 1 2 read x 1\nB 1 2 read x -")
	h.Operations[0].Invoked, h.Operations[0].Returned = math.MinInt64, math.MaxInt64
	h.Operations[1].Invoked, h.Operations[1].Returned = math.MinInt64, math.MinInt64
	h.Operations[2].Invoked, h.Operations[2].Returned = math.MaxInt64, math.MaxInt64
	if v := Judge(h, checker.Limits{}); v.Status != checker.Violated || v.Read != 2 {
		t.Errorf("%v, read %d: %s", v.Status, v.Read, v.Reason)
	}
}

func TestLimits(t *testing.T) {
	h := checker.History{Operations: hard("x", 5)}
	for says, limits := range map[string]checker.Limits{
		"key x takes more than 1000 steps; raise":               {Steps: 1000},
		"15 operations needs more than 100 bytes; raise":        {Bytes: 100},
		"key x needs more than 20000 bytes; raise":              {Bytes: 20_000},
		"the history has 15 operations, and the limit is 14; r": {Operations: 14},
	} {
		if v := Judge(h, limits); v.Status != checker.Undecided || !strings.Contains(v.Reason, says) {
			t.Errorf("%v: %s; want %q", v.Status, v.Reason, says)
		}
	}
	if v := Judge(h, checker.Limits{}); v.Status != checker.Violated {
		t.Errorf("without limits: %v", v.Status)
	}
}

func TestAHardKeyHidesNoViolation(t *testing.T) {
	h := checker.History{Operations: append(hard("x", 20), parse("Z 90 91 read y 1").Operations...)}
	if v := Judge(h, checker.Limits{Steps: 1e6}); v.Status != checker.Violated || v.Read != 60 {
		t.Errorf("%v, read %d: %s", v.Status, v.Read, v.Reason)
	}
}

func TestAHardKeyGetsWhatOthersLeave(t *testing.T) {
	h := checker.History{Operations: hard("x", 5)}
	for i := range int64(5000) {
		h.Operations = append(h.Operations, checker.Operation{
			Session: 99, Kind: checker.Read, Key: "y", Invoked: 2*i + 1, Returned: 2*i + 2,
			Outcome: checker.Acknowledged,
		})
	}
	if v := Judge(h, checker.Limits{Steps: 5e6}); v.Status != checker.Violated {
		t.Errorf("%v: %s", v.Status, v.Reason)
	}
}

// TestAnOldCause: the first violation rests on an old write, and a later one on recent writes.
func TestAnOldCause(t *testing.T) {
	text := "A 1 2 write x 1 txn=1\nA 1 2 write y 1 txn=1\nA 3 4 write x 1\nA 5 6 write x 2\n"
	for i := range 600 {
		text += fmt.Sprintf("A %d %d read y 1\n", 10+2*i, 11+2*i)
	}
	text += "A 2000 2001 read x 1\nA 2002 2003 write y 2\nA 2004 2005 read y 1"
	if v := Judge(parse(text), checker.Limits{}); v.Read != 604 || !slices.Equal(v.Witness, []int{2, 3, 604}) {
		t.Errorf("read %d, witness %v:\n%s", v.Read, v.Witness, v.Story)
	}
}

func TestPruneBoundaryStates(t *testing.T) {
	for _, c := range []struct {
		width             int
		generous, blurred bool
		want              string
	}{
		{2, false, false, "[[1 2] [2 3]]"},
		{1, false, true, "[[1 2]]"},
		{1, true, false, "[[2]]"},
	} {
		s := windowedSearch{budget: &bounded.Budget{Steps: 100}, width: c.width, optimistic: c.generous}
		var got [][]int32
		for _, st := range s.pruneBoundaryStates([]*windowBoundaryState{{used: []int32{1, 2, 4}}, {used: []int32{1, 2}}, {used: []int32{2, 3}}}) {
			got = append(got, st.used)
		}
		if fmt.Sprint(got) != c.want || s.lossy != c.blurred {
			t.Errorf("%+v: %v, blurred: %v", c, got, s.lossy)
		}
	}
}

// TestTightLimits: wherever a limit strikes, the verdict is right or undecided, and the same each time.
func TestTightLimits(t *testing.T) {
	tier.Slow(t)
	seen := map[checker.Status]int{}
	for seed := range histories(4000) {
		r := rand.New(rand.NewPCG(uint64(seed), 5))
		h := smallHistory(r)
		limits := pick(r, checker.Limits{Steps: 1 + r.Int64N(1500)}, checker.Limits{Bytes: 1 + r.Int64N(30_000)})
		v := checkHistory(h, limits, 2)
		seen[v.Status]++
		if v.Status != checker.Undecided && v.OK() != hasOrder(h) || !reflect.DeepEqual(v, checkHistory(h, limits, 2)) {
			t.Fatalf("seed %d: %v with %+v\n%s", seed, v.Status, limits, show(h))
		}
	}
	if min(seen[checker.Holds], seen[checker.Violated], seen[checker.Undecided]) < 300 {
		t.Errorf("a verdict is rare: %v", seen)
	}
}

type failures []string

func (*failures) Helper() {}

func (f *failures) Errorf(format string, arguments ...any) {
	*f = append(*f, fmt.Sprintf(format, arguments...))
}

func TestCheck(t *testing.T) {
	for says, h := range map[string]checker.History{
		"":                          parse("A 1 2 write x 1\nB 3 4 read x 1"),
		"B read x = nothing":        parse("A 1 2 write x 1\nB 3 4 read x -"),
		"no times":                  parse("A 0 0 write x 1"),
		"no acknowledged operation": parse("A 1 2 write? x 1"),
	} {
		var got failures
		passed := Check(&got, h)
		if passed != (says == "") || passed != (got == nil) || !strings.Contains(strings.Join(got, ""), says) {
			t.Errorf("passed: %v, with %q; want %q", passed, got, says)
		}
	}
}
