// Package sim lets a program report coverage probes and assertions to the simulator; see package
// program. Outside a simulation its functions do nothing and cost nothing.
package sim

import "fmt"

// Simulated reports whether the program runs in a simulated world.
func Simulated() bool { return simulated }

// Reached reports a coverage probe: a rare event of interest. Faults can wait for it, and a
// sweep can require that it occurs. It is the equivalent of netsim.Outbox.Probe for programs.
func Reached(situation string) { reached(situation) }

// Always asserts that holds is true. Otherwise the run fails with the given rule name,
// and a message formatted from format and args as by fmt.Sprintf.
func Always(holds bool, rule, format string, args ...any) {
	if simulated && !holds {
		violated(rule, fmt.Sprintf(format, args...))
	}
}
