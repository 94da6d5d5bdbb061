//go:build !js && !wasip1

package stack

import (
	"fmt"
	"maps"
	"regexp"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

const port = 8085

// settings is the configuration of a server.
type settings struct {
	off      bool // the server has no power
	previous bool // it runs the release that the scenario upgrades from
	foreign  bool // it runs a node of another cluster
	security security
	restarts int // the operator increments it to restart the process
	moves    int // likewise, at a new IP address
}

// security is a stage of securing a cluster.
type security uint8

const (
	unsecured security = iota
	optional           // clients are authenticated, but TLS and the cluster's secret are optional
	secured
)

// machine is the state of a server that outlasts its crashes.
type machine struct {
	wanted  settings // set by the operator
	running settings // of the latest process
}

// server is a host that runs kvnode, with a supervisor that restarts it when the operator has changed its settings,
// or when it has run out of disk space. The operator's requests are the supervisor's clock.
type server struct {
	*program.Node
	*machine
	run     *run
	id      netsim.NodeID
	process *program.Program
	draw    netsim.Stream

	files    map[string]string // of the host; see updateHost
	diskFull bool
	spare    int // the bytes that were free when it became full

	terminated bool        // the process has received SIGTERM
	stopping   bool        // a fault has requested that, and will restart the host
	downtime   netsim.Time // between two processes
	restartAt  netsim.Time // zero until the process has exited
}

func (r *run) address(server int) string { return fmt.Sprintf("%s:%d", r.cast.Names[server], port) }

// addresses returns the addresses of the initial members.
func (r *run) addresses() string {
	all := make([]string, r.nodes)
	for i := range all {
		all[i] = r.address(i)
	}
	return strings.Join(all, ",")
}

func (r *run) bootServer(b netsim.Boot[message]) *server {
	draw := netsim.Seed(b.Random).Stream("supervisor")
	s := &server{machine: &r.machines[b.ID], run: r, id: b.ID, process: new(program.Program), downtime: draw.Between(0, second)}
	s.draw, s.files = draw, maps.Clone(securityFiles())
	if before, ok := b.Crashed.(*server); ok {
		b.Crashed = before.Node
	}
	s.configure()
	s.Node = s.process.Boot(b)
	s.SetCopyOnWrite(s.id%2 == 0) // elsewhere, few writes fail on a full disk, because the log is allocated in advance
	return s
}

// openToAll lets the other simulated machines use a node without credentials. Earlier releases ignore it.
const openToAll = "OPEN_TO=0.0.0.0/0"

// configure applies the wanted settings to the next process.
func (s *server) configure() {
	r := s.run
	if r.world != nil { // the first processes boot before it is set
		r.names.flush(s.id, r.world.Now())
	}
	if s.wanted.moves != s.running.moves {
		r.names.move(s.id, r.nodes, r.world.Now())
	}
	s.running = s.wanted
	*s.process = *r.node
	if s.running.previous {
		*s.process = *r.previous
	}
	env := []string{"SOCKET_ADDRESS=" + r.address(int(s.id)), "VIEW=" + r.addresses(), openToAll, "LOG_FORMAT=text"}
	if int(s.id) < r.nodes {
		env = append(env, fmt.Sprint("SHARD_COUNT=", r.shards))
	}
	if s.running.security != unsecured {
		env = append(env, "CERTS_DIR=certs")
	}
	if s.running.security == optional {
		env = append(env, "TLS_OPTIONAL=true", "CLUSTER_SECRET=open "+clusterSecret)
	}
	if s.running.foreign {
		env = foreignEnv()
	}
	if r.limitsMemory {
		env = append(env, "MAX_MEMORY="+memoryLimit)
	}
	s.process.Env = env
	s.process.Port = port
	s.process.Files = s.files
	s.process.Prints = s.noteOutput
}

// outOfSpace matches the error with which kvnode exits after a write to a full disk, including the first writes of a new
// data directory and the last write of a shutdown.
var outOfSpace = regexp.MustCompile(
	`^kvnode: .*(no space left for the data directory|(cannot be (created|written)|cannot close the log): .*no space left on device)`)

// noteOutput keeps warnings and errors for the failure trace, and counts shortages. It fails the run if net/http has
// recovered from a panic.
func (s *server) noteOutput(at netsim.Time, line string) {
	name := s.run.cast.Names[s.id]
	if strings.Contains(line, "panic serving") {
		panic(fmt.Errorf("an HTTP handler of %s panicked: %s", name, line))
	}
	switch {
	case outOfSpace.MatchString(line):
		s.process.Restart = s.run.End // allows the exit; the supervisor restarts the process earlier
	case strings.Contains(line, "the disk is full: the node"):
		s.run.tally.Count(CountLowDisks, 1)
	case strings.Contains(line, "memory is full: the node"):
		s.run.tally.Count(CountLowMemory, 1)
	case strings.Contains(line, remote.FirstLoadLine):
		s.run.tally.Count(CountLoading, 1)
	}
	if _, text, _ := strings.Cut(line, " level="); at > formedBy && (strings.HasPrefix(text, "WARN") || strings.HasPrefix(text, "ERROR")) {
		s.run.warnings = append(s.run.warnings, lab.TraceEntry{At: at, Text: name + " logs " + text})
	}
}

// Start implements netsim.Node.
func (s *server) Start(now netsim.Clock, out *outbox) {
	if !s.running.off {
		s.updateHost(now, out)
		s.Node.Start(now, out)
		s.supervise(now, out)
	}
}

// Receive implements netsim.Node.
func (s *server) Receive(now netsim.Clock, from netsim.NodeID, m message, out *outbox) {
	s.supervise(now, out)
	if s.run.isLostToCache(from, s.id, &m.Segment) {
		s.run.tally.Count(CountStaleNames, 1)
		return
	}
	if !s.running.off {
		s.Node.Receive(now, from, m, out)
		s.supervise(now, out)
	}
}

// Wake implements netsim.Node.
func (s *server) Wake(now netsim.Clock, out *outbox) {
	if s.supervise(now, out); !s.running.off {
		s.Node.Wake(now, out)
		s.supervise(now, out)
	}
}

// Synced implements netsim.Syncer.
func (s *server) Synced(now netsim.Clock, upTo netsim.Position, out *outbox) {
	if !s.running.off {
		s.updateHost(now, out)
		s.Node.Synced(now, upTo, out)
		s.supervise(now, out)
	}
}

// Stop implements netsim.Stopper.
func (s *server) Stop(now netsim.Clock, out *outbox) {
	s.stopping = true
	s.supervise(now, out)
}

// supervise takes the next step toward the wanted settings, or toward the shutdown that a fault has requested.
func (s *server) supervise(now netsim.Clock, out *outbox) {
	if !s.wanted.off {
		s.updateHost(now, out)
	}
	switch {
	case s.wanted.off && !s.running.off:
		s.running.off = true
		s.End()
	case !s.running.off && !s.terminated && (s.stopping || s.running != s.wanted) && len(s.ListeningPorts()) > 0:
		s.terminated = true // only now, because kvnode does not handle the signal while it starts
		s.Terminate(now, out)
	}
	failed := s.ExitStatus() != 0 // noteOutput allows that only after a write to a full disk
	switch {
	case !s.running.off && !s.HasExited() && !failed:
	case !s.running.off && (failed && s.ExitStatus() != 1 || !failed && !s.terminated):
		panic(fmt.Errorf("%s %s", s.run.cast.Names[s.id], s.Condition()))
	case s.stopping:
		out.Exit()
	case s.wanted.off:
	case s.restartAt == 0 && failed:
		s.run.tally.Count(CountOutOfSpace, 1)
		s.restartAt = now.Mono + second
		out.WakeAt(s.restartAt)
	case s.restartAt == 0:
		s.restartAt = now.Mono + s.downtime
	case now.Mono >= s.restartAt:
		s.terminated, s.restartAt = false, 0
		s.configure()
		s.Node.Start(now, out)
		s.supervise(now, out)
	case failed:
		out.WakeAt(s.restartAt) // all servers may be down, and then nothing else would wake this one
	}
}
