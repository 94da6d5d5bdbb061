package causal

import "github.com/sequitur-kv/sequitur/core/shard"

// Part is the former name of SlotGroupVector.
//
// Deprecated: use SlotGroupVector.
type Part = SlotGroupVector

// Least is the former name of MinVector.
//
// Deprecated: use MinVector.
func (c Coverage) Least(slots *shard.Set) (least Vector) { return c.MinVector(slots) }

// Meet is the former name of Intersect.
//
// Deprecated: use Intersect.
func (v Vector) Meet(other Vector) Vector { return v.Intersect(other) }

// Hold is the former name of AddSlots.
//
// Deprecated: use AddSlots.
func (c Coverage) Hold(slots *shard.Set) Coverage { return c.AddSlots(slots) }

// Drop is the former name of RemoveSlots.
//
// Deprecated: use RemoveSlots.
func (c Coverage) Drop(slots *shard.Set) Coverage { return c.RemoveSlots(slots) }

// Within is the former name of RestrictToSlots.
//
// Deprecated: use RestrictToSlots.
func (c Coverage) Within(slots *shard.Set) Coverage { return c.RestrictToSlots(slots) }

// Forget is the former name of RemoveReplicas.
//
// Deprecated: use RemoveReplicas.
func (c Coverage) Forget(gone func(ReplicaID) bool) Coverage { return c.RemoveReplicas(gone) }
