//go:build !js && !wasip1

package suite

import (
	"context"
	"encoding/xml"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestZipfian compares the share of the lowest ranks with the sums of their weights.
func TestZipfian(t *testing.T) {
	const draws = 100_000
	z, random := newZipfian(), rand.New(rand.NewPCG(1, 2))
	if math.Abs(z.total-26.469) > 0.001 {
		t.Errorf("the weights add up to %v, want 26.469", z.total)
	}
	for ranks, want := range map[uint64]float64{1: 0.0378, 2: 0.0568, 1000: 0.292, 1_000_000: 0.581} {
		below := 0.0
		for range draws {
			if z.rank(random) < ranks {
				below++
			}
		}
		if got := below / draws; math.Abs(got/want-1) > 0.05 {
			t.Errorf("the first %d ranks get %.4f of the draws, want %.4f", ranks, got, want)
		}
	}
}

// faultyStore is a RecordClient with at most one defect.
type faultyStore struct {
	mu       sync.Mutex
	values   map[string]string
	defect   string
	modified bool
}

func (s *faultyStore) Close() {}

func (s *faultyStore) Load(_ context.Context, records map[string]string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.values, records)
	return nil
}

func (s *faultyStore) Read(_ context.Context, key string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch s.defect {
	case "fails":
		return "", errors.New("unavailable")
	case "returns nothing":
		return "", nil
	case "returns another record":
		return recordValue(-1, 0), nil
	}
	return s.values[key], nil
}

func (s *faultyStore) Write(ctx context.Context, key, value string) error {
	if s.defect == "drops updates" {
		return nil
	}
	return s.Load(ctx, map[string]string{key: value})
}

func (s *faultyStore) Modify(_ context.Context, key string, change func(string) (string, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, err := change(s.values[key])
	if s.modified || s.defect != "loses one increment" {
		s.values[key] = value
	}
	s.modified = true
	return err
}

func TestYCSBVerifiesResults(t *testing.T) {
	tier.Slow(t)
	for _, test := range []struct{ defect, workloads, want string }{
		{"none", "A F B F C", ""},
		{"fails", "C", "unavailable"},
		{"returns nothing", "C", "no client has written"},
		{"returns another record", "C", "no client has written"},
		{"drops updates", "A", "acknowledged writes are lost"},
		{"loses one increment", "F", "acknowledged writes are lost"},
	} {
		t.Run(test.defect, func(t *testing.T) {
			workloads, err := selectYCSBWorkloads(strings.Fields(test.workloads))
			if err != nil {
				t.Fatal(err)
			}
			target, err := newYCSBTarget(&systemUnderTest{options: tiny(t)}, &faultyStore{values: map[string]string{}, defect: test.defect}, newRecords(3))
			for i := 0; i < len(workloads) && err == nil; i++ {
				_, err = target.runTurn(workloads[i], 0, time.Millisecond)
			}
			expect(t, err, test.want)
		})
	}
}

// TestLatencyStartsWhenDue checks that a stall counts for every request that it delays, and that overload ends in time.
func TestLatencyStartsWhenDue(t *testing.T) {
	for name, test := range map[string]struct {
		stall, median time.Duration
		requests      int
	}{
		"steady":     {0, 0, 1000},
		"stalls":     {800 * time.Millisecond, 301 * time.Millisecond, 1000},
		"overloaded": {3 * time.Second, 2501 * time.Millisecond, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			stall := test.stall
			counts, took, err := load.AtRate(1, 1000, time.Second, func(int) error {
				time.Sleep(stall)
				stall = 0
				return nil
			})
			turn := ycsbTurn{requests: counts.Total(), took: counts.Took, latencies: took}
			if got := turn.latencies.quantile(0.5).Round(time.Millisecond); err != nil || got != test.median || turn.requests != test.requests {
				t.Errorf("%s: %d requests with the median %v and the error %v, want %d with %v", name, turn.requests, got, err, test.requests, test.median)
			}
		})
	}
}

func TestCurvesFitThePlot(t *testing.T) {
	point := func(rate int, p99 time.Duration) ycsbTurn {
		return ycsbTurn{requests: rate, took: time.Second, latencies: latencies{p99}}
	}
	c := &ycsbComparison{entrants: []*ycsbEntrant{{title: "<a>", curve: []ycsbTurn{point(1000, 100*time.Microsecond), point(25_000, time.Second)}}, {title: "failed"}}}
	var picture struct {
		Lines []struct {
			Points string `xml:"points,attr"`
		} `xml:"polyline"`
	}
	if err := xml.Unmarshal(c.drawCurves(ycsbWorkloads[0]), &picture); err != nil {
		t.Fatal(err)
	}
	if want := "94.8,360.0 690.0,70.0"; len(picture.Lines) != 2 || picture.Lines[0].Points != want {
		t.Errorf("the curves are %v, want %s and an empty one", picture.Lines, want)
	}
}
