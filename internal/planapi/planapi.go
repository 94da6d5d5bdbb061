// Package planapi has the JSON bodies with which kvnode previews, starts and follows changes of members and shards.
package planapi

import "github.com/sequitur-kv/sequitur/core/view"

// The paths of the routes.
const (
	PlanPath   = "/sequitur/plan"   // GET returns the current plan, and POST previews a Change
	ChangePath = "/sequitur/change" // POST starts a Change
)

// Action is the kind of a Change.
type Action string

// The actions. AddMembers and Reshard can only be previewed; the view and shard routes execute them.
const (
	AddMembers      Action = "add-members"
	RemoveMembers   Action = "remove-members"
	Reshard         Action = "reshard"
	SetReplicaCount Action = "set-replica-count"
)

// Change is the JSON form of view.Change.
type Change struct {
	Action    Action   `json:"action"`
	Addresses []string `json:"addresses,omitempty"`
	Shard     string   `json:"shard-id,omitempty"`
	Count     int      `json:"count,omitempty"`
	Merge     bool     `json:"merge,omitempty"`
	Force     bool     `json:"force,omitempty"`
}

// Plan is the JSON form of view.Plan.
type Plan struct {
	Message    string     `json:"message"`
	Epoch      uint64     `json:"epoch"` // the plan takes all changes up to this epoch into account
	Refusal    string     `json:"refusal,omitempty"`
	NeedsNodes bool       `json:"needs-nodes,omitempty"` // the refusal may end once more nodes are up
	Steps      []Step     `json:"steps,omitempty"`
	Obstacles  []string   `json:"obstacles,omitempty"`
	Shards     [][]string `json:"shards,omitempty"`
	Spares     []string   `json:"spares,omitempty"`
}

// Step is the JSON form of view.Step.
type Step struct {
	Kind   view.StepKind `json:"kind"`
	Member string        `json:"member,omitempty"`
	Text   string        `json:"text"`
}
