package try

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// preparationName matches the names in --with of the commands that run to completion before the service starts.
var preparationName = regexp.MustCompile(`^(migrate|seed)(-|$)`)

// preparations returns the commands that run before the service, in order.
func (t *serviceCommand) preparations() []*machineGroup {
	return slices.DeleteFunc(slices.Clone(t.machines), func(m *machineGroup) bool { return !m.prepares })
}

// hasMigrateCommand reports whether a command creates the tables.
func (t *serviceCommand) hasMigrateCommand() bool {
	return slices.ContainsFunc(t.preparations(), func(m *machineGroup) bool { return strings.HasPrefix(m.name, "migrate") })
}

// A preparedNode starts its program once the preparations have finished. The first node runs them itself, as the shell
// command "migrate && seed && serve" would, so they share its settings and its disk. The other nodes poll it.
type preparedNode struct {
	*program.Node
	running *program.Program // the program of Node, which is overwritten for each process
	service *program.Program
	left    []*machineGroup // the preparations that have not finished
	waiting bool            // for the first node
}

// The messages between prepared nodes. A program ignores them, because they are responses.
var (
	preparedQuery = program.Message{Status: http.StatusContinue}
	preparedReply = program.Message{Status: http.StatusProcessing}
)

// bootAfter returns the boot function for the nodes that run service after the preparations. A restart does not repeat
// them.
func bootAfter(preparations []*machineGroup, service *program.Program) func(netsim.Boot[program.Message]) *preparedNode {
	return func(boot netsim.Boot[program.Message]) *preparedNode {
		n := &preparedNode{running: service.With(), service: service}
		switch before, restarted := boot.Crashed.(*preparedNode); {
		case restarted:
			n.left, n.waiting, boot.Crashed = before.left, before.waiting, before.Node
		case boot.Count > 0:
		case boot.ID == 0:
			n.left = preparations
		default:
			n.waiting = true
		}
		n.Node = n.running.Boot(boot)
		return n
	}
}

// Start implements netsim.Node.
func (n *preparedNode) Start(now netsim.Clock, out *netsim.Outbox[program.Message]) {
	if n.waiting {
		out.Send(0, preparedQuery, 0)
		out.WakeAt(now.Mono + 20*netsim.Millisecond)
		return
	}
	*n.running = *n.service
	if len(n.left) > 0 {
		*n.running = *n.left[0].program
		n.running.Env, n.running.Restart = n.service.Env, 0
	}
	n.Node.Start(now, out)
	n.startNext(now, out)
}

// Receive implements netsim.Node.
func (n *preparedNode) Receive(now netsim.Clock, from netsim.NodeID, m program.Message, out *netsim.Outbox[program.Message]) {
	switch {
	case n.waiting && m == preparedReply:
		n.waiting = false
		n.Start(now, out)
	case n.waiting, len(n.left) > 0 && m.Segment.Kind == 0:
	case m == preparedQuery:
		out.Send(from, preparedReply, 0)
	default:
		if len(n.left) == 0 {
			*n.running = *n.service // discovery changes the port and the restart delay of a running service
		}
		n.Node.Receive(now, from, m, out)
		n.startNext(now, out)
	}
}

// Wake implements netsim.Node.
func (n *preparedNode) Wake(now netsim.Clock, out *netsim.Outbox[program.Message]) {
	if n.waiting {
		n.Start(now, out)
		return
	}
	n.Node.Wake(now, out)
	n.startNext(now, out)
}

// Synced implements netsim.Syncer.
func (n *preparedNode) Synced(now netsim.Clock, upTo netsim.Position, out *netsim.Outbox[program.Message]) {
	n.Node.Synced(now, upTo, out)
	n.startNext(now, out)
}

// startNext starts the next process if a preparation has exited. A nonzero status has already ended the simulation.
func (n *preparedNode) startNext(now netsim.Clock, out *netsim.Outbox[program.Message]) {
	if len(n.left) > 0 && n.HasExited() {
		n.left = n.left[1:]
		n.Start(now, out)
	}
}

// Unwrap returns the node that runs the processes.
func (n *preparedNode) Unwrap() *program.Node { return n.Node }

// unfinishedPreparation returns the command that is still running or has failed, or nil.
func (s *probeSimulation) unfinishedPreparation() *machineGroup {
	if n, ok := s.Node(0).(*preparedNode); ok && len(n.left) > 0 {
		return n.left[0]
	}
	return nil
}

// preparationError returns the error of a simulation in which the command m has failed.
func preparationError(m *machineGroup, err error) error {
	return fmt.Errorf("the service was not started, because the command %s (%s) failed: %w", m.name, strings.Join(append([]string{m.pkg}, m.arguments...), " "), err)
}
