package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Figures is the former name of Stats.
//
// Deprecated: use Stats.
type Figures = Stats

// Figures is the former name of Stats.
//
// Deprecated: use Stats.
func (m *Machine) Figures() Stats { return m.Stats() }

// Life is the former name of Incarnation.
//
// Deprecated: use Incarnation.
func (m *Machine) Life() view.IncarnationID { return m.Incarnation() }

// Have is the former name of Applied.
//
// Deprecated: use Applied.
func (m *Machine) Have() causal.Coverage { return m.Applied() }

// Mandate is the former name of LeaderLease.
//
// Deprecated: use LeaderLease.
func (m *Machine) Mandate() (owners uint64, b mandate.Ballot) { return m.LeaderLease() }

// Obstacle is the former name of NotServingReason.
//
// Deprecated: use NotServingReason.
func (m *Machine) Obstacle() string { return m.NotServingReason() }

// Unready is the former name of NotReadyReason.
//
// Deprecated: use NotReadyReason.
func (m *Machine) Unready() string { return m.NotReadyReason() }

// MayEnd is the former name of CanExit.
//
// Deprecated: use CanExit.
func (m *Machine) MayEnd() bool { return m.CanExit() }

// Alone is the former name of UnreplicatedWarning.
//
// Deprecated: use UnreplicatedWarning.
func (m *Machine) Alone() string { return m.UnreplicatedWarning() }

// Needed is the former name of RejoinWarning.
//
// Deprecated: use RejoinWarning.
func (m *Machine) Needed() string { return m.RejoinWarning() }

// Delay is the former name of CollectionDelay.
//
// Deprecated: use CollectionDelay.
func (m *Machine) Delay() (address, reason string) { return m.CollectionDelay() }
