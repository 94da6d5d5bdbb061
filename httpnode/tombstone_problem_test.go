package httpnode

import "testing"

// machineWithTombstones is a machine whose tombstones have the given size.
type machineWithTombstones struct {
	fakeMachine
	size uint64
}

func (m *machineWithTombstones) TombstoneBytes() uint64 { return m.size }

func TestBlockedTombstonesAreReportedEarly(t *testing.T) {
	const mib = 1 << 20
	for _, test := range []struct {
		name              string
		down              int
		size, live, limit uint64
		wasPresent, want  bool
	}{
		{name: "all are up", down: -1, size: 90 * mib, live: 90 * mib, limit: 100 * mib},
		{name: "no tombstones in a full node", live: 110 * mib, limit: 100 * mib},
		{name: "few", size: 9 * mib, live: 9 * mib, limit: 100 * mib},
		{name: "few, but more before", size: 9 * mib, live: 9 * mib, limit: 100 * mib, wasPresent: true, want: true},
		{name: "a tenth of the memory", size: 11 * mib, live: 11 * mib, limit: 100 * mib, want: true},
		{name: "a tenth of what is left", size: 2 * mib, live: 92 * mib, limit: 100 * mib, want: true},
		{name: "few without a limit", size: 60 * mib},
		{name: "many without a limit", size: 70 * mib, want: true},
	} {
		m := &machineWithTombstones{fakeMachine{configuration: bootstrapConfig(1, "a:1", "b:1"), down: test.down}, test.size}
		got := findBlockedTombstones(m, &memoryMonitor{softLimit: test.limit, live: test.live}, test.wasPresent)
		if (got != nil) != test.want || got != nil && got.Member != "a:1" {
			t.Errorf("%s: got %+v", test.name, got)
		}
	}
}

// A node without a disk and a memory limit does not run monitorDiskAndMemory.
func TestBlockedTombstonesWithoutAnyLimit(t *testing.T) {
	m := &machineWithTombstones{fakeMachine{configuration: bootstrapConfig(1, testAddress, "a:1"), down: 1}, unlimitedRoom}
	n := fakeNode(t, m, Config{})
	wantMetrics(t, n, `problems{kind="tombstones-blocked"} 1`)
}
