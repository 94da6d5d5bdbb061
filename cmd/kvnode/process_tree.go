package main

import (
	"os"
	"os/exec"
	"slices"
)

// processID identifies a process, even if the system reuses its pid.
type processID struct {
	pid     int
	started string // in any format of the system
}

// processInfo is an entry of the system's process table.
type processInfo struct {
	processID
	parent, group int
	exited        bool // it is a zombie
	detached      bool // it is known to be in another session than this process, as a daemon is
}

// signal sends s to the process.
func (p processInfo) signal(s os.Signal) error {
	process, err := os.FindProcess(p.pid)
	if err != nil {
		return err
	}
	defer func() { _ = process.Release() }()
	return process.Signal(s)
}

// processTree tracks a command and all processes that it starts, directly or not.
//
// A process group would not do. On a terminal, the command must share the group of its pipeline or script, because only
// one group can read the terminal and get Ctrl-C. Moreover, programs such as timeout start groups of their own.
type processTree struct {
	command  *exec.Cmd
	ownGroup bool               // the command leads a process group
	adopts   bool               // the orphans of the tree become children of this process
	members  map[processID]bool // as of the last scan
}

// startProcessTree starts command. If mayAdopt is true, this process must start no other children, because it would take
// them for orphans of the tree.
func startProcessTree(command *exec.Cmd, ownGroup, mayAdopt bool) (*processTree, error) {
	// A shell passes its children on to the program that it executes. Their orphans would look like the command's.
	hasChildren := slices.ContainsFunc(listProcesses(), func(p processInfo) bool { return p.parent == os.Getpid() && !p.exited })
	t := &processTree{command: command, ownGroup: ownGroup, adopts: mayAdopt && !hasChildren && adoptOrphans()}
	command.SysProcAttr = processAttributes(ownGroup)
	return t, command.Start()
}

// scan returns the running processes of the tree, and reaps its orphans that have exited. Without adoption, it finds an
// orphan only if that is in the command's own group, or if an earlier scan has seen it.
func (t *processTree) scan() []processInfo {
	if running := t.scanOnce(); len(running) > 0 {
		return running
	}
	return t.scanOnce() // a process may have started a child and exited during the first scan
}

func (t *processTree) scanOnce() (running []processInfo) {
	self := os.Getpid()
	root := t.command.Process.Pid
	children := map[int][]processInfo{}
	var found []processInfo
	for _, p := range listProcesses() {
		isChild := p.parent == self && (p.pid == root || t.adopts)
		if isChild || t.members[p.processID] || t.isInOwnGroup(p) {
			found = append(found, p)
		} else {
			children[p.parent] = append(children[p.parent], p)
		}
		if isChild && p.exited && p.pid != root { // exec.Cmd waits for the root
			reap(p.pid)
		}
	}
	t.members = map[processID]bool{}
	for i := 0; i < len(found); i++ {
		t.members[found[i].processID] = true
		found = append(found, children[found[i].pid]...)
		delete(children, found[i].pid)
	}
	return slices.DeleteFunc(found, func(p processInfo) bool { return p.exited })
}

// isInOwnGroup reports whether the command has its own process group, and p is in it.
func (t *processTree) isInOwnGroup(p processInfo) bool {
	return t.ownGroup && p.group == t.command.Process.Pid
}

// receivesForwarded reports whether forward reaches p.
func (t *processTree) receivesForwarded(p processInfo) bool {
	return p.pid == t.command.Process.Pid || t.isInOwnGroup(p)
}

// forward sends s to the command, and to its process group if it has its own.
func (t *processTree) forward(s os.Signal) {
	if !t.adopts {
		t.scan() // the signal may leave orphans
	}
	signalCommand(t.command, s)
}
