package main

import (
	"bytes"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// adoptOrphans makes this process the parent of every descendant whose own parent exits, and reports whether it could.
func adoptOrphans() bool {
	const setChildSubreaper = 36 // PR_SET_CHILD_SUBREAPER
	_, _, failure := syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0)
	return failure == 0
}

// listProcesses returns the process table, or nothing if it is unavailable.
func listProcesses() (processes []processInfo) {
	self, ownSession, ok := readProcess("self")
	if !ok || self.pid != os.Getpid() { // /proc may belong to another pid namespace
		return nil
	}
	entries, _ := os.ReadDir("/proc") // after an error, a part is better than nothing
	for _, entry := range entries {
		if name := entry.Name(); name[0] < '0' || name[0] > '9' {
			continue
		}
		if p, session, ok := readProcess(entry.Name()); ok {
			p.detached = session != ownSession
			processes = append(processes, p)
		}
	}
	return processes
}

// readProcess parses /proc/NAME/stat. ok is false if the process is gone.
func readProcess(name string) (p processInfo, session string, ok bool) {
	// The indexes of the fields after the program's name, which is in parentheses and may contain any character.
	const stateField, parentField, groupField, sessionField, threadsField, startField = 0, 1, 2, 3, 17, 19
	text, err := os.ReadFile("/proc/" + name + "/stat")
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if err != nil || len(fields) <= startField {
		return p, "", false
	}
	pid, _, _ := bytes.Cut(text, []byte(" "))
	p.pid, _ = strconv.Atoi(string(pid))
	p.parent, _ = strconv.Atoi(fields[parentField])
	p.group, _ = strconv.Atoi(fields[groupField])
	p.started = fields[startField]
	p.exited = fields[stateField] == "Z" && fields[threadsField] == "1" // the first thread may exit before the others
	return p, fields[sessionField], p.pid > 0
}
