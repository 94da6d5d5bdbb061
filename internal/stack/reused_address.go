//go:build !js && !wasip1

package stack

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// foreignEnv returns the settings of the only node of a second cluster. Like a pod that has received the IP address of
// another, it has its own name and its own data.
func foreignEnv() []string {
	address := fmt.Sprint("staging:", port)
	return []string{"SOCKET_ADDRESS=" + address, "VIEW=" + address, "SHARD_COUNT=1", "DATA_DIR=staging", openToAll, "LOG_FORMAT=text"}
}

// adaptToReuse completes a case whose last operation is reuse. A new client that knows only the reused address would
// belong to the second cluster, so such clients start at another node. In half of the cases, the application reaches
// only the reused address for a while.
func (s Scenario) adaptToReuse(c *lab.Case) {
	procedure := c.Operations[len(c.Operations)-1]
	for i := range c.Operations {
		o := &c.Operations[i]
		r := o.Request.(request)
		if r.usesOwnStore() && o.Node == procedure.Node {
			o.Node = (o.Node + 1) % s.nodes
		}
	}
	draw := netsim.Seed(c.Seed).Stream("silence")
	if draw.Below(2) == 0 {
		c.Faults = append(c.Faults, netsim.Fault{
			Kind:  netsim.Isolate,
			Nodes: netsim.FirstNodes(s.nodes) &^ netsim.Nodes(netsim.NodeID(procedure.Node)),
			Peers: netsim.Nodes(s.app()),
			At:    procedure.At + draw.Between(2*second, 4*second),
			For:   draw.Between(4*second, 8*second),
		})
	}
}

// reuse stops a member, runs a second cluster at its address for a while, and starts the member again.
func (o *operator) reuse(node int) {
	r := o.run
	for slices.ContainsFunc(r.callers, (*caller).hasYetToMeetCluster) {
		o.waitUntil(o.now+pollInterval, nil)
	}
	o.awaitAllReady()
	o.note("gives the address of %s to another cluster", r.cast.Names[node])
	o.restarts = append(o.restarts, outage{node, o.now, r.End})
	r.machines[node].wanted.foreign = true
	o.awaitReady(node)
	draw := netsim.Seed(r.Seed).Stream("reuse")
	o.waitUntil(o.now+draw.Between(4*second, 14*second), nil)
	o.poll([]int{node}, message{Path: "/key-value-store-keys"}, 2*pollInterval, func(response message) bool {
		if response.Status == http.StatusOK && !strings.Contains(response.Body, `"keys":[]`) {
			o.strayed = fmt.Sprintf("at %v, the other cluster at the address of %s has keys: %s", o.now, r.cast.Names[node], response.Body)
		}
		return response.Status == http.StatusOK
	})
	o.note("returns the address to %s", r.cast.Names[node])
	r.machines[node].wanted.foreign = false
	o.awaitReady(node)
	o.restarts[len(o.restarts)-1].to = o.now
}

// hasYetToMeetCluster reports whether the caller has work to do, but its lasting client belongs to no cluster yet.
func (c *caller) hasYetToMeetCluster() bool {
	needsClient := func(index int) bool {
		r := c.run.Operations[index].Request.(request)
		return !r.usesOwnStore()
	}
	wasServed := func(done *call) bool {
		return done.client == c.index && done.node < 0 && done.reply != nil && done.succeeded() && !done.reply.Unchanged
	}
	hasWork := c.pending != nil && c.pending.node < 0 || slices.ContainsFunc(c.todo, needsClient)
	return hasWork && !slices.ContainsFunc(c.run.calls, wasServed)
}
