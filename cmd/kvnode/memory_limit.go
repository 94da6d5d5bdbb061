package main

import (
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
)

// containerMemoryLimit returns the memory limit of the process's container in bytes, or 0 if there is none.
func containerMemoryLimit() uint64 {
	groups, _ := os.ReadFile("/proc/self/cgroup") // exists only on Linux
	return lowestCgroupMemoryLimit("/sys/fs/cgroup", string(groups))
}

// lowestCgroupMemoryLimit returns the lowest memory limit of a process's cgroups and their ancestors, or 0 if there is
// none. mountPoint is where the cgroup file system is mounted, and procCgroup is the content of /proc/self/cgroup. In a
// container, the mount point may be the container's own cgroup.
func lowestCgroupMemoryLimit(mountPoint, procCgroup string) (least uint64) {
	for line := range strings.Lines(procCgroup) {
		// Each line of /proc/self/cgroup has the form number:controllers:path. Cgroup v2 lists no controllers, and may
		// be mounted alongside v1.
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 || parts[1] != "" && parts[1] != "memory" {
			continue
		}
		base, name := mountPoint, "memory.max"
		if parts[1] == "memory" {
			base, name = filepath.Join(mountPoint, "memory"), "memory.limit_in_bytes"
		}
		for path := filepath.Clean("/" + parts[2]); ; path = filepath.Dir(path) {
			if limit := readCgroupLimit(filepath.Join(base, path, name)); limit > 0 && (least == 0 || limit < least) {
				least = limit
			}
			if path == "/" {
				break
			}
		}
	}
	return least
}

// cgroupUnlimited is the threshold at or above which a cgroup v1 memory limit means "unlimited". The exact value that
// the kernel reports depends on the page size.
const cgroupUnlimited = 1 << 60

// readCgroupLimit returns the limit in a cgroup file, or 0 if there is none.
func readCgroupLimit(path string) uint64 {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	limit, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64) // cgroup v2 writes "max" for no limit
	if err != nil || limit >= cgroupUnlimited {
		return 0
	}
	return limit
}

// nonRuntimeMemory approximates the resident bytes outside the Go runtime, mostly the pages of the executable.
const nonRuntimeMemory = 20 << 20

// setGCMemoryLimit sets the garbage collector's memory limit, unless GOMEMLIMIT has already set it. Without a limit,
// the heap grows to twice the live data. The collector's limit is 7/8 of the process's limit, or as little as 3/4 if
// more must be left for memory outside the Go runtime. With cgo, Pebble needs some more.
func setGCMemoryLimit(limit uint64, hasDisk bool) {
	if limit == 0 || debug.SetMemoryLimit(-1) != math.MaxInt64 {
		return
	}
	outside := max(limit/8, min(limit/4, nonRuntimeMemory))
	if hasDisk && !pebbleUsesGoHeap {
		outside += limit / 16 // two memtables and the block cache take up to a 64th each, and malloc keeps freed memory
	}
	debug.SetMemoryLimit(int64(limit - outside))
}
