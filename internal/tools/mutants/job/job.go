// Package job defines the messages between the mutation tool and its worker processes. Each is a line of JSON.
package job

import "github.com/sequitur-kv/sequitur/netsim/lab"

// Request asks a worker to run one seed of the swarm.
type Request struct {
	Seed   uint64
	Mutant int // the mutant to turn on; 0 means none
	// Record, if positive, is the number of mutants. The run then has none turned on, and records which it triggers.
	Record     int
	MaxSeconds float64 // processor time after which the run counts as hanging
}

// Result is the outcome of a Request.
type Result struct {
	Seed      uint64
	Verdict   lab.Verdict
	Rule      string `json:",omitempty"` // the violated rule
	Digest    uint64
	Seconds   float64   // processor time
	Tally     lab.Tally `json:",omitempty"` // only without Request.Record
	Triggered []byte    `json:",omitempty"` // bit set of mutants; only with Request.Record
	Exited    bool      `json:",omitempty"` // the run has ended its worker
}

// SetTriggered fills in r.Triggered from a slice that is indexed by mutant.
func (r *Result) SetTriggered(triggered []bool) {
	r.Triggered = make([]byte, len(triggered)/8+1)
	for mutant, isSet := range triggered {
		if isSet {
			r.Triggered[mutant/8] |= 1 << (mutant % 8)
		}
	}
}

// Triggers reports whether the mutant can change the run.
func (r *Result) Triggers(mutant int) bool { return r.Triggered[mutant/8]&(1<<(mutant%8)) != 0 }
