package judgecmd

import (
	"testing"
	"testing/fstest"
)

func TestAvailableMemory(t *testing.T) {
	root := fstest.MapFS{}
	for _, step := range []struct {
		file, text string
		want       int64
	}{
		{"proc/self/cgroup", "4:memory:/old\n0::/pod/judge\n", 0},
		{"proc/meminfo", "MemTotal: 9999999 kB\nMemAvailable:   8388608 kB\n", 8 << 30},
		{"sys/fs/cgroup/pod/judge/memory.max", "max\n", 8 << 30},
		{"sys/fs/cgroup/pod/memory.max", "4294967296\n", 4 << 30},
		{"sys/fs/cgroup/memory/old/memory.limit_in_bytes", "2147483648\n", 2 << 30},
		{"proc/self/status", "VmSize:\t 1048576 kB\n", 2 << 30},
		{"proc/self/limits", "Max data size  unlimited  unlimited\nMax address space  3221225472  unlimited\n", 1 << 30},
	} {
		root[step.file] = &fstest.MapFile{Data: []byte(step.text)}
		if got := availableMemory(root); got != step.want {
			t.Errorf("after adding %s: %d, want %d", step.file, got, step.want)
		}
	}
}
