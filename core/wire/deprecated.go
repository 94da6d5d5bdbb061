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

// Follows is the former name of IsCausallyConsistent.
//
// Deprecated: use IsCausallyConsistent.
func (o Op) Follows() bool { return o.IsCausallyConsistent() }

// OnKey is the former name of AppliesToKey.
//
// Deprecated: use AppliesToKey.
func (o Op) OnKey() bool { return o.AppliesToKey() }

// Administers is the former name of IsAdministrative.
//
// Deprecated: use IsAdministrative.
func (o Op) Administers() bool { return o.IsAdministrative() }

// Holds is the former name of ConditionsHold.
//
// Deprecated: use ConditionsHold.
func (c *Change) Holds(exists bool, value []byte) bool { return c.ConditionsHold(exists, value) }

// Asks is the former name of SelectsKey.
//
// Deprecated: use SelectsKey.
func (l *Listing) Asks(key string) bool { return l.SelectsKey(key) }

// Since is the former name of ChangesSince.
//
// Deprecated: use ChangesSince.
type Since = ChangesSince

// Part is the former name of ListingPart.
//
// Deprecated: use ListingPart.
type Part = ListingPart

// AppendPending is the former name of AppendIntent.
//
// Deprecated: use AppendIntent.
func AppendPending(buf, pending []byte) []byte { return AppendIntent(buf, pending) }

// AppendTraces is the former name of AppendVersionKinds.
//
// Deprecated: use AppendVersionKinds.
func AppendTraces(buf []byte, traces byte) []byte { return AppendVersionKinds(buf, traces) }

// AppendEnd is the former name of AppendPartEnd.
//
// Deprecated: use AppendPartEnd.
func AppendEnd(buf []byte, up string, last bool) []byte { return AppendPartEnd(buf, up, last) }
