package try

import (
	"context"
	"fmt"
	"maps"
	"path"
	"runtime"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/servers"
)

// A deployment is one way to run the service: its programs with their settings, and its servers. A launcher completes
// it until the service starts. Once the workload is known, it does not change.
type deployment struct {
	console
	options  *serviceOptions
	machines []*machineGroup
	servers  *serverSet
	needs    *needs.Requirements // a copy, with the settings and files that were added to make the service start

	port         int         // the port for requests; 0 until the service has served HTTP
	startsWithin netsim.Time // how long the service takes to open that port
	noHTTP       bool        // the program runs, but does not serve HTTP
	quiet        bool        // --verbose no longer prints the programs' output
}

// newDeployment returns a deployment of the built programs with the files and variables of required. It changes
// neither built nor required.
func newDeployment(c console, o *serviceOptions, built []*machineGroup, servers *serverSet, required *needs.Requirements) *deployment {
	d := &deployment{console: c, options: o, servers: servers, needs: new(*required)}
	d.needs.Env, d.needs.Files = slices.Clone(required.Env), maps.Clone(required.Files)
	for path := range built[0].built.Files { // a generated file never replaces one from --file
		delete(d.needs.Files, path)
	}
	tree := built[0].built.Tree.WithFiles(d.needs.Files)
	for _, m := range built {
		configured := *m
		configured.program = m.built.With(m.arguments...)
		configured.program.Env, configured.program.Tree = slices.Clone(m.built.Env), tree
		if o.verbose {
			configured.program.Prints = func(at netsim.Time, line string) {
				if !d.quiet {
					fmt.Fprintf(c.progress, "    %8.3f s  %s prints: %s\n", at.Duration().Seconds(), m.name, oneLine(line))
				}
			}
		}
		d.machines = append(d.machines, &configured)
	}
	for i, v := range d.needs.Env { // the first entry for a name wins
		d.service().Env = slices.Insert(d.service().Env, i, v.Name+"="+v.Value)
	}
	return d
}

// service returns the program that receives the clients' requests.
func (d *deployment) service() *program.Program { return d.machines[0].program }

// hasGuessedArguments reports whether the service has arguments that the user did not specify.
func (d *deployment) hasGuessedArguments() bool {
	return len(d.service().Args) > len(d.options.arguments)
}

// addSetting adds an environment variable to the service.
func (d *deployment) addSetting(v needs.Setting) {
	d.needs.Env, d.service().Env = append(d.needs.Env, v), append(d.service().Env, v.Name+"="+v.Value)
}

// addMissingDir creates a directory on the simulated disk that the program's output reports as missing, and reports
// whether there was one.
func (d *deployment) addMissingDir(programOutput string) bool {
	for _, dir := range fallback.MissingDirs(programOutput) {
		marker := path.Join(dir, fallback.DirMarker)
		if _, added := d.needs.Files[marker]; !added {
			p := d.service()
			d.needs.Files[marker], p.Tree = "", p.Tree.WithFiles(map[string]string{marker: ""})
			return true
		}
	}
	return false
}

// finish ends the discovery. warms is how long the service responds without its data after a start.
func (d *deployment) finish(warms netsim.Time) {
	d.quiet = true
	if warms > 0 {
		d.service().Warms = 2*warms + netsim.Second
	}
}

// startServers starts all servers, creates their tables, and forwards the programs' connections to them.
func (d *deployment) startServers(ctx context.Context) error {
	if err := d.servers.startReal(ctx); err != nil {
		return err
	}
	forward := map[int]string{}
	if len(d.needs.Servers) > 0 {
		forward[0] = "" // resolve all host names, to learn which ports the program dials
	}
	for _, s := range d.servers.all {
		if inside, _ := servers.Lookup(s.kind); s.real == nil && s.simulated == nil {
			step := d.startProgress("compiling " + inside.Is)
			var err error
			s.simulated, err = inside.Build(ctx)
			if step.end(); err != nil {
				return err
			}
			s.simulated.Restart = netsim.Second
		}
		for _, port := range s.ports {
			if forward[port] == "" || port == defaultPort(s.kind) {
				forward[port] = fmt.Sprintf("%s1:%d", s.name, defaultPort(s.kind))
			}
		}
	}
	for _, m := range d.machines {
		m.program.Forward = forward
	}
	// Load the tables into each database, unless the program creates them itself.
	migrates := d.needs.Migrates || d.hasMigrateCommand()
	for _, s := range d.servers.all {
		if scripts := d.servers.schemaScripts(s, d.needs); len(scripts) > 0 && s.schema == nil && (!migrates || s.real == nil || len(d.servers.schema) > 0) {
			if err := d.servers.loadSchema(ctx, s, scripts); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasMigrateCommand reports whether a preparation is expected to create the tables.
func (d *deployment) hasMigrateCommand() bool {
	return slices.ContainsFunc(preparations(d.machines), func(m *machineGroup) bool { return strings.HasPrefix(m.name, "migrate") })
}

// simulatedMachines returns the simulated machines of all programs and servers, for the Nodes field of a lab.Plan.
func (d *deployment) simulatedMachines() (all []lab.Machines[program.Message]) {
	first := slices.IndexFunc(d.machines, func(m *machineGroup) bool { return m.prepares })
	for i, m := range d.machines {
		switch {
		case m.prepares:
		case first < 0 || 0 < i && i < first: // a preparation may need the programs that precede it
			all = append(all, lab.Nodes(m.name, m.count, m.program.Boot)...)
		default:
			all = append(all, lab.Nodes(m.name, m.count, bootAfter(preparations(d.machines), m.program))...)
		}
	}
	for _, s := range d.servers.all {
		all = append(all, lab.Nodes(s.name, 1, s.boot)...)
	}
	return all
}

// targetNodes returns the set of simulated machines into which faults with the given target are injected.
func (d *deployment) targetNodes(which faultTarget) (set netsim.NodeSet) {
	first := d.options.nodeCount + len(d.machines) - len(preparations(d.machines)) - 1 // the ID of the first server
	if which == programNodes || which == allNodes {
		set = netsim.FirstNodes(first)
	}
	for i, s := range d.servers.all {
		if which != programNodes && (which != realServerNodes || s.real != nil) {
			set |= netsim.Nodes(netsim.NodeID(first + i))
		}
	}
	return set
}

// warmUpTime is how long a program runs before it gets the first trial request. It leaves time for a leader election,
// for example.
const warmUpTime = 3 * netsim.Second

// readyAt returns the time at which a service that has just been started can take requests.
func (d *deployment) readyAt() netsim.Time {
	return d.startsWithin + warmUpTime + d.service().Warms
}

// workerCount returns how many simulation runs may execute concurrently.
func (d *deployment) workerCount() int {
	if slices.ContainsFunc(d.servers.all, func(s *server) bool { return s.real != nil && s.real.Shared }) {
		return 1
	}
	if len(d.servers.all) > 0 {
		return min(runtime.GOMAXPROCS(0), 4) // each run has a connection pool
	}
	return runtime.GOMAXPROCS(0)
}

// hasWrittenFiles reports whether any of the programs has written a file.
func (d *deployment) hasWrittenFiles() bool {
	return slices.ContainsFunc(d.machines, func(m *machineGroup) bool { return m.program.HasOpenedFileForWriting() })
}

// describeSettings lists the settings, files and arguments that try supplied to make the program start.
func (d *deployment) describeSettings() string {
	var parts []string
	names := map[string][]string{}
	for _, v := range d.needs.Env {
		if v.From != needs.Given && !strings.HasPrefix(v.Name, "PGSSL") {
			names[v.From] = append(names[v.From], v.Name)
		}
	}
	for _, from := range slices.Sorted(maps.Keys(names)) {
		list := strings.Join(names[from], ", ")
		if from != needs.MadeUp {
			from = "from " + from
		}
		parts = append(parts, list+" "+from)
	}
	if files := slices.Sorted(maps.Keys(d.needs.Files)); len(files) > 0 {
		const limit = 8 // a container path can stand for hundreds of migrations
		if len(files) > limit {
			files = append(files[:limit-1], words.Counted(len(files)-limit+1, "more file"))
		}
		parts = append(parts, "its own "+strings.ReplaceAll(words.List(files), "/"+fallback.DirMarker, "/"))
	}
	if d.hasGuessedArguments() {
		parts = append(parts, "the arguments "+strings.Join(d.service().Args, " "))
	}
	return strings.Join(parts, "; ")
}
