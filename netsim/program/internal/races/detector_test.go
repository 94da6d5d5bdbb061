package races

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// script runs events written as "a writes x, a starts b, b reads x". Single letters are goroutines; a exists from the
// start. The operands name 8-byte words of memory, and x+4 is an offset into x. An access has one byte unless a
// length follows, as in "x:8".
type script struct {
	detector Detector
	events   []byte
	steps    uint64
}

var verbs = map[string]int{
	"reads": Read, "writes": Write, "loads": Load, "stores": Store, "swaps": Swap, "acquires": Acquire, "releases": Release,
	"merges": Merge, "exchanges": Exchange, "ends": End, "meets": All, "gets": Forget, "maps": Ignore, "calls": Enter, "returns": Leave,
}

func (s *script) play(text string) {
	if s.events == nil {
		s.events = AppendEvent(s.events, Start, 'a', 0, 0)
	}
	for step := range strings.SplitSeq(text, ", ") {
		words := append(strings.Fields(step), "")
		s.steps++
		s.events = AppendEvent(s.events, Run, uint32(words[0][0]), 0, uint64(words[0][0]))
		if words[1] == "starts" {
			s.events = AppendEvent(s.events, Start, uint32(words[2][0]), 0, s.steps)
			continue
		}
		name, length, at, part := words[2], uint32(1), uint32(0), uint32(0)
		if before, after, found := strings.Cut(name, ":"); found {
			name = before
			_, _ = fmt.Sscan(after, &length)
		}
		if before, after, found := strings.Cut(name, "+"); found {
			name = before
			_, _ = fmt.Sscan(after, &part)
		}
		for _, c := range name {
			at = at*32 + uint32(c-'a'+1)*8
		}
		s.events = AppendEvent(s.events, verbs[words[1]], at+part, length, s.steps)
	}
	s.detector.ProcessEvents(s.events)
	s.events = s.events[:0]
}

// races returns the step numbers of each race, the later access first.
func (s *script) races() (all []string) {
	for r, found := s.detector.NextRace(); found; r, found = s.detector.NextRace() {
		all = append(all, fmt.Sprint(r.Now.Stack[0], r.Before.Stack[0]))
	}
	return all
}

func TestRaces(t *testing.T) {
	for text, expected := range map[string]string{
		"a starts b, a writes x, b writes x":                                          "3 2",
		"a starts b, a writes x, b reads x":                                           "3 2",
		"a starts b, a reads x, b writes x":                                           "3 2",
		"a starts b, a reads x, b reads x":                                            "",
		"a writes x, a starts b, b writes x":                                          "",
		"a starts b, b writes x, b ends, a writes x":                                  "4 2",
		"a starts b, a writes x, a releases m, b acquires m, b writes x":              "",
		"a starts b, a releases m, a writes x, b acquires m, b writes x":              "5 3",
		"a starts b, a writes x, a releases m, b releases m, b acquires m, b reads x": "6 2",
		"a starts b, a writes x, a merges m, b merges m, b acquires m, b reads x":     "",
		"a starts b, a writes x, a exchanges m, b exchanges m, b reads x":             "",
		// a later acquire does not see the older release
		"a starts b, a starts c, a writes x, a releases m, b exchanges m, c acquires m, c reads x": "7 3",
		// parts of a word
		"a starts b, a writes x, b writes x+1":                   "",
		"a starts b, a writes x:8, b writes x+7":                 "3 2",
		"a starts b, a writes x+4:8, b writes x+3, b reads x+11": "4 2",
		"a starts b, a writes x, a writes x+1, b reads x:2":      "4 2",
		// atomic accesses
		"a starts b, a stores x, b stores x, a loads x, b swaps x": "",
		"a starts b, a stores x, b reads x":                        "3 2",
		"a starts b, a writes x, b loads x":                        "3 2",
		"a starts b, a reads x, b loads x, a stores x":             "",
		"a starts b, a writes y, a stores x, b loads x, b reads y": "",
		"a starts b, a writes y, a swaps x, b swaps x, b reads y":  "",
		"a starts b, a loads x, a writes y, b loads x, b reads y":  "5 3",
		// reallocated memory, and mapped files
		"a starts b, a writes x, b gets x:8, b writes x":                            "",
		"a starts b, a releases m, b gets m:8, a writes x, b acquires m, b reads x": "6 4",
		"a starts b, a maps x:8, a writes x, b writes x":                            "",
		// acquiring all clocks
		"a starts b, b writes x, a meets, a writes x":             "",
		"a starts b, b writes x, a meets, b writes x, a writes x": "5 4",
		// a goroutine that starts after another has ended
		"a starts b, b writes x, b ends, a starts c, c writes x":                             "5 2",
		"a starts b, b writes x, b releases m, b ends, a acquires m, a starts c, c writes x": "",
		// only one report per word
		"a starts b, a writes x, b writes x, a reads x": "3 2",
	} {
		var s script
		s.play(text)
		if found := strings.Join(s.races(), ", "); found != expected {
			t.Errorf("%s: found %q, not %q", text, found, expected)
		}
	}
}

func TestReportSaysWho(t *testing.T) {
	var s script
	s.play("a calls y, a starts b, a calls z, a writes x, a returns z, b calls y, b calls z, b reads x")
	r, found := s.detector.NextRace()
	if !found || r.Now.Writes || !r.Before.Writes || r.Now.Goroutine != 'b' || r.Before.Goroutine != 'a' || r.Now.Over {
		t.Fatalf("%+v", r)
	}
	if !slices.Equal(r.Now.Stack, []uint64{8, 7}) || !slices.Equal(r.Before.Stack, []uint64{4, 3}) || !slices.Equal(r.Now.Created, []uint64{2}) {
		t.Errorf("%+v", r)
	}
}

// TestSlotsAreFew checks that slots are eventually reused even if nothing synchronizes with the goroutines that
// ended.
func TestSlotsAreFew(t *testing.T) {
	var s script
	for range 20 * maxEndedSlots {
		s.play("a starts b, b writes x, b gets x:8, b ends")
	}
	if n := len(s.detector.slots); n > maxEndedSlots+2 {
		t.Errorf("%d slots", n)
	}
	if found := s.races(); len(found) > 0 {
		t.Error(found)
	}
}

func TestMemoryIsBounded(t *testing.T) {
	var m shadowMemory
	for i := range uint32(maxPages + 10) {
		word := m.accessListAt(i * pageSize)
		m.addAccess(word, &wordAccess{epoch: 1, bytes: 1, kind: writeFlag}, nil)
	}
	if first, last := m.pageAt(0), m.pageAt((maxPages+9)*pageSize); first.history != nil || last.history == nil || len(m.order) != maxPages {
		t.Error("the oldest page still has its history")
	}
}

func TestReadersAreBounded(t *testing.T) {
	var m shadowMemory
	for who := range uint16(100) {
		m.addAccess(m.accessListAt(0), &wordAccess{epoch: 1, slot: who, bytes: 1}, nil)
	}
	if len(m.overflow) != maxPerWord {
		t.Errorf("%d are kept", len(m.overflow))
	}
	if m.forgetMemoryRange(0, 8); m.accessListAt(0).epoch != 0 || m.free == 0 {
		t.Error("they are not forgotten")
	}
}
