//go:build !js && !wasip1

package wasmbuild

import (
	"slices"
	"strings"
)

// With -race, the compiler instruments each memory access with a runtime call, as it does natively. The runtime
// forwards the accesses to the host, where package netsim/program/internal/races detects the races.

// raceEdits are the additional edits of the standard library for -race. They are applied after the files in the
// directory std have been added.
var raceEdits = slices.Concat(
	fileEditsWithReason("the heap can stay at its usual address", "runtime/malloc.go",
		locateFunc("mheap.sysAlloc").ifWithConditionOn("raceenabled").callOf("throw").enclosingStatement().remove()),
	fileEditsWithReason("races are reported when a process waits", wasiPoller,
		locateFunc("netpoll").labeledStatement("retry").insertBefore("worldJudge()")),
	fileEditsWithReason("races are reported when a process exits", "runtime/os_wasip1.go",
		locateFunc("exit").funcName().replace("worldExit")),
	fileEditsWithReason("the runtime can define atomic operations that report their accesses", "runtime/atomic_pointer.go",
		editForEach(func(name string) nodeEdit { return locateFunc("sync_atomic_" + name + "Uintptr").remove() }, "Store", "Swap", "CompareAndSwap")...),
	fileEditsWithReason("a write to a file or connection happens before later reads", wasiFiles,
		locateFunc("Read").callOf("fd_read").insertAfter("worldReads(b, nread, errno)"),
		locateFunc("Pread").callOf("fd_pread").insertAfter("worldReads(b, nread, errno)"),
		locateFunc("Write").callOf("fd_write").insertBefore("worldWrites()"),
		locateFunc("Write").callOf("fd_write").insertAfter("worldWrote(b, nwritten)"),
		locateFunc("Pwrite").callOf("fd_pwrite").insertBefore("worldWrites()"),
		locateFunc("Pwrite").callOf("fd_pwrite").insertAfter("worldWrote(b, nwritten)")),
	fileEditsWithReason("accesses to the current directory are not reported as races", wasiFiles,
		locateFunc("Chdir").assignmentTo("cwd").replace("worldEnter(path)"),
		locateFunc("Chdir").referenceTo("cwd").replace("worldDirectory()"),
		locateFunc("Getwd").referenceTo("cwd").replace("worldDirectory()"),
		locateFunc("preparePath").referenceTo("cwd").replace("worldDirectory()")),
	fileEditsWithReason("the race detector ignores mapped files, as it does natively", "syscall/world_wasip1.go",
		locateFunc("MmapPtr").ifWithConditionOn("MAP_ANON").insertBefore("runtime.WorldIgnore(at, length)")),
)

// cutRaceFlag reports whether -race is set, and returns the remaining arguments.
func cutRaceFlag(arguments []string) (race bool, others []string) {
	for _, a := range arguments {
		switch name, value, given := strings.Cut(strings.TrimLeft(a, "-"), "="); {
		case name != "race" || !strings.HasPrefix(a, "-"):
			others = append(others, a)
		default:
			race = !given || value == "true" || value == "1"
		}
	}
	return race, others
}

// raceFlags returns the go command's flags for a race build, and the remaining arguments. It adds -race to the user's
// -gcflags, including those in GOFLAGS, which the command line would otherwise override.
func (g *buildEnv) raceFlags(arguments []string) (flags, others []string) {
	flags = []string{"-toolexec", "'" + g.compiler + "'", "-gcflags=all=-race"}
	inherited, _ := cutFlag("gcflags", splitGoFlags(g.goFlags))
	given, others := cutFlag("gcflags", arguments)
	for _, f := range slices.Concat(inherited, given) {
		flags = append(flags, "-gcflags="+f+" -race")
	}
	return flags, others
}

// raceAdditions maps paths below GOROOT/src to the embedded files that a -race build adds there. Only runtime/race.go
// replaces an existing file.
var raceAdditions = map[string]string{
	"runtime/race.go":                "std/race.go.txt",
	"runtime/world_race_report.go":   "std/race-report.go.txt",
	"runtime/world_race_calls.go":    "std/race-calls.go.txt",
	"syscall/world_race_syscalls.go": "std/race-syscall.go.txt",
}

// atomicsTemplate is the embedded template for the race-instrumented functions of sync/atomic. It is written for one
// integer type, and copied for the other types.
const atomicsTemplate = "std/race-atomic.go.txt"

// addRaceOverlay adds the files and edits for the race detector to the overlay.
func (g *buildEnv) addRaceOverlay(files map[string][]byte) error {
	for to, from := range raceAdditions {
		source, err := std.ReadFile(from)
		if err != nil {
			return err
		}
		files[g.stdlibPath(to)] = source
	}
	source, err := std.ReadFile(atomicsTemplate)
	if err != nil {
		return err
	}
	for _, name := range []string{"Int32", "Int64", "Uint32", "Uint64", "Uintptr"} {
		of := strings.NewReplacer("Int32", name, "int32", strings.ToLower(name)).Replace(string(source))
		files[g.stdlibPath("runtime/world_race_"+strings.ToLower(name)+".go")] = []byte(of)
	}
	return g.applyStdlibEdits(files, raceEdits)
}
