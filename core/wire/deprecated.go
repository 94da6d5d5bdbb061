package wire

// Pledge is the former name of BootstrapVote.
//
// Deprecated: use BootstrapVote.
type Pledge = BootstrapVote

// Holdings is the former name of DurabilityReport.
//
// Deprecated: use DurabilityReport.
type Holdings = DurabilityReport

// Mandate is the former name of LeaderLease.
//
// Deprecated: use LeaderLease.
type Mandate = LeaderLease

// Tells is the former name of RevealsState.
//
// Deprecated: use RevealsState.
func (s Status) Tells() bool { return s.RevealsState() }
