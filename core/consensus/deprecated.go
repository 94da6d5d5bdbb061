package consensus

import "time"

// Bury is the former name of MarkDead.
//
// Deprecated: use MarkDead.
func (l *Log) Bury(id ID) { l.MarkDead(id) }

// Buried is the former name of IsDead.
//
// Deprecated: use IsDead.
func (l *Log) Buried(id ID) bool { return l.IsDead(id) }

// Exhume is the former name of UnmarkDead.
//
// Deprecated: use UnmarkDead.
func (l *Log) Exhume(id ID) { l.UnmarkDead(id) }

// Decides is the former name of HasQuorum.
//
// Deprecated: use HasQuorum.
func (l *Log) Decides(up func(ID) bool) bool { return l.HasQuorum(up) }

// Spares is the former name of CanSpare.
//
// Deprecated: use CanSpare.
func (l *Log) Spares(id ID, up func(ID) bool) bool { return l.CanSpare(id, up) }

// Succeed is the former name of ExpectShutdown.
//
// Deprecated: use ExpectShutdown.
func (l *Log) Succeed(leader ID) { l.ExpectShutdown(leader) }

// CheckAgain is the former name of CheckRestored.
//
// Deprecated: use CheckRestored.
func (l *Log) CheckAgain(next *Log) error { return l.CheckRestored(next) }

// Due is the former name of NextTickTime.
//
// Deprecated: use NextTickTime.
func (l *Log) Due() time.Duration { return l.NextTickTime() }

// Leading is the former name of IsLeader.
//
// Deprecated: use IsLeader.
func (l *Log) Leading() bool { return l.IsLeader() }

// Result is the former name of StepResult.
//
// Deprecated: use StepResult.
type Result = StepResult

// Reconcile is the former name of ReconcileMembers.
//
// Deprecated: use ReconcileMembers.
func (l *Log) Reconcile(desired []ID) bool { return l.ReconcileMembers(desired) }
