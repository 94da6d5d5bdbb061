package suite

import (
	"errors"
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

const (
	coldYCSBMemory    = 256 << 20 // of each container; the scale of a run lowers it by at most half
	coldYCSBValueSize = 4 << 10
	coldYCSBBatch     = 8 // records per transaction while loading; etcd keeps its latest transactions in memory
)

// setupColdYCSB loads three servers with eight times their memory, and returns rounds of YCSB's workload B with
// linearizable reads.
func setupColdYCSB(sys *systemUnderTest) (roundFunc, error) {
	memory := int(coldYCSBMemory * max(sys.scale, 0.5))
	count := max(1, int(dataPerLimit*coldYCSBMemory/coldYCSBValueSize*sys.scale))
	var env []string
	if sys.column == colEtcd { // kvnode finds its limit itself
		env = []string{fmt.Sprint("GOMEMLIMIT=", memory/4*3)}
	}
	servers, err := sys.useContainers(memory, env...)
	if err != nil {
		return nil, err
	}
	target, err := loadColdYCSB(sys, servers, count)
	if err := errors.Join(servers.checkMemory(), err); err != nil {
		return nil, err
	}
	round := func(length time.Duration) (roundResult, error) {
		turn, err := target.runTurn(ycsbWorkloads[1], 0, length)
		values := []float64{turn.perSecond(), float64(memory >> 20), float64(count) * coldYCSBValueSize / float64(memory)}
		return roundResult{values: values, done: turn.requests}, errors.Join(servers.checkMemory(), err)
	}
	_, err = round(longRoundFactor * sys.roundTime) // fills the caches
	return round, err
}

func loadColdYCSB(sys *systemUnderTest, servers *containers, count int) (*ycsbTarget, error) {
	start := sys.startStrongSequitur
	if sys.column == colEtcd {
		start = sys.startSmallEtcd
	}
	c, err := start()
	if err != nil {
		return nil, err
	}
	if err := servers.attribute(sys.processes); err != nil {
		return nil, err
	}
	data := newRecords(count)
	data.padding = coldYCSBValueSize - recordSize
	data.batch = coldYCSBBatch
	return newYCSBTarget(sys, c, data)
}

func (sys *systemUnderTest) startStrongSequitur() (RecordClient, error) {
	if _, err := sys.startCluster(replicas, 1, true); err != nil {
		return nil, err
	}
	return sys.newSequiturClient(client.Strong)
}

func (sys *systemUnderTest) startSmallEtcd() (RecordClient, error) {
	all, err := sys.newEtcdMembers()
	if err != nil {
		return nil, err
	}
	for i := range all {
		all[i].SavesMemory = true
	}
	members, err := sys.startEtcdMembers(all)
	if err != nil {
		return nil, err
	}
	return sys.dialEtcd(clientAddresses(members)...)
}
