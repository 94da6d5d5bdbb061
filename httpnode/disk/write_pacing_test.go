package disk

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

func TestPausesFollowBacklogAndBytes(t *testing.T) {
	for _, test := range []struct {
		sublevels, commits, size int
		want                     time.Duration
	}{
		{unpacedSublevels, 10, 8 * pacingBytes, 0},
		{unpacedSublevels + 10, 1, 8 * pacingBytes, 80 * pausePerSublevel},
		{unpacedSublevels + 10, 8 << 10, pacingBytes >> 10, 80 * pausePerSublevel},
		{unpacedSublevels + 10, 1, pacingBytes - 1, 0},
		{maxSublevels, 1, 100 * pacingBytes, maxPause},
	} {
		p, total := writePacer{sublevels: func() int { return test.sublevels }}, time.Duration(0)
		for range test.commits {
			total += p.pauseBefore(test.size)
		}
		if total != test.want {
			t.Errorf("%d commits of %d bytes at %d sublevels pause for %v, want %v", test.commits, test.size, test.sublevels, total, test.want)
		}
	}
}

func TestPacingOfLargeValues(t *testing.T) {
	p := writePacer{sublevels: func() int { return 20 }, memory: 128 << 20}
	for _, test := range []struct {
		size int
		want time.Duration
	}{{1 << 20, 4 * pausePerLargeSublevel}, {1 << 10, 0}} {
		p.noteRecords([]core.Record{{Value: make([]byte, test.size)}})
		if got := p.pauseBefore(pacingBytes); got != test.want {
			t.Errorf("with values of %d bytes, the pause is %v, want %v", test.size, got, test.want)
		}
	}
}
