//go:build unix && !linux

package main

import (
	"os/exec"
	"strconv"
	"strings"
)

func adoptOrphans() bool { return false }

// listProcesses returns the process table, or nothing if it is unavailable.
func listProcesses() (processes []processInfo) {
	ps := exec.Command("/bin/ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "pgid=", "-o", "stat=", "-o", "lstart=")
	ps.SysProcAttr = processAttributes(true) // so that Ctrl-C does not end it
	text, _ := ps.Output()                   // after an error, a part is better than nothing
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 5 {
			continue
		}
		var p processInfo
		p.pid, _ = strconv.Atoi(fields[0])
		p.parent, _ = strconv.Atoi(fields[1])
		p.group, _ = strconv.Atoi(fields[2])
		p.exited = strings.HasPrefix(fields[3], "Z")
		p.started = strings.Join(fields[4:], " ")
		if p.pid > 0 {
			processes = append(processes, p)
		}
	}
	return processes
}
