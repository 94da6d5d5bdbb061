package httpnode

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// machine is the part of core.Machine that the shell uses.
type machine interface {
	Step(input core.Input, output *core.Output)
	Configuration() *view.Configuration
	NotServingReason() string
	NotReadyReason() string
	CanExit() bool
	UnreplicatedWarning() string
	RejoinWarning() string

	// For stats.
	Incarnation() view.IncarnationID
	Replica() causal.ReplicaID
	Shard() shard.ID
	Applied() causal.Coverage
	Stats() core.Stats
	Up(member int) bool
	Silent(member int) time.Duration
	Unconfirmed(member int) uint64
	Full(member int) bool
}
