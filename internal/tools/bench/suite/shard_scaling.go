package suite

import (
	"fmt"
	"slices"
	"time"
)

// The row "shards" measures two loads. At the same rate per shard, commands share their syncs and messages equally in
// every cluster, so the result shows the work that grows with the number of shards. With a fixed number of callers at
// full speed, it mostly shows lost batching: the shards divide the callers among them, and their processes take the
// cores away from the load generator.

const (
	shardScalingRecords = 10_000 // in each cluster
	ratePerShard        = 150    // requests per second; eight shards must not saturate two cores, or they would batch more
)

// setupShardScaling returns a round whose results are, for each load, the processor time per request with 1, 2, 4 and 8
// shards, and the ratio of the last to the first. The clusters run one after the other, because together they would
// have 45 nodes.
func setupShardScaling(sys *systemUnderTest) (roundFunc, error) {
	return func(length time.Duration) (roundResult, error) {
		var paced, saturated []float64
		for _, shards := range []int{1, 2, 4, 8} {
			atRate, atFullSpeed, err := measureShards(sys.options, shards, 2*length)
			if err != nil {
				return roundResult{}, fmt.Errorf("%d shards: %w", shards, err)
			}
			paced, saturated = append(paced, atRate), append(saturated, atFullSpeed)
		}
		return roundResult{values: slices.Concat(withGrowth(paced), withGrowth(saturated))}, nil
	}, nil
}

// withGrowth appends the ratio of the last value to the first.
func withGrowth(values []float64) []float64 {
	return append(values, values[len(values)-1]/max(values[0], 0.001))
}

// measureShards runs YCSB's workload A on a new cluster, and returns the median of its µs per request for each load.
func measureShards(o options, shards int, length time.Duration) (atRate, atFullSpeed float64, err error) {
	sys := &systemUnderTest{options: o}
	defer sys.cleanup()
	if err := sys.useOwnDirectory("shards"); err != nil {
		return 0, 0, err
	}
	target, err := startSequiturTarget(sys, shards, min(o.keys, shardScalingRecords))
	if err != nil {
		return 0, 0, err
	}
	measure := func(rate float64, count int) (micros float64, err error) {
		turns := make([]ycsbTurn, count)
		for i := range turns {
			if turns[i], err = target.runTurn(ycsbWorkloads[0], rate, length); err != nil {
				return 0, err
			}
		}
		return median(figuresOf(turns, ycsbTurn.serverMicros)), nil
	}
	if _, err := measure(0, 1); err != nil { // a warm-up, in which the client learns the shard of each slot
		return 0, 0, err
	}
	if atFullSpeed, err = measure(0, (o.rounds+1)/2); err != nil {
		return 0, 0, err
	}
	atRate, err = measure(float64(shards*ratePerShard), (o.rounds+1)/2)
	return atRate, atFullSpeed, err
}
