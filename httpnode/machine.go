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
	Obstacle() string
	Unready() string
	MayEnd() bool
	Alone() string
	Needed() string

	// For stats.
	Life() view.LifeID
	Replica() causal.ReplicaID
	Shard() shard.ID
	Have() causal.Coverage
	Figures() core.Figures
	Up(member int) bool
	Silent(member int) time.Duration
	Unconfirmed(member int) uint64
	Full(member int) bool
}
