// Package survey discovers how the requests of a service behave, by sending them in a simulation without faults.
//
// Deprecated: this package is an implementation detail of the program try. It forwards the names of release 0.5.0 and
// earlier to internal/try/survey, and gets no new ones.
package survey

import "github.com/sequitur-kv/sequitur/internal/try/survey"

// World is a simulation that runs the service without faults.
//
// Deprecated: see the package comment.
type World = survey.World

// Options holds what is known about the service before any request is sent.
//
// Deprecated: see the package comment.
type Options = survey.Options

// Result holds the workload that Run found for a service.
//
// Deprecated: see the package comment.
type Result = survey.Result

// Trait describes the observed behavior of a request.
//
// Deprecated: see the package comment.
type Trait = survey.Trait

// Refusal is a rejected request and its response.
//
// Deprecated: see the package comment.
type Refusal = survey.Refusal

// LeftOut is the prefix of Trait.Meaning for a request that is not in Result.Requests.
//
// Deprecated: see the package comment.
const LeftOut = survey.LeftOut

// Late is how long after the faults end a write that goes through a message queue may take to become visible.
//
// Deprecated: see the package comment.
const Late = survey.Late

// Run sends trial requests to the service in world, to find writes and the reads that return their values.
//
// Deprecated: see the package comment.
func Run(world World, options Options) (*Result, error) { return survey.Run(world, options) }
