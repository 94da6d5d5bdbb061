package httpnode

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

// locatedConfig returns a configuration with a member n1, n2, ... for each REGION/ZONE in locations.
func locatedConfig(locations string) *view.Configuration {
	f := view.BootstrapProposal{ShardCount: 1}
	for i, location := range strings.Fields(locations) {
		region, zone, _ := strings.Cut(location, "/")
		f.Founders = append(f.Founders, view.InitialMember{Address: fmt.Sprint("n", i+1), Life: view.IncarnationID(i + 1), Location: view.Location{Region: region, Zone: zone}})
	}
	c := view.InitialConfiguration(f)
	c.MinRelease = release.Formats
	return c
}

func TestPlacementMistakes(t *testing.T) {
	for _, test := range []struct {
		locations, leaderRegion string
		want                    []string
	}{
		{"/ / /", "", nil},
		{"eu/a eu/a us/A /", "us", nil},
		{"us/a eu/a", "EU", []string{`LEADER_REGION is "EU", but the members' regions are ["eu" "us"]`}},
		{"/eu /us", "eu", []string{"no member has a REGION"}},
		{"/a /a /A /b", "", []string{`the zones "a" (n1) and "A" (n3) differ only in case`}},
		{"eu/a EU/a", "eu", []string{`the regions "eu" (n1) and "EU" (n2)`}},
		{"eu/süd EU/SÜD", "", []string{"the regions", "the zones"}},
	} {
		got := placementMistakes(new(placementMonitor).locatedMembers(locatedConfig(test.locations)), test.leaderRegion)
		if !slices.EqualFunc(got, test.want, strings.Contains) {
			t.Errorf("%s with the leader region %q: got %q, want %q", test.locations, test.leaderRegion, got, test.want)
		}
	}
}

func TestPlacementMistakesWaitForMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged bytes.Buffer
		p := &placementMonitor{logger: slog.New(slog.NewTextHandler(&logged, nil)), address: "n1", location: view.Location{Region: "us"}, leaderRegion: "eu"}
		step := func(name string, c *view.Configuration, wait time.Duration, mistakes, lines int) {
			t.Helper()
			p.update(c)
			time.Sleep(wait)
			synctest.Wait()
			p.mu.Lock()
			text := logged.String()
			p.mu.Unlock()
			if got := p.current(); len(got) != mistakes || strings.Count(text, "\n") != lines {
				t.Errorf("%s: got %q and the log %q; want %d mistakes and %d lines", name, got, text, mistakes, lines)
			}
		}
		invited, old := locatedConfig("us /"), locatedConfig("us")
		invited.Members[1].Life, old.MinRelease = 0, 0
		step("before the bootstrap", nil, time.Minute, 0, 0)
		step("before the upgrade", old, time.Minute, 0, 0)
		step("this node has moved", locatedConfig("asia"), time.Minute, 0, 0)
		step("alone", locatedConfig("us"), 2*time.Second, 0, 0)
		step("invited", invited, time.Minute, 0, 0)
		step("joined", locatedConfig("us /"), 2*time.Second, 0, 0)
		step("located", locatedConfig("us eu"), time.Minute, 0, 0)
		step("moved away", locatedConfig("us us"), 2*time.Second, 0, 0)
		step("another change of the configuration", locatedConfig("us us"), 2*time.Second, 1, 1)
		step("another member", locatedConfig("us us us"), time.Minute, 1, 1)
		step("corrected", locatedConfig("us us eu"), time.Minute, 0, 1)
		step("repeated", locatedConfig("us us us"), time.Minute, 1, 2)
		p.update(locatedConfig("us US"))
		p.close()
		step("closed", nil, time.Minute, 0, 2)
	})
}
