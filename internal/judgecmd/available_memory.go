package judgecmd

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
)

// availableMemory returns the number of bytes that the process can use, according to the Linux files below root: the
// least of the free memory, the limits of its cgroups, and its resource limits. It returns 0 if none is known.
func availableMemory(root fs.FS) int64 {
	find := func(file, pattern string) string {
		text, _ := fs.ReadFile(root, file) // a missing file sets no limit
		if match := regexp.MustCompile("(?m)^" + pattern).FindSubmatch(text); match != nil {
			return string(match[1])
		}
		return ""
	}
	number := func(file, label string) int64 {
		n, _ := strconv.ParseInt(find(file, label+`\s*(\d+)`), 10, 64)
		return n
	}
	limits := []int64{number("proc/meminfo", "MemAvailable:") << 10}
	for limit, used := range map[string]string{"Max address space": "VmSize:", "Max data size": "VmData:"} {
		if n := number("proc/self/limits", limit); n > 0 {
			// The runtime never unmaps memory, so the space of outgrown slices counts, too.
			limits = append(limits, max(1, (n-number("proc/self/status", used)<<10)/2))
		}
	}
	for controller, file := range map[string]string{"": "memory.max", "memory": "memory.limit_in_bytes"} {
		for group := path.Clean("/" + find("proc/self/cgroup", `\d+:`+controller+":(.*)")); ; group = path.Dir(group) {
			if limits = append(limits, number(path.Join("sys/fs/cgroup", controller, group, file), "")); group == "/" {
				break
			}
		}
	}
	if limits = slices.DeleteFunc(limits, func(n int64) bool { return n == 0 }); len(limits) == 0 {
		return 0
	}
	return max(slices.Min(limits), minMemory)
}
