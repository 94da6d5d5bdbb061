package main

import (
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
)

// memoryLimit returns the memory limit of the process's container in bytes, or 0 if there is none.
func memoryLimit() uint64 {
	groups, _ := os.ReadFile("/proc/self/cgroup") // exists only on Linux
	return containerMemory("/sys/fs/cgroup", string(groups))
}

// containerMemory returns the lowest memory limit of a process's cgroups and their ancestors, or 0 if there is none.
// root is the cgroup mount point, and groups is the content of /proc/self/cgroup. In a container, the mount point may
// be the container's own cgroup.
func containerMemory(root, groups string) (least uint64) {
	for line := range strings.Lines(groups) {
		// A line is number:controllers:path. Cgroup v2 lists no controllers, and may be mounted alongside v1.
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

// noLimit is the value from which a cgroup v1 limit means "unlimited". The exact value depends on the page size.
const noLimit = 1 << 60

// readLimit returns the limit in a cgroup file, or 0 if there is none.
func readLimit(path string) uint64 {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	limit, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64) // fails for "max"
	if err != nil || limit >= noLimit {
		return 0
	}
	return limit
}

// programMemory approximates the resident bytes outside the Go runtime, mostly the pages of the executable.
const programMemory = 20 << 20

// setGCMemoryLimit sets the garbage collector's memory limit, unless GOMEMLIMIT has set it. Without one the heap
// grows to twice the live data. It leaves an eighth of limit free, and up to a quarter if the program itself needs
// that.
func setGCMemoryLimit(limit uint64) {
	if limit > 0 && debug.SetMemoryLimit(-1) == math.MaxInt64 {
		debug.SetMemoryLimit(int64(limit - max(limit/8, min(limit/4, programMemory))))
	}
}
