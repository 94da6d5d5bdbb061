//go:build !js && !wasip1

package program

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Program is a compiled program and the options for running it. It may be shared by any number of nodes and worlds.
// With returns a copy that shares the code.
type Program struct {
	// Args are the arguments after os.Args[0], which is the name of the node.
	Args []string
	// Env is the environment, as "NAME=value".
	Env []string
	// Port is the port that the clients of a lab.Plan send requests to. Zero means 8080.
	Port int
	// Restart is the delay before a process that exited is restarted, as by a supervisor. If it is zero, the process
	// is not restarted, and a nonzero exit status fails the run.
	Restart netsim.Time
	// Files are files, such as configuration, that every host provides where its disk has none. The keys are paths
	// relative to the initial working directory, such as "conf/app.json". The files do not appear in directory
	// listings.
	Files map[string]string
	// Forward maps a port to the address that receives the connections to that port that would otherwise be refused or
	// find no host, such as 5432 to "db1:5432". If Forward is set, every DNS name resolves. A program thus reaches its
	// database whether it is configured with localhost or db.example.com.
	Forward map[int]string
	// Warms is the warm-up time of a process. For that long after it starts, requests from clients are dropped, as if
	// the process were behind a readiness check.
	Warms netsim.Time
	// Disk is the file system model, which determines the effect of a power loss. The zero value is Ext4.
	Disk FileSystemModel

	// Shuffles, if set, randomizes goroutine scheduling: a goroutine that becomes runnable goes to the front of the run
	// queue with probability 1/2. That models real Go programs, in which the most recently started goroutine often runs
	// first. If Shuffles is not set, goroutines run in the order in which they became runnable.
	Shuffles bool
	// Tree is a directory tree that is initially on every host's disk.
	Tree *FileTree
	// Prints is called with each line that a process prints, and the time at which the process last resumed.
	Prints func(at netsim.Time, line string)
	// Enough, if not nil, is called periodically while a process computes. If it returns true, the process is
	// terminated. Use it to stop a run whose result is no longer needed.
	Enough func() bool
	// Path, if not nil, records the statements that the process executes. A program with a Path must not be used in
	// concurrent runs.
	Path *ExecutionPath

	module *compiledModule
}

// New creates a Program from the WebAssembly that the command netsim/program/build writes. It retains wasm, which must
// not be modified. Functions are compiled to machine code on their first call and are then listed in the user's cache
// directory; New compiles the listed ones immediately.
func New(wasm []byte) (*Program, error) {
	m, err := newCompiledModule(wasm, sharedCalledFunctions())
	if err != nil {
		return nil, err
	}
	return &Program{module: m}, nil
}

// With returns a copy of the program with other arguments.
func (p *Program) With(args ...string) *Program {
	other := *p
	other.Args = slices.Clone(args)
	return &other
}

// HasOpenedFileForWriting reports whether any process has opened a file for writing in any run so far, including
// processes of copies made by With.
func (p *Program) HasOpenedFileForWriting() bool { return p.module.openedForWriting.Load() }

// CompileTime returns the real time spent so far on generating the program's machine code. Some of it is spent during
// runs, so a real-time limit on a run should exclude it.
func (p *Program) CompileTime() time.Duration { return time.Duration(p.module.compileTime.Load()) }

func (p *Program) port() int {
	if p.Port == 0 {
		return 8080
	}
	return p.Port
}
