package flaky

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim"
)

// reproduction records that a target was reproduced. A search that finds nothing shows that a failure is gone only if
// the same search found it before the code changed. The record is kept in the user's cache, and has no source text.
type reproduction struct {
	Code   string // see sourceTree.digest
	Test   string // the top-level test that failed
	Kind   symptomKind
	Places []*rememberedLine
	Delay  netsim.Time // the shortest of all reproductions
	Runs   int         // the value of -count
	// Together is set if it needed other tests.
	Together bool
}

// rememberedLine is a position in an earlier version of a file.
type rememberedLine struct {
	File   string // relative to the module
	Line   int
	Hashes []uint32 // of all lines of the file

	from, to int          // the lines that have taken its place
	edited   bool         // the line itself no longer exists
	kept     map[int]bool // the current lines that the earlier version had too
}

// reproductionLifetime is the time after which the record of a reproduction is removed. A fix can take weeks.
const reproductionLifetime = 90 * 24 * time.Hour

var cacheDir = os.UserCacheDir // tests replace it

// reproductionFile returns the file for a target of a package. Other flags make another search.
func (s *packageSearch) reproductionFile(t *target) (string, error) {
	dir, err := cacheDir()
	id := sha256.Sum256(fmt.Appendln(nil, s.pkg.ImportPath, t.Test, strings.Fields(t.output), t.main.kind == race, s.race, s.short, s.givenFlags("tags", "run", "skip", "shuffle", "parallel"), s.args))
	return filepath.Join(dir, "try-reproduced", fmt.Sprintf("%x.json", id[:12])), err
}

// remember records that a target has been reproduced by a simulated failure.
func (s *packageSearch) remember(t *target, f *failure) error {
	found := s.sources.symptomOf(f.outcome())
	r := reproduction{Code: s.sources.digest(), Test: topLevel(f.Test), Kind: found.kind, Delay: f.delay(), Runs: s.runs, Together: f.simulated.Order != nil}
	if first := s.load(t); first != nil { // a fix that only lengthens a sleep must not raise the limit for the next one
		r.Delay = min(r.Delay, first.Delay)
	}
	for _, at := range found.places {
		if file := s.sources.file(at.file); file != nil {
			r.Places = append(r.Places, &rememberedLine{File: file.path, Line: at.line, Hashes: hashLines(file.text)})
		}
	}
	name, err := s.reproductionFile(t)
	if err != nil {
		return err
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	removeUnused(filepath.Dir(name), reproductionLifetime)
	return output.ReplacePrivateFile(name, string(text), s.Secrets)
}

// load returns the latest reproduction of a target, or nil.
func (s *packageSearch) load(t *target) *reproduction {
	name, err := s.reproductionFile(t)
	if err != nil {
		return nil
	}
	var r reproduction
	if text, err := os.ReadFile(name); err != nil || json.Unmarshal(text, &r) != nil || slices.Contains(r.Places, nil) {
		return nil
	}
	return &r
}

// recall is like load, but only for a reproduction in other code than the current.
func (s *packageSearch) recall(t *target) *reproduction {
	r := s.load(t)
	if r == nil || r.Code == s.sources.digest() {
		return nil
	}
	for _, at := range r.Places {
		var current []uint32
		if file := s.sources.file("/" + at.File); file != nil && file.path == at.File {
			current = hashLines(file.text)
		}
		at.follow(current)
	}
	return r
}

func hashLines(text string) (hashes []uint32) {
	for line := range strings.Lines(text) {
		hashes = append(hashes, crc32.ChecksumIEEE([]byte(strings.Join(strings.Fields(line), " "))))
	}
	return hashes
}

// follow finds the line in the current version of its file. If it has been edited, all lines of that edit stand for it.
func (l *rememberedLine) follow(current []uint32) {
	l.from, l.to, l.edited, l.kept = 1, len(current), true, map[int]bool{}
	for _, pair := range commonLines(l.Hashes, current) {
		switch old, line := pair[0]+1, pair[1]+1; {
		case old < l.Line:
			l.from = line + 1
		case old == l.Line:
			l.from, l.to, l.edited = line, line, false
		case l.edited:
			l.to = min(l.to, line-1)
		}
		l.kept[pair[1]+1] = true
	}
}

// contains reports whether a current line stands for l.
func (l *rememberedLine) contains(file *sourceFile, line int) bool {
	return file != nil && file.path == l.File && l.from <= line && line <= l.to
}

// hadLine reports whether a current line was already in the earlier version of the file.
func (l *rememberedLine) hadLine(file *sourceFile, line int) bool {
	return file != nil && file.path == l.File && l.kept[line]
}

// maxComparisons limits the work of commonLines. Beyond it, everything between the first and last edit counts as edited.
const maxComparisons = 1 << 24

// commonLines returns the indexes in a and b of a longest common subsequence.
func commonLines(a, b []uint32) (pairs [][2]int) {
	start, endA, endB := 0, len(a), len(b)
	for ; start < min(endA, endB) && a[start] == b[start]; start++ {
		pairs = append(pairs, [2]int{start, start})
	}
	for start < min(endA, endB) && a[endA-1] == b[endB-1] {
		endA, endB = endA-1, endB-1
	}
	if n, m := endA-start, endB-start; n*m <= maxComparisons {
		lengths := make([]uint16, (n+1)*(m+1)) // of the subsequences from i and j on
		at := func(i, j int) *uint16 { return &lengths[i*(m+1)+j] }
		for i := n - 1; i >= 0; i-- {
			for j := m - 1; j >= 0; j-- {
				if *at(i, j) = max(*at(i+1, j), *at(i, j+1)); a[start+i] == b[start+j] {
					*at(i, j) = *at(i+1, j+1) + 1
				}
			}
		}
		for i, j := 0, 0; i < n && j < m; {
			switch {
			case a[start+i] == b[start+j]:
				pairs, i, j = append(pairs, [2]int{start + i, start + j}), i+1, j+1
			case *at(i+1, j) >= *at(i, j+1):
				i++
			default:
				j++
			}
		}
	}
	for i := range len(a) - endA {
		pairs = append(pairs, [2]int{endA + i, endB + i})
	}
	return pairs
}
