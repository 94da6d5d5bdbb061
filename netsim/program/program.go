//go:build !js && !wasip1

package program

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Program is a compiled program and how machines run it. All nodes and worlds may share
// one; With makes another one of the same code.
type Program struct {
	// Args follow the name of the node, which is os.Args[0].
	Args []string
	// Env is the environment, as "NAME=value".
	Env []string
	// Port is where the program serves what clients of a lab.Plan ask; 0 means 8080.
	Port int
	// Restart is how long after its end a process starts again, as a supervisor lets it.
	// Zero: it does not, and an exit status other than zero is a failure of the run.
	Restart netsim.Time
	// Files are what each machine has where its disk has nothing, as a configuration: texts
	// by their paths from where the program starts, "conf/app.json". They are not listed.
	Files map[string]string
	// Forward says where connections go that would be refused, or find no host, by their port:
	// 5432 → "db1:5432". Every name has an address then. So a program reaches its database
	// whether its settings say localhost or db.example.com.
	Forward map[int]string
	// Warms is how long after its start a process gets no requests of clients, as behind a
	// check of readiness.
	Warms netsim.Time
	// Disk says what a loss of power leaves of the files. The zero value is Ext4.
	Disk Disk

	// Shuffles lets a goroutine that can run go before those that wait for their turn, in half of the cases: natively
	// the last one that was started often runs first. Otherwise they run in the order in which they could.
	Shuffles bool
	// Tree is a folder that each machine has on its disk from the start.
	Tree *Tree
	// Prints gets each line that a process prints, and when the process last went on after it had waited.
	Prints func(at netsim.Time, line string)
	// Enough is asked now and then whether a process that computes is to end, since nobody waits for its run any more.
	Enough func() bool
	// Path gets the way that the process takes. Such a program runs once at a time.
	Path *Path

	module *module
}

// New makes a program of the WebAssembly that package compile returns. The program goes on
// reading wasm, which must not change. Functions get their machine code when they are first called;
// the cache directory of the user lists those, and New compiles them at once.
func New(wasm []byte) (*Program, error) {
	m, err := newModule(wasm, neededByAll())
	if err != nil {
		return nil, err
	}
	return &Program{module: m}, nil
}

// With is the same program with other arguments.
func (p *Program) With(args ...string) *Program {
	other := *p
	other.Args = slices.Clone(args)
	return &other
}

// Writes tells whether a process has opened a file to write to it, in any run until now. What With made
// of the program counts, too.
func (p *Program) Writes() bool { return p.module.writes.Load() }

// Compiling is the real time that the program's machine code has taken until now. Runs make some of
// it, so a limit for the real time of a run should leave that out.
func (p *Program) Compiling() time.Duration { return time.Duration(p.module.spent.Load()) }

func (p *Program) port() int {
	if p.Port == 0 {
		return 8080
	}
	return p.Port
}
