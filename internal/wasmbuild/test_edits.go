//go:build !js && !wasip1

package wasmbuild

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// A test binary has interruption points in libraries, although their source is not changed: the runtime provides one
// before each operation that synchronizes goroutines. So dependencies need no patched copies, and all tests share their
// compiled packages. Other programs are built without these edits.

const libraryPointCall = "worldLibraryPoint()"

// testAdditions maps paths below GOROOT/src to the embedded files that a test binary adds there.
var testAdditions = map[string]string{
	"runtime/world_libraries_wasip1.go": "std/runtime-libraries.go.txt",
	"time/world_tests_wasip1.go":        "std/timezone-tests.go.txt",
}

// testEdits are the additional edits of the standard library for a test binary.
var testEdits = slices.Concat(
	variationEdits,
	libraryPointEdits("runtime/chan.go", "chansend", "chanrecv", "closechan"),
	libraryPointEdits("runtime/select.go", "selectgo"),
	libraryPointEdits("runtime/sema.go", "notifyListNotifyOne", "notifyListNotifyAll"),
	fileEditsWithReason("libraries have interruption points while the tests run", "testing/testing.go",
		locateFunc("M.Run").callOf("parseCpuList").insertAfter("runtime.WorldEnableLibraries()")),
	fileEditsWithReason("a goroutine of a library can be traced to the test", "runtime/proc.go",
		locateFunc("newproc1").assignmentTo("newg.goid").wrap("", `; if worldTesting { worldReportStart(int64(newg.goid), int64(callergp.goid)) }`)),
	fileEditsWithReason("a test reports the time zones that it loads", "time/zoneinfo.go",
		locateFunc("LoadLocation").insertAtStart("worldLoadsZone(name)")),
)

// libraryPointEdits returns the edits that begin each of the named functions with an interruption point.
func libraryPointEdits(file string, functions ...string) []fileEdit {
	return fileEditsWithReason("a goroutine can be delayed in a library", file,
		editForEach(func(name string) nodeEdit { return locateFunc(name).insertAtStart(libraryPointCall) }, functions...)...)
}

// atomicWrite matches the jump with which sync/atomic implements a write of 32 or 64 bits.
var atomicWrite = regexp.MustCompile(`internal∕runtime∕atomic·(Store|Xchg|Xadd|Cas)(64)?\(SB\)`)

// addTestOverlay adds the files and edits for a test binary to the overlay, after those for the race detector.
func (g *buildEnv) addTestOverlay(files map[string][]byte) error {
	for to, from := range testAdditions {
		source, err := std.ReadFile(from)
		if err != nil {
			return err
		}
		files[g.stdlibPath(to)] = source
	}
	if g.compiler == "" {
		if err := g.redirectAtomicWrites(files); err != nil {
			return err
		}
		return g.applyStdlibEdits(files, testEdits)
	}
	edits := slices.Clone(testEdits)
	for _, of := range []string{"Int32", "Int64", "Uint32", "Uint64"} {
		for _, write := range []string{"Store", "Swap", "Add", "CompareAndSwap"} {
			edits = append(edits, libraryPointEdits("runtime/world_race_"+strings.ToLower(of)+".go", "sync_atomic_"+write+of)...)
		}
	}
	return g.applyStdlibEdits(files, edits)
}

// redirectAtomicWrites makes sync/atomic jump to functions with interruption points. An edit of its Go source would
// change what is inlined, and with that the schedules of saved runs.
func (g *buildEnv) redirectAtomicWrites(files map[string][]byte) error {
	name := g.stdlibPath("sync/atomic/asm.s")
	source, err := os.ReadFile(name)
	if err != nil {
		return fmt.Errorf("compile: %s: %w", g.Version, err)
	}
	if !atomicWrite.Match(source) {
		return fmt.Errorf("compile: %s: %s has no jump that matches %s\nUse a version of Go that this module supports, or adapt internal/wasmbuild", g.Version, name, atomicWrite)
	}
	files[name] = atomicWrite.ReplaceAllFunc(source, func(jump []byte) []byte {
		m := atomicWrite.FindSubmatch(jump)
		return fmt.Appendf(nil, "runtime·world%s%s(SB)", m[1], cmp.Or(string(m[2]), "32"))
	})
	return nil
}
