// Package sim lets a program report coverage probes and assertions to the simulator; see package
// program. Outside a simulation its functions do nothing and cost nothing.
package sim

import "fmt"

// Simulated reports whether the program runs in a simulated world.
func Simulated() bool { return simulated }

// Reached records that the program hit the named coverage probe, a rare event of interest. A fault can be triggered by
// a probe, and a test over many seeds can require it. Reached is the equivalent of netsim.Outbox.Probe.
func Reached(situation string) { reached(situation) }

// Always is an assertion. If holds is false, the simulated run fails with the given rule name, and with a message
// formatted from format and args as by fmt.Sprintf.
func Always(holds bool, rule, format string, args ...any) {
	if simulated && !holds {
		violated(rule, fmt.Sprintf(format, args...))
	}
}
