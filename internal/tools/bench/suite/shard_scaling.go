package suite

import (
	"fmt"
	"time"
)

// shardScalingRecords is the number of records in each cluster of the row "shards".
const shardScalingRecords = 10_000

// setupShardScaling returns a round whose results are the processor time per request with 1, 2, 4 and 8 shards, and the
// ratio of the last to the first. The clusters run one after the other, because together they would have 45 nodes.
func setupShardScaling(sys *systemUnderTest) (roundFunc, error) {
	return func(length time.Duration) (out roundResult, err error) {
		for _, shards := range []int{1, 2, 4, 8} {
			micros, err := measureShards(sys.options, shards, 2*length)
			if err != nil {
				return out, fmt.Errorf("%d shards: %w", shards, err)
			}
			out.values = append(out.values, micros)
		}
		out.values = append(out.values, out.values[len(out.values)-1]/max(out.values[0], 0.001))
		return out, nil
	}, nil
}

// measureShards runs YCSB's workload A on a new cluster, and returns the median of its µs per request.
func measureShards(o options, shards int, length time.Duration) (float64, error) {
	sys := &systemUnderTest{options: o}
	defer sys.cleanup()
	if err := sys.useOwnDirectory("shards"); err != nil {
		return 0, err
	}
	target, err := startSequiturTarget(sys, shards, min(o.keys, shardScalingRecords))
	if err != nil {
		return 0, err
	}
	turns := make([]ycsbTurn, 1+(o.rounds+1)/2) // the first is the warm-up
	for i := range turns {
		if turns[i], err = target.runTurn(ycsbWorkloads[0], 0, length); err != nil {
			return 0, err
		}
	}
	return median(figuresOf(turns[1:], ycsbTurn.serverMicros)), nil
}
