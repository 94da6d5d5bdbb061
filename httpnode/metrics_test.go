package httpnode

import (
	"math"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// The handler only logs a duplicate or inconsistent series, so its response cannot show one.
func TestMetricsAreConsistent(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(metricsCollector{realNode(t, Config{})})
	if _, err := registry.Gather(); err != nil {
		t.Error(err)
	}
}

func TestOutcomesFollowStatuses(t *testing.T) {
	last := wire.Status(math.MaxUint8).String() // an undefined status has the name of the last one
	if got := wire.Status(outcomeInvalid - 1).String(); got != last {
		t.Errorf("outcomeInvalid follows the status %q, want %q", got, last)
	}
}
