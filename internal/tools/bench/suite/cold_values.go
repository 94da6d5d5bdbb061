package suite

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

const (
	coldValueSize = 16 << 10
	smallLimit    = 96 << 20 // the memory limit of most rows in this file
	dataPerLimit  = 8        // the usual ratio of data to the memory limit
	hotValueSize  = 100      // large enough to be ejected
)

// coldValueRows returns the benchmarks of nodes that have more data than memory.
func coldValueRows() []benchmarkRow {
	ours := []systemColumn{colTree, colBase}
	return []benchmarkRow{
		{"hot-get", ours, normalRounds, setupHotGet, []reportedMetric{cost("server's µs per GET of a hot value, beside cold ones")}},
		{"fitting-put", ours, normalRounds, setupFittingPut, []reportedMetric{cost("server's µs per PUT while everything fits")}},
		{"cold", ours, singleRound, measuredOnce(measureColdValues), []reportedMetric{
			cost("server's µs per PUT of 16 KiB while ejecting: new keys"),
			cost("overwrites"),
			cost("server's µs per GET of a cold value of 16 KiB"),
			cost("restart with 1 GiB, in seconds of processor time"),
			cost("in seconds"),
		}},
		capacityRow(16, 32),
		capacityRow(1, 4),
		{"peak-memory", []systemColumn{colTree}, singleRound, measuredOnce(measurePeakMemory), []reportedMetric{
			cost("peak memory ÷ limit, with data of 8 times the limit: writes and reads"),
			cost("restart"),
			cost("restore"),
			cost("copying to a new replica"),
		}},
		{"ycsb-cold", []systemColumn{colTree, colEtcd}, longRounds, setupColdYCSB, []reportedMetric{
			gain("requests per second of YCSB B with values of 4 KiB, in containers"),
			cost("memory of a container, in MiB"),
			gain("data ÷ that memory"),
		}},
	}
}

// measuredOnce returns the setup of a row whose single round does all the work.
func measuredOnce(measure func(*systemUnderTest) (roundResult, error)) func(*systemUnderTest) (roundFunc, error) {
	return func(sys *systemUnderTest) (roundFunc, error) {
		return func(time.Duration) (roundResult, error) { return measure(sys) }, nil
	}
}

// limitedNode is a cluster of one node on disk, with its clients.
type limitedNode struct {
	*cluster
	clients datasetClients
}

// startLimitedNode starts a node with a memory limit in bytes, or without one if limit is 0.
func (sys *systemUnderTest) startLimitedNode(limit int) (*limitedNode, error) {
	if limit > 0 {
		sys.env = []string{fmt.Sprint("MAX_MEMORY=", limit)}
	}
	s, err := sys.startCluster(1, 1, true)
	if err != nil {
		return nil, err
	}
	return &limitedNode{s, datasetClients{ctx: sys.ctx, addresses: s.Addresses, connections: keyClients}}, nil
}

// startEjectingNode is like startLimitedNode, but gives the base no limit, so that it keeps all data in memory.
func (sys *systemUnderTest) startEjectingNode(limit int) (*limitedNode, error) {
	if sys.column == colBase {
		limit = 0
	}
	return sys.startLimitedNode(limit)
}

// newDataset returns a dataset of size bytes, times the scale of the run.
func (sys *systemUnderTest) newDataset(size float64, valueSize int) *load.Dataset {
	return load.NewDataset("data-", max(1, int(size*sys.scale/float64(valueSize))), valueSize)
}

// measure returns the node's µs per operation on the keys, including the compactions that follow.
func (n *limitedNode) measure(title string, keys []int, operation datasetOperation) (float64, error) {
	before := n.cpuTime()
	if _, err := n.clients.forKeys(title, keys, operation); err != nil {
		return 0, err
	}
	return microsPerRequest(cpuTimeWhenIdle(n.Nodes, loadIdleTimeout)-before, len(keys)), nil
}

// hotRounds writes the dataset hot, and returns rounds that measure the node's µs per operation on it.
func (n *limitedNode) hotRounds(hot *load.Dataset, operation datasetOperation) (roundFunc, error) {
	if _, err := n.measure("writing hot values", allKeys(hot), writeTo(hot)); err != nil {
		return nil, err
	}
	return func(length time.Duration) (result roundResult, err error) {
		err = n.clients.withStores(func(stores []*rawStore) error {
			before := n.cpuTime()
			counts, err := load.ForDuration(len(stores), length, func(client, i int) (bool, error) {
				return true, operation(n.ctx, stores[client], (client+i*len(stores))%hot.Len())
			})
			result.values = []float64{microsPerRequest(n.cpuTime()-before, counts.Total())}
			return err
		})
		if err == nil {
			_, err = n.clients.forKeys("checking hot values", allKeys(hot), checkIn(hot))
		}
		return result, err
	}, nil
}

// newHotDataset returns 1,024 keys, which the clients can divide evenly.
func newHotDataset() *load.Dataset { return load.NewDataset("hot-", 32*keyClients, hotValueSize) }

func setupHotGet(sys *systemUnderTest) (roundFunc, error) {
	n, err := sys.startEjectingNode(smallLimit)
	if err != nil {
		return nil, err
	}
	cold := sys.newDataset(smallLimit, coldValueSize)
	if _, err := n.clients.forKeys("writing cold values", allKeys(cold), writeTo(cold)); err != nil {
		return nil, err
	}
	hot := newHotDataset()
	return n.hotRounds(hot, checkIn(hot))
}

func setupFittingPut(sys *systemUnderTest) (roundFunc, error) {
	n, err := sys.startLimitedNode(1 << 30)
	if err != nil {
		return nil, err
	}
	hot := newHotDataset()
	return n.hotRounds(hot, writeTo(hot))
}

func measureColdValues(sys *systemUnderTest) (result roundResult, err error) {
	const size = 1 << 30
	n, err := sys.startEjectingNode(size / dataPerLimit)
	if err != nil {
		return result, err
	}
	defer n.stop()
	data := sys.newDataset(size, coldValueSize)
	insert, err := n.measure("writing", allKeys(data), writeTo(data))
	if err != nil {
		return result, err
	}
	// Each key is read once, and is in the older half, so its value is cold.
	get, err := n.measure("reading", sampleKeys((data.Len()+1)/2, 2), checkIn(data))
	if err != nil {
		return result, err
	}
	overwrite, err := n.measure("overwriting", sampleKeys(data.Len(), 8), writeTo(data))
	if err != nil {
		return result, err
	}
	restart, err := n.measureRestart()
	if err != nil {
		return result, err
	}
	result.values = []float64{insert, overwrite, get, n.cpuTime().Seconds(), restart.Seconds()}
	result.rejected = n.clients.refused
	return result, n.checkSample(data)
}

func (n *limitedNode) checkSample(data *load.Dataset) error {
	_, err := n.clients.forKeys("checking", sampleKeys(data.Len(), 16), checkIn(data))
	return err
}

func (n *limitedNode) peakPerLimit() float64 { return float64(n.memoryUsage().peak) / smallLimit }

// capacityRow returns a row that writes values of valueKiB until the node refuses them, or holds maxRatio times its limit.
func capacityRow(valueKiB int, maxRatio float64) benchmarkRow {
	measure := func(sys *systemUnderTest) (result roundResult, err error) {
		n, err := sys.startLimitedNode(smallLimit)
		if err != nil {
			return result, err
		}
		defer n.stop()
		data := sys.newDataset(maxRatio*smallLimit, valueKiB<<10)
		written, err := n.clients.forKeys("writing", allKeys(data), writeTo(data))
		isFull := errors.Is(err, errRefused) && strings.Contains(strings.ToLower(err.Error()), "memory")
		if err != nil && !isFull {
			return result, err
		}
		err = n.checkSample(data)
		result.values = []float64{float64(written*valueKiB) / (smallLimit >> 10), n.peakPerLimit()}
		result.rejected = n.clients.refused
		return result, err
	}
	name := fmt.Sprintf("capacity-%dk", valueKiB)
	return benchmarkRow{name, []systemColumn{colTree, colBase}, singleRound, measuredOnce(measure), []reportedMetric{
		gain(fmt.Sprintf("data ÷ limit with values of %d KiB, tried up to %g", valueKiB, maxRatio)),
		cost("peak memory ÷ limit"),
	}}
}

func measurePeakMemory(sys *systemUnderTest) (result roundResult, err error) {
	n, err := sys.startLimitedNode(smallLimit)
	if err != nil {
		return result, err
	}
	data := sys.newDataset(dataPerLimit*smallLimit, coldValueSize)
	write := func() error {
		_, err := n.clients.forKeys("writing", allKeys(data), writeTo(data))
		return err
	}
	restart := func() error {
		_, err := n.measureRestart()
		return err
	}
	restore := func() error { return n.measureBackupAndRestore(options{keys: data.Len()}, os.Stderr) }
	replicate := func() error {
		if err := restart(); err != nil { // resets the peak
			return err
		}
		return n.addReplica(data.Len())
	}
	for _, phase := range []func() error{write, restart, restore, replicate} {
		if err := phase(); err != nil {
			return result, err
		}
		if err := n.checkSample(data); err != nil {
			return result, err
		}
		result.values = append(result.values, n.peakPerLimit())
	}
	result.rejected = n.clients.refused
	return result, nil
}

// addReplica adds a second node to the shard, waits until it has that many keys, and directs the clients to it.
func (n *limitedNode) addReplica(keys int) error {
	added, err := n.reserveAddresses(1)
	if err != nil {
		return err
	}
	n.Addresses = slices.Concat(n.Addresses, added)
	n.clients.addresses = added
	if err := n.startNode(1); err != nil {
		return err
	}
	if err := n.WaitReady(n.ctx); err != nil {
		return err
	}
	member := fmt.Sprintf(`{"socket-address":%q}`, added[0])
	ctx, cancel := context.WithTimeout(n.ctx, reshardTimeout)
	defer cancel()
	err = poll.Wait(ctx, func() error {
		return n.requestJSON(nil, http.MethodPut, n.Addresses[0], shardPath+"add-member/1", member)
	})
	if err != nil {
		return err
	}
	_, err = pollUntil(reshardTimeout, "the new replica is missing keys", func() (bool, error) {
		status, err := n.fetchStatus(added[0])
		return status.isServingShard(added[0]) && status.Keys == uint64(keys), err
	})
	return err
}
