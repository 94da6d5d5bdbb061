package health_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/health"
)

// disk feeds the syncs of a lone node to its monitor.
type disk struct {
	*health.Monitor
	now      time.Duration
	position uint64
}

func newDisk() *disk { return &disk{Monitor: newMonitor(0, 1, 0, nil)} }

// pass lets time pass, with a step in each heartbeat interval. The last step learns that all records are durable.
func (d *disk) pass(duration time.Duration, durable uint64) {
	for end := d.now + duration; d.now < end; {
		if d.now = min(d.now+heartbeat, end); d.now == end {
			durable = d.position
		}
		d.Measure(d.now, durable, false)
		d.Update(d.now)
	}
}

func (d *disk) idle(duration time.Duration) { d.pass(duration, d.position) }

func (d *disk) sync(count int, latency time.Duration) {
	for range count {
		d.position++
		d.Wrote(d.now, d.position, d.position-1)
		d.pass(latency, d.position-1)
	}
}

func (d *disk) latency() time.Duration {
	if report := d.Report(0); report != nil {
		return report.SyncLatency
	}
	return 0
}

func TestDiskLevels(t *testing.T) {
	for _, test := range []struct {
		latency, reported time.Duration
		impairment        int
	}{
		{1 * ms, 0, 0},
		{62 * ms, 0, 0},
		{63 * ms, 62500 * time.Microsecond, 1},
		{125 * ms, 125 * ms, 2},
		{300 * ms, 250 * ms, 3},
		{1500 * ms, time.Second, 5},
		{time.Minute, 8 * time.Second, 8},
	} {
		d := newDisk()
		d.sync(30, test.latency)
		impairment, _ := d.Impairment(0)
		if d.latency() != test.reported || impairment != test.impairment || d.HasSlowDisk(0) != (impairment >= health.Margin) {
			t.Errorf("syncs of %v are reported as %v, impairment %d, slow %t; want %v and %d",
				test.latency, d.latency(), impairment, d.HasSlowDisk(0), test.reported, test.impairment)
		}
	}
}

func TestDiskLevelChangesRarely(t *testing.T) {
	for _, test := range []struct {
		name string
		run  func(d *disk)
		want time.Duration
	}{
		{"isolated slow syncs do not count", func(d *disk) {
			for range 10 {
				d.sync(1, 400*ms)
				d.sync(1, ms)
			}
		}, 0},
		{"consecutive ones count with the fastest of them", func(d *disk) { d.sync(1, 130*ms); d.sync(1, 400*ms) }, 125 * ms},
		{"a sync that hangs counts before it ends", func(d *disk) {
			d.Wrote(0, 1, 0)
			d.pass(time.Second, 0)
		}, time.Second},
		{"a pause of the process does not count", func(d *disk) {
			d.Wrote(0, 1, 0)
			d.now, d.position = time.Minute, 1
			d.Resume(d.now)
			d.idle(ms)
		}, 0},
		{"the level stays for four seconds", func(d *disk) { d.sync(2, 300*ms); d.sync(400, 10*ms) }, 250 * ms},
		{"and then falls", func(d *disk) { d.sync(2, 300*ms); d.sync(401, 10*ms) }, 0},
		{"to that of the latest sync", func(d *disk) { d.sync(2, 600*ms); d.sync(31, 130*ms) }, 125 * ms},
		{"an occasional slow sync keeps it", func(d *disk) {
			d.sync(2, 300*ms)
			for range 5 {
				d.sync(300, 10*ms)
				d.sync(1, 300*ms)
			}
		}, 250 * ms},
		{"it is forgotten without writes", func(d *disk) { d.sync(2, 300*ms); d.idle(5 * time.Second) }, 0},
	} {
		d := newDisk()
		if test.run(d); d.latency() != test.want {
			t.Errorf("%s: got %v, want %v", test.name, d.latency(), test.want)
		}
	}
}

// An idle node tests its disk regularly, and a slow one more often, so that it stays impaired while the disk is slow,
// and no longer.
func TestIdleDiskIsTested(t *testing.T) {
	d := newDisk()
	idle := func(latency time.Duration) (writes int) {
		for range 40 {
			if d.idle(heartbeat); d.NeedsWrite(d.now) {
				writes++
				d.sync(1, latency)
			}
			if latency > 125*ms && !d.HasSlowDisk(0) {
				t.Fatalf("the slow disk is forgotten at %v", d.now)
			}
		}
		return writes
	}
	if writes := idle(ms); writes != 5 {
		t.Errorf("a fast disk gets %d writes in 20s, want 5", writes)
	}
	d.sync(2, 300*ms)
	if writes := idle(300 * ms); writes != 10 {
		t.Errorf("a slow disk gets %d writes in 20s, want 10", writes)
	}
	if writes := idle(ms); writes != 5 || d.HasSlowDisk(0) {
		t.Errorf("a disk that has recovered gets %d writes; slow: %t", writes, d.HasSlowDisk(0))
	}
}
