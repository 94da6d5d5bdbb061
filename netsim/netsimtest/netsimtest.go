// Package netsimtest runs simulations in Go tests. Sweep takes a lab.Plan, searches for a failing seed, shrinks and
// explains the failure, and saves it as a regression test.
//
// Importing the package adds flags to the test binary. When go test also runs packages that lack the flags, use the
// environment variables instead:
//
//	-netsim.seed=92     NETSIM_SEED=92     run this seed only
//	-netsim.seeds=5000  NETSIM_SEEDS=5000  override the test's number of seeds
//	-netsim.for=5m      NETSIM_FOR=5m      run fresh seeds for this long in each Sweep
//	-netsim.trace       NETSIM_TRACE=true  log every event of the seed given by -netsim.seed
//	-netsim.generator=sparse               override Plan.Generator; with sparse, seeds are as in release 0.6.0
//	-netsim.picture=x.html                 write a picture of the failure that Sweep finds
//	-netsim.capsule=x.capsule              replay only this saved failure
//	-netsim.inspect=35ms                   show the state at this time, or at a probe
package netsimtest

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// The names of the flags.
const (
	seedFlag    = "netsim.seed"
	seedsFlag   = "netsim.seeds"
	forFlag     = "netsim.for"
	traceFlag   = "netsim.trace"
	pictureFlag = "netsim.picture"

	capsuleFlag = "netsim.capsule"
	inspectFlag = "netsim.inspect"

	generatorFlag = "netsim.generator"
)

func init() {
	flag.Uint64(seedFlag, 0, "run only this `seed` (0: run all seeds)")
	flag.Uint64(seedsFlag, 0, "`number` of seeds to run (0: the test's own number)")
	flag.Duration(forFlag, 0, "run random seeds for this `duration` in each Sweep (0: the test's own seeds)")
	flag.Bool(traceFlag, false, "log every event of the seed given by -"+seedFlag)
	flag.String(pictureFlag, "", "write an HTML diagram of a failure to this `file`")
	flag.String(capsuleFlag, "", "replay only this capsule `file`")
	flag.String(inspectFlag, "", "print the state at this `moment` of the run selected by -"+capsuleFlag+" or -"+seedFlag+": a time (35ms), a time plus some events (35ms+3), or a coverage probe")
	flag.String(generatorFlag, "", "the `generator` of faults, harsh or sparse; sparse repeats the seeds of release 0.6.0 (default: Plan.Generator)")
	// Flags are parsed later, so they take precedence.
	for _, name := range []string{seedFlag, seedsFlag, forFlag, traceFlag, pictureFlag, capsuleFlag, generatorFlag} {
		variable := strings.ToUpper(strings.ReplaceAll(name, ".", "_"))
		if value := os.Getenv(variable); value != "" {
			if err := flag.Set(name, value); err != nil {
				fmt.Fprintf(os.Stderr, "netsimtest: %s=%s: %v\n", variable, value, err)
				os.Exit(2)
			}
		}
	}
}

func flagValue(name string) string { return flag.Lookup(name).Value.String() }

func uintFlagValue(name string) uint64 {
	value, err := strconv.ParseUint(flagValue(name), 10, 64)
	if err != nil {
		return 0 // the flag package has already validated it
	}
	return value
}
