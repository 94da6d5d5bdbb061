package volume

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

var (
	causalRule = Rule{
		Name:        "volume.sessions_are_causal",
		Description: "The responses are causally consistent, and show all of a transaction or none of it, also at a node that lags.",
	}
	appliedRule = Rule{
		Name:        "volume.applied_is_stored",
		Description: "A node whose applied vector includes a write has a record of that write, or of a later one of the same key.",
	}
	convergenceRule = Rule{
		Name: "volume.replicas_converge",
		Description: "After the last request, every node serves a shard, and all replicas of a key have the same version, " +
			"which is no older than any acknowledged write.",
	}
)

// storedWrite is the first record of a value.
type storedWrite struct {
	*stored
	node      int
	mayBeLost bool // with the disk of that node
}

// storedWrites holds the values that have reached a disk, by the number of their write.
type storedWrites map[int]*storedWrite

func (w storedWrites) add(s *stored, node int) {
	if s.number != 0 && w[s.number] == nil {
		w[s.number] = &storedWrite{stored: s, node: node}
	}
}

// forgetPlainWritesOf exempts the plain writes that a node has made from the checks, because its disk is lost.
func (w storedWrites) forgetPlainWritesOf(node int, calls []call) {
	for number, write := range w {
		write.mayBeLost = write.mayBeLost || write.node == node && !calls[number-1].isCommand
	}
}

func (w storedWrites) mayBeLost(number int) bool { return w[number] != nil && w[number].mayBeLost }

// outcomeOf returns whether a call is known to have taken effect. A deletion that finds nothing may write nothing.
func outcomeOf(c *call, r *shell.Response) checker.Outcome {
	if r.Status == wire.StatusDeleted || r.Status.Succeeded() && !c.isDelete {
		return checker.Acknowledged
	}
	return checker.Indeterminate
}

// checkHistory checks the calls with package checker.
func (r *run) checkHistory() error {
	history, mayBeAbsent := checker.History{Exact: true}, r.keysThatMayVanish()
	for i := range r.calls {
		c := &r.calls[i]
		o := checker.Operation{
			Session: c.session.number, Outcome: c.outcome, Transaction: i + 1, Invoked: int64(c.sent), Returned: int64(max(c.sent, c.returned)),
			Node: r.names[c.node],
		}
		for k, key := range c.keys {
			number := i + 1
			if o.Kind, o.Key = checker.Write, r.keys.names[key]; !c.isWrite {
				if c.found == nil || c.found[k] == 0 && mayBeAbsent[key] {
					continue
				}
				o.Kind, number = checker.Read, c.found[k]
			}
			if o.Version = ""; number != 0 {
				o.Version = strconv.Itoa(number)
			}
			if isUnknown := c.isDelete && r.hasLostDisk; !isUnknown && !r.writes.mayBeLost(number) { // a tombstone has no number
				history.Operations = append(history.Operations, o)
			}
		}
	}
	verdict, err := checker.CheckCausal(history)
	if err != nil || verdict.OK() {
		return err
	}
	var text strings.Builder
	if err := verdict.Explain(&text, history); err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(text.String()))
}

// keysThatMayVanish reports, by key, whether a client has deleted it or given it a time to live.
func (r *run) keysThatMayVanish() []bool {
	keys := make([]bool, len(r.keys.names))
	for i := range r.calls {
		if c := &r.calls[i]; c.mayVanish {
			keys[c.keys[0]] = true
		}
	}
	return keys
}

// checkApplied returns an error if the node's applied vector includes one of the versions, but its disk does not.
func (n *node) checkApplied(versions []*stored) error {
	for key, s := range versions {
		if n.isMissing(key, s) && n.Machine.Applied().At(n.run.keys.slots[key]).Covers(s.Dot) {
			return fmt.Errorf("has applied write %s of key %s, but has no record of it", s.Dot, s.Key)
		}
	}
	return nil
}

// checkConvergence returns an error unless the nodes agree on every key, and have all acknowledged writes.
func (r *run) checkConvergence() error {
	if !r.hasFinalOwners() {
		return errors.New("a node serves no shard, or slots are still moving")
	}
	newest, mayBeAbsent := r.newestVersions(), r.keysThatMayVanish()
	for _, n := range r.nodes {
		for key, s := range newest {
			if n.isMissing(key, s) {
				return fmt.Errorf("%s is missing write %s of key %s", n.name, s.Dot, s.Key)
			}
		}
	}
	for i := range r.calls {
		c, w := &r.calls[i], r.writes[i+1]
		if !c.isWrite || c.isDelete || c.outcome != checker.Acknowledged || r.writes.mayBeLost(i+1) {
			continue
		}
		for _, key := range c.keys {
			if s := newest[key]; s == nil && !mayBeAbsent[key] || s != nil && w != nil && s.Clock() < w.Clock() {
				return fmt.Errorf("write %d of key %s was acknowledged by %s at %v, but no replica has it", i+1, r.keys.names[key], r.names[c.node], c.returned)
			}
		}
	}
	return nil
}
