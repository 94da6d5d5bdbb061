//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// The text that NativeOverlay adds to a file. It keeps the line numbers, and compiles with any language version. The
// delayed form of a go statement uses defer to evaluate the function and its arguments at the original time.
const (
	nativeImports = `; import (tryAtomic "sync/atomic"; tryTime "time")`
	nativeHelper  = `
var tryVisits%[1]d int32

func tryDelay%[1]d() tryTime.Duration {
	if tryAtomic.AddInt32(&tryVisits%[1]d, 1) == %[2]d {
		return %[3]d
	}
	return 0
}
`
	nativeSleep    = ";tryTime.Sleep(tryDelay%d()); "
	nativeDeferred = "defer func() { tryTime.Sleep(tryDelay%d()) }(); "
	nativeGoPrefix = "{ tryReady, tryFor := make(chan bool), tryDelay%d(); go func() { defer"
	nativeGoSuffix = "; tryReady <- true; tryTime.Sleep(tryFor) }(); <-tryReady }"
)

// textEdit replaces some bytes of a file.
type textEdit struct {
	offset, length int
	text           string
}

// NativeOverlay writes a file for go test -overlay to a subdirectory of dir, and returns its path. The overlay sleeps
// where the finding of the given test delays a goroutine. The path is empty if the finding has no delays, or one of
// them is outside the module.
func (s *Suite) NativeOverlay(test, pattern string, f *Finding, dir string) (string, error) {
	if len(f.sites) == 0 {
		return "", nil
	}
	lengthen := s.nativeMargin(test, pattern, f)
	edits := map[*sourceFile][]textEdit{}
	for i, site := range f.sites {
		file := s.source(site.Place)
		sleep := file.sleepEdits(site.Place, i)
		if sleep == nil {
			return "", nil
		}
		visit := site.visit + 1
		for _, earlier := range f.sites[:i] { // a delayed visit is not recorded
			if earlier.Place == site.Place {
				if visit++; site.Column == 0 {
					return "", nil // a go statement can be rewritten only once
				}
			}
		}
		helper := textEdit{len(file.text), 0, fmt.Sprintf(nativeHelper, i, visit, int64(lengthen(site.delay)))}
		edits[file] = append(append(edits[file], sleep...), helper)
	}
	id := sha256.Sum256([]byte(fmt.Sprint(s.Package.Dir, " ", test, f.Outcome.key())))
	dir = filepath.Join(dir, fmt.Sprintf("%x", id[:6]))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	write := func(name string, text []byte) error { return os.WriteFile(name, text, 0o600) }
	replace := map[string]string{}
	for file, list := range edits {
		replace[file.path] = filepath.Join(dir, fmt.Sprint(len(replace), "-", filepath.Base(file.path)))
		if err := write(replace[file.path], file.edited(list)); err != nil {
			return "", err
		}
	}
	overlay := filepath.Join(dir, "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": replace})
	return overlay, errors.Join(err, write(overlay, text))
}

// nativeMargin returns a function that lengthens a delay, because real timers are imprecise. It uses the largest margin
// with which the simulated run still fails.
func (s *Suite) nativeMargin(test, pattern string, f *Finding) func(netsim.Time) netsim.Time {
	pattern = NarrowPattern(pattern, append([]string{test}, f.Run.Tests...)...)
	for _, margin := range []netsim.Time{100 * netsim.Millisecond, 10 * netsim.Millisecond, netsim.Millisecond} {
		lengthen := func(delay netsim.Time) netsim.Time {
			return delay + netsim.Time(float64(margin)*float64(delay)/float64(f.Run.maxDelay()))
		}
		if f.Outcome.Message == livelockMessage { // without a spin limit, a run would only time out
			return lengthen
		}
		run := f.Run
		run.Holds = nil
		for _, h := range f.Run.Holds {
			run = run.withDelay(h.Point, lengthen(h.For))
		}
		if o, err := s.Run(pattern, run); err == nil && o.isSameFailure(&f.Outcome) {
			return lengthen
		}
	}
	return func(delay netsim.Time) netsim.Time { return delay }
}

// sleepEdits returns the edits that insert delay number n at a position, or nil if the file has no such position.
func (f *sourceFile) sleepEdits(at program.Place, n int) []textEdit {
	if f.syntax == nil || at.Line > f.positions.LineCount() {
		return nil
	}
	offset := min(f.positions.Offset(f.positions.LineStart(at.Line))+at.Column-1, len(f.text))
	for node := range ast.Preorder(f.syntax) {
		if s, ok := node.(*ast.ExprStmt); ok && f.isInsideCall(at) && f.positions.Offset(s.End()) == offset+1 {
			return []textEdit{{f.positions.Offset(s.Pos()), 0, "func() { defer "}, {offset + 1, 0, fmt.Sprintf(nativeSleep, n) + "}()"}}
		}
		if s, ok := node.(*ast.GoStmt); ok && at.Column == 0 && f.positions.Line(s.Pos()) == at.Line {
			return []textEdit{{f.positions.Offset(s.Pos()), len("go"), fmt.Sprintf(nativeGoPrefix, n)}, {f.positions.Offset(s.End()), 0, nativeGoSuffix}}
		}
	}
	switch {
	case at.Column == 0:
		return nil
	case strings.Contains(at.Function, deferWrapper):
		return []textEdit{{offset, 0, fmt.Sprintf(nativeDeferred, n)}}
	}
	return []textEdit{{offset, 0, fmt.Sprintf(nativeSleep, n)}}
}

// edited returns the text of the file with the edits and the imports that they need.
func (f *sourceFile) edited(edits []textEdit) []byte {
	edits = append(edits, textEdit{f.positions.Offset(f.syntax.Name.End()), 0, nativeImports})
	slices.SortStableFunc(edits, func(a, b textEdit) int { return cmp.Or(b.offset-a.offset, b.length-a.length) })
	text := slices.Clone(f.text)
	for _, e := range edits {
		text = slices.Replace(text, e.offset, e.offset+e.length, []byte(e.text)...)
	}
	return text
}
