//go:build !js && !wasip1

package stack

import (
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const (
	pollInterval = 200 * milli
	adminTimeout = 11 * second // a node responds to a change of members or shards within 10 s
)

// operator reshards the cluster, and follows the procedures of the manual in docs/store. It implements netsim.Node. Its
// work is a coroutine, which is resumed for each event.
type operator struct {
	run    *run
	resume func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool

	// The current event.
	now      netsim.Time
	out      *outbox
	requests int
	response *message // to the latest request

	waitsFor      string      // for the explanation of a procedure that does not end
	admitted      string      // describes a request that a secured node should have rejected
	strayed       string      // describes the keys that clients have written to another cluster
	done          bool        // all operations have ended
	endedAt       netsim.Time // of the latest operation
	clientsUseTLS bool
	reshardedAt   netsim.Time // of the first request, or zero
	restarts      []outage
	readyAlone    []outage // the restarts after which the node was ready, but heard no other
	replaced      *outage  // of the node that was switched off; it ends once the spare one has taken its place
}

// outage is a period in which a server is stopping, down or not ready because of a procedure.
type outage struct {
	node     int
	from, to netsim.Time
}

// abandoned is the panic that unwinds the coroutine if the run ends first.
type abandoned struct{}

func newOperator(r *run) *operator { return &operator{run: r} }

func (o *operator) isDone() bool { return o.done }

// members returns the servers that have power.
func (o *operator) members() (nodes []int) {
	for i := range o.run.machines {
		if !o.run.machines[i].wanted.off {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// Start implements netsim.Node.
func (o *operator) Start(now netsim.Clock, out *outbox) {
	o.resume, o.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if cause := recover(); cause != nil && cause != (abandoned{}) {
				panic(cause)
			}
		}()
		o.yield = yield
		o.work()
	})
	o.Wake(now, out)
}

// Wake implements netsim.Node.
func (o *operator) Wake(now netsim.Clock, out *outbox) {
	o.now, o.out = now.Mono, out
	o.resume()
}

// Receive implements netsim.Node.
func (o *operator) Receive(now netsim.Clock, _ netsim.NodeID, m message, out *outbox) {
	if m.ID == o.requests {
		o.response = &m
		o.Wake(now, out)
	}
}

// End implements netsim.ProcessEndHandler.
func (o *operator) End() { o.stop() }

// waitUntil returns at the given time, or earlier once done returns true.
func (o *operator) waitUntil(deadline netsim.Time, done func() bool) {
	for o.now < deadline && (done == nil || !done()) {
		if o.out.WakeAt(deadline); !o.yield(struct{}{}) {
			panic(abandoned{})
		}
	}
}

// send returns a server's response to a request. Its Status is zero after the timeout.
func (o *operator) send(node int, request message, timeout netsim.Time) message {
	o.requests++
	request.ID, o.response = o.requests, nil
	o.out.Send(netsim.NodeID(node), request, 0)
	if o.waitUntil(o.now+timeout, func() bool { return o.response != nil }); o.response == nil {
		return message{}
	}
	return *o.response
}

// poll repeats a request at the given servers in turn, until done accepts the response.
func (o *operator) poll(nodes []int, request message, timeout netsim.Time, done func(response message) bool) {
	for i := 0; ; i++ {
		next, node := o.now+pollInterval, nodes[i%len(nodes)]
		response := o.send(node, request, timeout)
		if done(response) {
			return
		}
		if o.waitsFor = fmt.Sprintf("%v at %s, which does not respond", request, o.run.cast.Names[node]); response.Status != 0 {
			o.waitsFor = fmt.Sprintf("%v at %s, which responds with %d %s", request, o.run.cast.Names[node], response.Status, response.Body)
		}
		o.waitUntil(next, nil)
	}
}

func (o *operator) note(format string, args ...any) {
	o.run.steps = append(o.run.steps, lab.TraceEntry{At: o.now, Text: "the operator " + fmt.Sprintf(format, args...)})
}

func (o *operator) work() {
	for _, index := range o.run.operationsOf(operatorClient) {
		operation := &o.run.Operations[index]
		o.waitUntil(operation.At, nil)
		switch r := operation.Request.(request); r.Kind {
		case workload.Reshard:
			o.reshard(operation.Node, r.Shards)
		case secure:
			o.secure(operation.Node)
		case replace:
			o.replace(operation.Node)
		case rejoin:
			o.rejoin(operation.Node)
		case reuse:
			o.reuse(operation.Node)
		case rollout:
			o.rollout(operation.Node)
		default:
			o.upgrade(operation.Node)
		}
		o.endedAt = o.now
	}
	o.done = true
}

// reshard requests a number of shards once. The request may fail, as it does if too few nodes are up.
func (o *operator) reshard(node, shards int) {
	isFirst := o.reshardedAt == 0
	if isFirst {
		o.reshardedAt = o.now
	}
	o.note("requests %d shards at %s", shards, o.run.cast.Names[node])
	response := o.send(node, message{Method: http.MethodPut, Path: "/key-value-store-shard/reshard", Body: fmt.Sprintf(`{"shard-count":%d}`, shards)}, adminTimeout)
	if response.Status != 0 {
		o.note("gets the response %v", response)
	}
	if isFirst && response.Status == http.StatusBadRequest { // nothing has changed
		o.reshardedAt = 0
	}
}

// awaitReady returns once a server runs with its wanted settings and is ready.
func (o *operator) awaitReady(node int) {
	m := &o.run.machines[node]
	current := m.running == m.wanted // when the request is sent
	o.poll([]int{node}, message{Path: "/readyz"}, 2*pollInterval, func(response message) bool {
		ready := current && response.Status == http.StatusOK
		current = m.running == m.wanted
		return ready
	})
}

// awaitAllReady waits for each server that has power in turn.
func (o *operator) awaitAllReady() {
	for _, node := range o.members() {
		o.awaitReady(node)
	}
}

// restart restarts a server with changed settings, and returns once it is ready.
func (o *operator) restart(node int, purpose string, change func(*settings)) {
	o.note("restarts %s %s", o.run.cast.Names[node], purpose)
	o.restarts = append(o.restarts, outage{node, o.now, o.run.End})
	change(&o.run.machines[node].wanted)
	o.awaitReady(node)
	o.restarts[len(o.restarts)-1].to = o.now
}

// rollingRestart restarts one server after another with changed settings, starting with first.
func (o *operator) rollingRestart(first int, purpose string, change func(*settings)) {
	o.awaitAllReady()
	for i := range o.run.nodes {
		o.restart((first+i)%o.run.nodes, purpose, change)
		// The manual allows a pause, which leaves the nodes with different settings for longer.
		pause := netsim.Seed(o.run.Seed).Stream("pause", uint64(len(o.restarts)))
		o.waitUntil(o.now+netsim.Time(pause.Below(2))*pause.Between(0, 3*second), nil)
	}
}

func (o *operator) secure(first int) {
	o.rollingRestart(first, "with optional TLS", func(s *settings) { s.security = optional })
	o.expectRejection("without a secret", "")
	o.note("switches the clients to https")
	for o.clientsUseTLS = true; slices.ContainsFunc(o.run.calls, func(c *call) bool { return c.reply == nil && !c.Store.TLS }); {
		o.waitUntil(o.now+pollInterval, nil)
	}
	o.rollingRestart(first, "with required TLS", func(s *settings) { s.security = secured })
	o.expectRejection("without TLS", "Authorization: Bearer "+clientSecret)
}

// expectRejection checks that no server serves a read over plain HTTP with the given header.
func (o *operator) expectRejection(kind, header string) {
	for _, node := range o.members() {
		o.poll([]int{node}, message{Path: "/key-value-store-keys", Header: header}, 2*pollInterval, func(response message) bool {
			if response.Status == http.StatusOK {
				o.admitted = fmt.Sprintf("at %v, the secured node %s has served a client %s", o.now, o.run.cast.Names[node], kind)
			}
			return response.Status != 0 && response.Status < http.StatusInternalServerError
		})
	}
}

func (o *operator) upgrade(first int) {
	o.rollingRestart(first, "with release "+release.Current.String(), func(s *settings) { s.previous = false })
	for _, node := range o.members() {
		o.poll([]int{node}, message{Path: "/sequitur/nodes"}, 2*pollInterval, func(response message) bool {
			return strings.Contains(response.Body, fmt.Sprintf(`"min-release":"%v"`, release.Formats))
		})
	}
	o.note("finds the upgrade complete")
}

func (o *operator) replace(dead int) {
	r, spare := o.run, o.run.nodes
	o.awaitReady(dead)
	o.note("switches %s off permanently, and starts %s", r.cast.Names[dead], r.cast.Names[spare])
	o.replaced, r.machines[dead].wanted.off = &outage{dead, o.now, r.End}, true
	survivors := o.members()
	r.machines[spare].wanted.off = false
	o.awaitReady(spare)
	o.changeMember(survivors, http.MethodPut, addMemberPath, spare)
	o.changeMember(survivors, http.MethodDelete, viewPath, dead)
	o.awaitReady(spare)
	o.note("has replaced %s", r.cast.Names[dead])
	o.replaced.to = o.now
}

// rejoin makes a running process begin a new incarnation, and then restarts it from the disk.
func (o *operator) rejoin(node int) {
	o.awaitAllReady()
	others := slices.DeleteFunc(o.members(), func(member int) bool { return member == node })
	o.changeMember(others, http.MethodDelete, viewPath, node)
	o.poll([]int{node}, message{Path: "/readyz"}, 2*pollInterval, func(response message) bool { return response.Status == http.StatusServiceUnavailable })
	o.changeMember(others, http.MethodPut, viewPath, node)
	o.changeMember(others, http.MethodPut, addMemberPath, node)
	o.awaitReady(node)
	o.note("restarts %s", o.run.cast.Names[node])
	o.run.machines[node].wanted.restarts++
	o.awaitReady(node)
}

const (
	viewPath      = "/key-value-store-view"
	addMemberPath = "/key-value-store-shard/add-member/1"
)

// changeMember sends an administrative request about a node to the given servers, until it has succeeded.
func (o *operator) changeMember(servers []int, method, path string, node int) {
	request := message{Method: method, Path: path, Body: fmt.Sprintf(`{"socket-address":%q}`, o.run.address(node))}
	o.note("sends %v", request)
	o.poll(servers, request, adminTimeout, func(response message) bool {
		// A retry may find the node deleted.
		repeated := response.Status == http.StatusNotFound && method == http.MethodDelete
		return response.Status == http.StatusOK || response.Status == http.StatusCreated || repeated
	})
}
