package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

// benchSoak runs the soak test: a cluster in three regions serves default clients through an upgrade and through
// faults. Every shard keeps a quorum throughout, so no call may fail.
func benchSoak(o options, w io.Writer) (err error) {
	if o.rate < 1 || o.period < 2*samplingInterval {
		return fmt.Errorf("-rate must be positive and -for at least %v, got %d and %v", 2*samplingInterval, o.rate, o.period)
	}
	faults, err := selectSoakFaults(o.only)
	if err != nil {
		return err
	}
	if o.baseKvnode == "" && o.base != "" {
		if o.baseKvnode, err = buildEarlierKvnode(o); err != nil {
			return err
		}
	}
	logs, err := os.MkdirTemp("", "soak-logs")
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "the logs of the nodes are in %s, which is kept if the test fails\n", logs)
	if err = runSoak(o, faults, logs, w); err != nil && !errors.Is(err, errTargetMissed) {
		return fmt.Errorf("%w\nthe logs of the nodes are in %s", err, logs)
	}
	return cmp.Or(os.RemoveAll(logs), err)
}

func runSoak(o options, faults []soakFault, logs string, w io.Writer) (err error) {
	ctx, cancel := context.WithCancel(o.ctx)
	defer cancel()
	c, err := newSoakCluster(ctx, o.data, logs)
	if err != nil {
		return err
	}
	defer c.stop()
	if err := c.bootstrap(cmp.Or(o.baseKvnode, o.kvnode)); err != nil {
		return err
	}
	record := newSoakRecord(w)
	fmt.Fprintf(w, "soak test with %d nodes in %d regions, %v apart, for %v from %s\n",
		soakNodes, soakRegions, regionLink.RoundTrip, o.period, record.begin.Format("15:04:05.000"))
	for i, address := range c.Advertised {
		fmt.Fprintf(w, "node %d is %s in %s\n", i+1, address, regionName(i%soakRegions))
	}
	load, err := newSoakLoad(ctx, c, record)
	if err != nil {
		return err
	}
	defer load.close()
	loaded, stopSampling := context.WithCancel(ctx)
	var sampling sync.WaitGroup
	sampling.Go(func() { repeatEvery(loaded, samplingInterval, func() { record.sampleProcessMetrics(c) }) })
	stopLoad := load.start(o.rate)

	operator := &soakOperator{cluster: c, record: record, kvnode: o.kvnode, shards: soakShards}
	if o.baseKvnode != "" {
		err = operator.upgrade(o.baseKvnode, o.period)
	}
	if err == nil {
		// The upgrade can outlast a short test, which must still inject faults.
		err = operator.injectFaults(faults, time.Now().Add(max(o.period-time.Since(record.begin), o.period/2)))
	}
	stopLoad()
	stopSampling()
	sampling.Wait()
	if err == nil {
		err = record.during("final checks", "final checks", func() error { return load.checkFinalState(c, o.kvnode) })
	}
	load.stopWatches()

	verdict := record.reportVerdict(err)
	failure := verdict
	if errors.Is(verdict, errTargetMissed) {
		failure = nil
	}
	if err := record.writeCharts(o.picture, failure); err != nil {
		return errors.Join(failure, err)
	}
	fmt.Fprintf(w, "charts written to %s\n", o.picture)
	return verdict
}

// repeatEvery calls fn after each interval, until ctx is done.
func repeatEvery(ctx context.Context, interval time.Duration, fn func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-ticker.C:
			fn()
		}
	}
}

// sleepUnlessDone waits until d has passed or ctx is done.
func sleepUnlessDone(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
