package netsim

// Stater is the former name of StateEncoder.
//
// Deprecated: use StateEncoder.
type Stater = StateEncoder

// Ender is the former name of ProcessEndHandler.
//
// Deprecated: use ProcessEndHandler.
type Ender = ProcessEndHandler

// Releaser is the former name of ResourceReleaser.
//
// Deprecated: use ResourceReleaser.
type Releaser = ResourceReleaser

// Redrawer is the former name of Reseedable.
//
// Deprecated: use Reseedable.
type Redrawer = Reseedable

// DiskPoints is the former name of DiskWriteStages.
//
// Deprecated: use DiskWriteStages.
func DiskPoints() []string { return DiskWriteStages() }

// Recoverable is the former name of RecoverableFaultKinds.
//
// Deprecated: use RecoverableFaultKinds.
func Recoverable() []FaultKind { return RecoverableFaultKinds() }

// Prose is the former name of DescriptionTemplate.
//
// Deprecated: use DescriptionTemplate.
func (k FaultKind) Prose() string { return k.DescriptionTemplate() }

// Disturb is the former name of InjectFault.
//
// Deprecated: use InjectFault.
func (w *World[M]) Disturb(f Fault) error { return w.InjectFault(f) }

// Take is the former name of RunChoice.
//
// Deprecated: use RunChoice.
func (w *World[M]) Take(c Choice) bool { return w.RunChoice(c) }

// Upcoming is the former name of DescribePendingEvents.
//
// Deprecated: use DescribePendingEvents.
func (w *World[M]) Upcoming() []string { return w.DescribePendingEvents() }

// Held is the former name of DescribeHeldMessages.
//
// Deprecated: use DescribeHeldMessages.
func (w *World[M]) Held(id NodeID) []string { return w.DescribeHeldMessages(id) }

// Met is the former name of ProbeHits.
//
// Deprecated: use ProbeHits.
func (w *World[M]) Met(name string) uint64 { return w.ProbeHits(name) }

// Healed is the former name of FaultsEnded.
//
// Deprecated: use FaultsEnded.
func (w *World[M]) Healed() bool { return w.FaultsEnded() }

// Pass is the former name of PassPreemptionPoints.
//
// Deprecated: use PassPreemptionPoints.
func (o *Outbox[M]) Pass(points uint32) (next uint32, until Time) {
	return o.PassPreemptionPoints(points)
}

// Breaks is the former name of BreaksConnection.
//
// Deprecated: use BreaksConnection.
func (o *Outbox[M]) Breaks() bool { return o.BreaksConnection() }

// Forget is the former name of ForgetRecords.
//
// Deprecated: use ForgetRecords.
func (o *Outbox[M]) Forget(upTo Position) { o.ForgetRecords(upTo) }

// Heard is the former name of TracingEnabled.
//
// Deprecated: use TracingEnabled.
func (o *Outbox[M]) Heard() bool { return o.TracingEnabled() }

// Tell is the former name of ReportActivity.
//
// Deprecated: use ReportActivity.
func (o *Outbox[M]) Tell(text string) { o.ReportActivity(text) }
