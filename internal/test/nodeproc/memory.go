package nodeproc

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// ResidentMemory returns the current and peak resident memory of a process in bytes, from /proc/PID/status. It
// returns zeros on systems other than Linux.
func ResidentMemory(pid int) (current, peak int64) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		n, _ := strconv.ParseInt(fields[1], 10, 64)
		switch fields[0] {
		case "VmRSS:":
			current = n << 10
		case "VmHWM:":
			peak = n << 10
		}
	}
	return current, peak
}
