//go:build !js && !wasip1

package stack

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// The kinds of requests that package workload does not have.
const (
	follow  workload.Kind = "follow"  // keeps a watch open until the final reads, and reads its copy after each step
	secure  workload.Kind = "secure"  // the manual's "Secure a running cluster"
	replace workload.Kind = "replace" // switches the operation's node off permanently, and follows "Replace a node"
	rejoin  workload.Kind = "rejoin"  // removes the operation's node, adds it again, and restarts it
	reuse   workload.Kind = "reuse"   // gives the address of the operation's node to another cluster for a while
	rollout workload.Kind = "rollout" // restarts each node at a new IP address; see nameCaches
	upgrade workload.Kind = "upgrade" // "Rolling upgrade"; the scenario's nodes start with the last release
)

// request is an operation of the workload, made with a consistency setting. It implements lab.Request.
//
// A client has one lasting client.Store that knows all nodes. Some requests (see usesOwnStore) get a new one, which
// is configured with only the operation's node.
type request struct {
	workload.Request
	setting  client.Consistency // client.Available, or "" for strong
	waits    bool               // it waits for the lease that it acquires
	canceled bool               // it has no deadline, and is canceled after its timeout
}

// The flags in capsules that package workload does not have.
const (
	settingFlag  = "setting=" // precedes the setting
	waitsFlag    = "waits"
	canceledFlag = "canceled"
)

// Text implements lab.Request.
func (r request) Text() (ask, flags string) {
	ask, flags = r.Request.Text()
	if r.setting != "" {
		flags = strings.TrimSpace(flags + " " + settingFlag + string(r.setting))
	}
	if r.waits {
		flags = strings.TrimSpace(flags + " " + waitsFlag)
	}
	if r.canceled {
		flags = strings.TrimSpace(flags + " " + canceledFlag)
	}
	return ask, flags
}

// Simpler implements lab.Simplifier.
func (r request) Simpler() []lab.Request {
	simpler := r.Request.Simpler()
	for i, less := range simpler {
		if less != nil {
			w := less.(workload.Request)
			simpler[i] = request{w, r.setting, r.waits && acquisition(w.Changes) != nil, r.canceled}
		}
	}
	return simpler
}

// ParseRequest implements lab.System.
func (s Scenario) ParseRequest(o *lab.Operation, words, flags []string) (lab.Request, error) {
	var r request
	flags = slices.DeleteFunc(slices.Clone(flags), func(flag string) bool {
		setting, found := strings.CutPrefix(flag, settingFlag)
		if found && client.Consistency(setting) != client.Strong {
			r.setting = client.Consistency(setting)
		}
		r.waits = r.waits || flag == waitsFlag
		r.canceled = r.canceled || flag == canceledFlag
		return found || flag == waitsFlag || flag == canceledFlag
	})
	var err error
	r.Kind = workload.Kind(strings.Join(words, " "))
	if s.runsPatterns() {
		if patternOf(r.Kind) == "" && r.Kind != rejoin {
			return nil, fmt.Errorf("the operations of %s are lock, queue, claim, count, fan-out, jobs, audit and rejoin; got %q", s.name, r.Kind)
		}
	} else if r.Kind == "" || r.Kind != follow && r.Kind != s.procedure {
		if r.Request, err = workload.Parse(words, flags); err != nil {
			return nil, err
		}
	}
	switch {
	case o.Node >= s.nodes:
		return nil, fmt.Errorf("an operation must name one of the first %d servers", s.nodes)
	case r.setting != "" && r.setting != client.Available:
		return nil, fmt.Errorf("the setting must be strong or available; got %q", r.setting)
	case r.isForOperator() != (o.Client == operatorClient):
		return nil, fmt.Errorf("reshards and procedures belong to client %s, which sends nothing else", workload.ClientName(operatorClient))
	case r.Kind == workload.Wait, r.Plain, r.Stream, r.Garbled,
		r.Concern == "1", r.Concern == "local", r.Quorum && r.Kind != workload.Write:
		return nil, errors.New("the Go client decides about wait, plain, stream, garbled, w=1, w=local and the quorum of a read; use waits or setting=available")
	case r.waits && acquisition(r.Changes) == nil:
		return nil, errors.New("only a write that acquires a lease can have the flag waits")
	case r.ID != "" && r.ID != workload.AutoID && acquisition(r.Changes) != nil:
		return nil, errors.New("the Go client acquires a lease only with id=auto, or without an id")
	}
	return r, nil
}

func (r *request) isForOperator() bool {
	return slices.Contains([]workload.Kind{workload.Reshard, secure, replace, rejoin, reuse, rollout, upgrade}, r.Kind)
}

// usesOwnStore reports whether the request comes from a short-lived process, so that it goes to the operation's node
// first.
func (r *request) usesOwnStore() bool {
	return r.Aside || r.Once || r.Kind == workload.Resend || r.Kind == workload.Snapshot
}

// acquisition returns the change that acquires a lease, or nil.
func acquisition(changes []oracle.Change) *oracle.Change {
	if i := slices.IndexFunc(changes, func(c oracle.Change) bool { return c.Action == oracle.Acquire }); i >= 0 {
		return &changes[i]
	}
	return nil
}
