//go:build !js && !wasip1

package compile

import (
	"slices"
	"strings"
)

// With -race, the compiler instruments each memory access with a runtime call, as it does natively. The runtime
// forwards the accesses to the host, where package netsim/program/races detects the races.

// raceChanges are the further edits for -race. They are applied after the files of std have been added.
var raceChanges = slices.Concat(
	because("the heap can stay at its usual address", "runtime/malloc.go",
		function("mheap.sysAlloc").ifOn("raceenabled").call("throw").statement().remove()),
	because("races are reported when a process waits", wasiPoller,
		function("netpoll").label("retry").before("worldJudge()")),
	because("races are reported when a process exits", "runtime/os_wasip1.go",
		function("exit").name().replace("worldExit")),
	because("the runtime can define atomic operations that report their accesses", "runtime/atomic_pointer.go",
		each(func(name string) edit { return function("sync_atomic_" + name + "Uintptr").remove() }, "Store", "Swap", "CompareAndSwap")...),
	because("a write to a file or connection happens before later reads", wasiFiles,
		function("Read").call("fd_read").after("worldReads(b, nread, errno)"),
		function("Pread").call("fd_pread").after("worldReads(b, nread, errno)"),
		function("Write").call("fd_write").before("worldWrites()"),
		function("Write").call("fd_write").after("worldWrote(b, nwritten)"),
		function("Pwrite").call("fd_pwrite").before("worldWrites()"),
		function("Pwrite").call("fd_pwrite").after("worldWrote(b, nwritten)")),
	because("accesses to the current directory are not reported as races", wasiFiles,
		function("Chdir").assignment("cwd").replace("worldEnter(path)"),
		function("Chdir").use("cwd").replace("worldDirectory()"),
		function("Getwd").use("cwd").replace("worldDirectory()"),
		function("preparePath").use("cwd").replace("worldDirectory()")),
	because("the race detector ignores mapped files, as it does natively", "syscall/world_wasip1.go",
		function("MmapPtr").ifOn("MAP_ANON").before("runtime.WorldIgnore(at, length)")),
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
// -gcflags.
func (g *goroot) raceFlags(arguments []string) (flags, others []string) {
	flags = []string{"-toolexec", "'" + g.compiler + "'", "-gcflags=all=-race"}
	given, others := cutFlag("gcflags", arguments)
	for _, f := range given {
		flags = append(flags, "-gcflags="+f+" -race")
	}
	return flags, others
}

// raceAdditions maps paths below GOROOT/src to the files of std that are added there. The first replaces an existing
// file.
var raceAdditions = map[string]string{
	"runtime/race.go":                "std/race.go.txt",
	"runtime/world_race_report.go":   "std/race-report.go.txt",
	"runtime/world_race_calls.go":    "std/race-calls.go.txt",
	"syscall/world_race_syscalls.go": "std/race-syscall.go.txt",
}

// atomics is the template for the functions of sync/atomic. It is written for one type and instantiated for the
// others.
const atomics = "std/race-atomic.go.txt"

// overlayRace adds the files and edits for the race detector to the overlay.
func (g *goroot) overlayRace(files map[string][]byte) error {
	for to, from := range raceAdditions {
		source, err := std.ReadFile(from)
		if err != nil {
			return err
		}
		files[g.source(to)] = source
	}
	source, err := std.ReadFile(atomics)
	if err != nil {
		return err
	}
	for _, name := range []string{"Int32", "Int64", "Uint32", "Uint64", "Uintptr"} {
		of := strings.NewReplacer("Int32", name, "int32", strings.ToLower(name)).Replace(string(source))
		files[g.source("runtime/world_race_"+strings.ToLower(name)+".go")] = []byte(of)
	}
	return g.change(files, raceChanges)
}
