package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// benchSoak runs the soak test: a cluster in three regions serves clients through an upgrade and through faults. Every
// shard keeps a quorum throughout, so no call may fail. Only the outcome of a causal write may be unknown.
func benchSoak(o options, w io.Writer) (err error) {
	if o.rate < 1 || o.period < 2*samplingInterval {
		return fmt.Errorf("-rate must be positive and -for at least %v, got %d and %v", 2*samplingInterval, o.rate, o.period)
	}
	if o.dataMiB < 1 {
		return fmt.Errorf("-data must be positive, got %d", o.dataMiB)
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
	c.earlier = o.baseKvnode
	operator := &soakOperator{cluster: c, kvnode: o.kvnode, shards: soakShards}
	if slices.ContainsFunc(faults, func(f soakFault) bool { return f.kind == wrongClockFault }) {
		if operator.shifted, err = buildShiftedKvnode(ctx, o.scratch); err != nil {
			return err
		}
	}
	if err := c.bootstrap(cmp.Or(o.baseKvnode, o.kvnode)); err != nil {
		return err
	}
	fmt.Fprintf(w, "writing %d MiB for nodes with a limit of %d MiB\n", o.dataMiB, soakMemoryMiB)
	documents, err := writeDocuments(c, o.dataMiB)
	if err != nil {
		return err
	}
	record := newSoakRecord(w)
	operator.record = record
	fmt.Fprintf(w, "soak test with %d nodes in %d regions, %v apart, for %v from %s\n",
		soakNodes, soakRegions, regionLink.RoundTrip, o.period, record.begin.Format("15:04:05.000"))
	for i, address := range c.Advertised {
		fmt.Fprintf(w, "node %d is %s in %s\n", i+1, address, regionName(i%soakRegions))
	}
	clients, err := newSoakLoad(ctx, c, record, documents)
	if err != nil {
		return err
	}
	defer clients.close()
	sampling := load.NewGroup(ctx, nil)
	sampling.RepeatAfter(samplingInterval, samplingInterval, func(int) error {
		record.sampleProcessMetrics(c)
		return nil
	})
	stopLoad := clients.start(o.rate)

	if o.baseKvnode != "" {
		err = operator.upgrade(o.baseKvnode, o.period)
	}
	if err == nil {
		// The upgrade can outlast a short test, which must still inject faults.
		err = operator.injectFaults(faults, time.Now().Add(max(o.period-time.Since(record.begin), o.period/2)))
	}
	stopLoad()
	sampling.Stop()
	if err == nil {
		err = record.during("final checks", "final checks", func() error { return clients.checkFinalState(c, o.kvnode) })
	}
	clients.watchers.Stop()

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
