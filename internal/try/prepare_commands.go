package try

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/stepper"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// preparationName matches the names in --with of the commands that run to completion before the service starts.
var preparationName = regexp.MustCompile(`^(migrate|seed)(-|$)`)

// preparations returns the commands that run before the service, in order.
func preparations(machines []*machineGroup) []*machineGroup {
	return slices.DeleteFunc(slices.Clone(machines), func(m *machineGroup) bool { return !m.prepares })
}

// withoutLatePreparations returns copies of the groups in which only the first keep preparations run before the
// service. It also returns a warning about each of the others.
func withoutLatePreparations(machines []*machineGroup, keep int) (copies []*machineGroup, warnings []string) {
	for _, m := range machines {
		copies = append(copies, new(*m))
	}
	for _, m := range preparations(copies)[keep:] {
		m.prepares = false
		warnings = append(warnings, m.name+" ran on a separate node together with the service, which could not be tested with "+m.name+" running first")
	}
	return copies, warnings
}

// A preparedNode starts its program once the preparations have finished. The first node runs them itself, as the shell
// command "migrate && seed && serve" would, so they share its settings and its disk. The other nodes poll it.
type preparedNode struct {
	*program.Node
	running *program.Program // the program of Node, which is overwritten for each process
	service *program.Program
	left    []*machineGroup // the preparations that have not finished
	waiting bool            // for the first node
	dialed  []int           // the ports without a listener that the preparations dialed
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
		n.left, n.dialed = n.left[1:], slices.Clone(n.DialedPortsWithoutListener())
		n.Start(now, out)
	}
}

// Unwrap returns the node that runs the processes.
func (n *preparedNode) Unwrap() *program.Node { return n.Node }

var errStillRunning = errors.New("it did not exit within a minute")

// explainPreparation returns err, the result of the wait for the service, unless a preparation has failed or is still
// running. In that case it returns an error that names the command.
func (s *probeSimulation) explainPreparation(err error) error {
	n, ok := s.Node(0).(*preparedNode)
	if !ok || len(n.left) == 0 || errors.Is(err, stepper.ErrInterrupted) {
		return err
	}
	m := n.left[0]
	command := strings.Join(append([]string{m.pkg}, m.arguments...), " ")
	return fmt.Errorf("the service was not started, because the command %s (%s) failed: %w", m.name, command, cmp.Or(err, errStillRunning))
}

// preparationDialedService reports whether a preparation tried to connect to a port on which the service now listens.
// Such a program may have ignored the error.
func (s *probeSimulation) preparationDialedService() bool {
	n, ok := s.Node(0).(*preparedNode)
	return ok && slices.ContainsFunc(n.ListeningPorts(), func(port int) bool { return slices.Contains(n.dialed, port) })
}
