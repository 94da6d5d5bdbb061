package main

import (
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
)

// memoryLimit is how many bytes the container of the process may take; 0: no limit.
func memoryLimit() uint64 {
	groups, _ := os.ReadFile("/proc/self/cgroup") // none outside of Linux
	return containerMemory("/sys/fs/cgroup", string(groups))
}

// containerMemory is the least limit of memory of the control groups that a process is in; 0: none. root is where they are
// mounted, and groups is what /proc/self/cgroup says. In a container the mount may begin where the container does.
func containerMemory(root, groups string) (least uint64) {
	for line := range strings.Lines(groups) {
		// number:controllers:path; the second version has no controllers there, and may be mounted beside the first.
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 || parts[1] != "" && parts[1] != "memory" {
			continue
		}
		base, name := root, "memory.max"
		if parts[1] == "memory" {
			base, name = filepath.Join(root, "memory"), "memory.limit_in_bytes"
		}
		for path := filepath.Clean("/" + parts[2]); ; path = filepath.Dir(path) {
			if limit := readLimit(filepath.Join(base, path, name)); limit > 0 && (least == 0 || limit < least) {
				least = limit
			}
			if path == "/" {
				break
			}
		}
	}
	return least
}

// noLimit is what a limit of the first version says at least that is none, whatever the size of a page.
const noLimit = 1 << 60

// readLimit reads a limit; 0: there is none.
func readLimit(path string) uint64 {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	limit, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64) // not so for "max"
	if err != nil || limit >= noLimit {
		return 0
	}
	return limit
}

// programMemory approximates the resident bytes outside the Go runtime, mostly the pages of the executable.
const programMemory = 20 << 20

// setGCMemoryLimit sets the garbage collector's memory limit, unless GOMEMLIMIT has set it. Without one the heap grows to twice
// the live data. The limit leaves an eighth of most free, and up to a quarter if the program itself needs that.
func setGCMemoryLimit(limit uint64) {
	if limit > 0 && debug.SetMemoryLimit(-1) == math.MaxInt64 {
		debug.SetMemoryLimit(int64(limit - max(limit/8, min(limit/4, programMemory))))
	}
}
