// Package netsimtest runs simulated worlds in a go test. Sweep takes the description of a system (lab.Plan) and does
// the rest: it looks for a seed that fails, makes the failure small, tells it, and keeps it for every later test.
//
// Importing it adds flags to the test binary. Where go test runs packages without
// them, the variables of the environment do the same:
//
//	-netsim.seed=92     NETSIM_SEED=92     run this seed only
//	-netsim.seeds=5000  NETSIM_SEEDS=5000  sweep that many seeds instead of what the test asks for
//	-netsim.for=5m      NETSIM_FOR=5m      let each Sweep run fresh seeds for so long
//	-netsim.trace       NETSIM_TRACE=true  log every event of the seed given by -netsim.seed
//	-netsim.picture=x.html                 draw what a failing Sweep found
//	-netsim.capsule=x.capsule              replay this failure only, as a Sweep has made it small
//	-netsim.inspect=35ms                   show what is inside at this moment of it, or as a node reports a situation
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
	seedFlag  = "netsim.seed"
	seedsFlag = "netsim.seeds"
	forFlag   = "netsim.for"
	traceFlag = "netsim.trace"
	drawFlag  = "netsim.picture"

	capsuleFlag = "netsim.capsule"
	inspectFlag = "netsim.inspect"
)

func init() {
	flag.Uint64(seedFlag, 0, "run this `seed` only (0: sweep)")
	flag.Uint64(seedsFlag, 0, "sweep this `number` of seeds (0: as many as the test asks for)")
	flag.Duration(forFlag, 0, "let each sweep of a plan run fresh seeds for this `time` (0: the seeds that the test asks for)")
	flag.Bool(traceFlag, false, "log every event of the seed given by -"+seedFlag)
	flag.String(drawFlag, "", "draw what a failing Sweep found to this `file`, an HTML page")
	flag.String(capsuleFlag, "", "let a Sweep replay this `file` only")
	flag.String(inspectFlag, "", "show what is inside at this `moment` of what -"+capsuleFlag+" or -"+seedFlag+" names: 35ms, 35ms+3 for three events later, or a situation")
	for _, name := range []string{seedFlag, seedsFlag, forFlag, traceFlag, drawFlag, capsuleFlag} { // a flag that is given wins: it is read later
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

func number(name string) uint64 {
	value, err := strconv.ParseUint(flagValue(name), 10, 64)
	if err != nil {
		return 0 // the flag package has refused it already
	}
	return value
}
