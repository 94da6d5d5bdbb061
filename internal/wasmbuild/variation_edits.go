//go:build !js && !wasip1

package wasmbuild

import "slices"

const (
	reportsVariation = "a test reports its sources of variation"
	importRuntime    = `; "runtime"`
	usesRandom       = "runtime.WorldVary(runtime.WorldRandom)"
	usesGenerator    = "runtime.WorldVary(runtime.WorldGenerator)"
	ignoresVariation = "defer runtime.WorldSetVaried(runtime.WorldVaried())"
)

// variationEdits record the inputs of a test that no host call reveals, because the runtime reads the clock, random
// numbers and the environment for its own purposes too. See std/variation.go.txt.
var variationEdits = slices.Concat(
	fileEditsWithReason(reportsVariation, "runtime/proc.go",
		locateFunc("doInit1").callOf("f").insertAfter("worldReportInit(abi.FuncPCABIInternal(f))"),
		locateFunc("os_beforeExit").insertAtStart(`worldTestVariation(WorldVaried(), "")`),
		locateFunc("newproc1").insertAtStart("worldVaryAtGo(callerpc)")),
	fileEditsWithReason(reportsVariation, "runtime/time.go", insertInEach("WorldVary(WorldClock)", "time_runtimeNow", "time_runtimeNano")...),
	fileEditsWithReason(reportsVariation, "runtime/select.go", insertInEach("if nsends+nrecvs > 1 { WorldVary(WorldRandom) }", "selectgo")...),
	fileEditsWithReason(reportsVariation, "runtime/rand.go",
		insertInEach("WorldVary(WorldRandom)", "legacy_fastrand", "legacy_fastrandn", "legacy_fastrand64")...),
	fileEditsWithReason(reportsVariation, "runtime/debug.go",
		locateFunc("GOMAXPROCS").insertAtStart("if n <= 0 { WorldVary(WorldProcessors) }"),
		locateFunc("NumCPU").insertAtStart("WorldVary(WorldProcessors)")),
	fileEditsWithReason(reportsVariation, "internal/runtime/maps/table.go",
		locateFunc("Iter.Init").definitionOf("dirIdx").insertBefore("WorldIterated = true")),
	fileEditsWithReason(reportsVariation, "time/zoneinfo.go",
		locateImport("sync").wrap("", importRuntime),
		locateFunc("Location.get").callOf("localOnce.Do").insertBefore("runtime.WorldVary(runtime.WorldZone)")),
	fileEditsWithReason(reportsVariation, "sync/map.go",
		locateImport("internal/sync").wrap("", importRuntime),
		locateFunc("Map.Range").insertAtStart(usesRandom)),
	fileEditsWithReason(reportsVariation, "hash/maphash/maphash.go",
		locateImport("hash").wrap("", importRuntime),
		locateFunc("MakeSeed").insertAtStart(usesRandom)),
	fileEditsWithReason(reportsVariation, wasiFiles, insertInEach(usesRandom, "RandomGet")...),
	fileEditsWithReason(reportsVariation, "math/rand/rand.go", slices.Concat(
		[]nodeEdit{locateImport("sync").wrap("", importRuntime)},
		insertInEach(usesRandom, "runtimeSource.Int63", "runtimeSource.Uint64"),
		insertInEach(usesGenerator, "Rand.Int63", "Rand.Uint64", "Rand.Read"))...),
	fileEditsWithReason(reportsVariation, "math/rand/v2/rand.go",
		locateImport("math/bits").wrap("", importRuntime),
		locateFunc("runtimeSource.Uint64").insertAtStart(usesRandom)),
	fileEditsWithReason(reportsVariation, "math/rand/v2/pcg.go",
		locateImport("errors").wrap("", importRuntime),
		locateFunc("PCG.Uint64").insertAtStart(usesGenerator)),
	fileEditsWithReason(reportsVariation, "math/rand/v2/chacha8.go",
		locateImport("errors").wrap("", importRuntime),
		locateFunc("ChaCha8.Uint64").insertAtStart(usesGenerator)),

	fileEditsWithReason("the bookkeeping of package testing is no variation", "testing/testing.go",
		insertInEach(ignoresVariation, "Init", "parseCpuList", "common.frameSkip")...),
	fileEditsWithReason("the bookkeeping of package testing is no variation", "testing/testing_other.go",
		insertInEach("defer worldSetVaried(worldVaried())", "highPrecisionTimeNow", "highPrecisionTimeSince")...),
	fileEditsWithReason("caching the current offset of a zone is no variation", "time/zoneinfo_read.go",
		insertInEach(ignoresVariation, "LoadLocationFromTZData")...),
	fileEditsWithReason("the size of a pool is no variation", "sync/pool.go", insertInEach(ignoresVariation, "Pool.pinSlow")...),

	fileEditsWithReason("a test reports the environment variables that it reads", "syscall/env_unix.go",
		locateFunc("Getenv").insertAtStart("WorldTouch(WorldReadsVariable, key, 0)"),
		locateFunc("Environ").insertAtStart(`WorldTouch(WorldReadsVariable, "=", 0)`)),
)

// insertInEach returns the edits that insert statements at the start of the named functions.
func insertInEach(statements string, functions ...string) []nodeEdit {
	return editForEach(func(name string) nodeEdit { return locateFunc(name).insertAtStart(statements) }, functions...)
}
