package main

import (
	"os"
	"path/filepath"
	"testing"
)

// TestContainerMemory reads cgroup v1 and v2 limits, inside and outside containers.
func TestContainerMemory(t *testing.T) {
	for _, test := range []struct {
		name, groups string
		files        map[string]string
		want         uint64
	}{
		{"none", "0::/\n", nil, 0},
		{"version 2, in a container", "0::/\n", map[string]string{"memory.max": "100663296\n"}, 100663296},
		{"version 2, no limit", "0::/\n", map[string]string{"memory.max": "max\n"}, 0},
		{"version 2, a limit further up", "0::/kubepods/pod/node\n",
			map[string]string{"kubepods/pod/node/memory.max": "max\n", "kubepods/pod/memory.max": "2000\n", "kubepods/memory.max": "3000\n"}, 2000},
		{"version 1, in a container", "9:cpu:/docker/1\n4:memory:/docker/1\n0::/\n", map[string]string{"memory/memory.limit_in_bytes": "5000\n", "cpu/memory.limit_in_bytes": "1\n"}, 5000},
		{"version 1, outside", "4:memory:/docker/1\n",
			map[string]string{"memory/memory.limit_in_bytes": "9223372036854771712\n", "memory/docker/1/memory.limit_in_bytes": "6000\n"}, 6000},
		{"nonsense", "memory\n:::\n4:memory:../..\n", map[string]string{"memory/memory.limit_in_bytes": "-1\n"}, 0},
	} {
		root := t.TempDir()
		for name, text := range test.files {
			path := filepath.Join(root, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := lowestCgroupMemoryLimit(root, test.groups); got != test.want {
			t.Errorf("%s: %d, want %d", test.name, got, test.want)
		}
	}
}
