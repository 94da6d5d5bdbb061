package suite

import (
	"fmt"
	"slices"
	"strings"
)

// Numbers of clients.
const (
	defaultClients = 64
	durableClients = 256
)

// replicas is the number of copies of a key in every system.
const replicas = 3

// reportedMetric describes one line of the printed table.
type reportedMetric struct {
	label         string // includes the unit
	lowerIsBetter bool
}

// gain returns a metric that should be high.
func gain(label string) reportedMetric { return reportedMetric{label, false} }

// cost returns a metric that should be low.
func cost(label string) reportedMetric { return reportedMetric{label, true} }

// allBenchmarkRows returns all benchmarks of the comparison table, in the order in which they are printed.
func allBenchmarkRows() []benchmarkRow {
	ours := []systemColumn{colTree, colBase}
	with := func(others ...systemColumn) []systemColumn { return slices.Concat(ours, others) }
	row := func(name string, columns []systemColumn, schedule roundSchedule, setup func(*systemUnderTest) (roundFunc, error), lines ...reportedMetric) benchmarkRow {
		return benchmarkRow{name, columns, schedule, setup, lines}
	}
	return slices.Concat([]benchmarkRow{
		row("get", with(colCeiling, colEtcd, colRedis), normalRounds, throughputBench{"GET", defaultClients, false}.setup,
			gain("GETs per second at an owner of the key")),
		row("put", with(colRedis), normalRounds, throughputBench{"PUT", defaultClients, false}.setup,
			gain("PUTs per second at an owner, in memory")),
		row("forwarded", ours, normalRounds, throughputBench{"GET, forwarded", defaultClients, false}.setup,
			gain("GETs per second that are forwarded to another shard")),
		row("durable", with(colEtcd, colRedis), normalRounds, throughputBench{"PUT", durableClients, true}.setup,
			gain("PUTs per second, on disk")),
		row("linearizable", []systemColumn{colTree, colEtcd}, normalRounds, quorumBench{writes: false}.setup,
			gain("linearizable GETs per second")),
		row("command", with(colEtcd), normalRounds, quorumBench{writes: true}.setup,
			gain("PUTs per second as the clients send them by default")),
		row("conditional", with(colEtcd), normalRounds, compareAndSwapBench{defaultClients, defaultClients}.setup,
			gain("conditional writes per second, 64 clients with one key each")),
		row("counter", with(colEtcd), longRounds, compareAndSwapBench{defaultClients, 1}.setup,
			gain("conditional writes per second, 64 clients with the same key"),
			gain("fairness: successes of the least successful client ÷ mean")),
		row("add", with(colEtcd, colRedis), longRounds, counterAddBench{defaultClients, true}.setup,
			gain("increments of one counter per second, confirmed by a majority")),
		row("add-no-id", with(colRedis), longRounds, counterAddBench{defaultClients, false}.setup,
			gain("increments of one counter per second, confirmed by one disk")),
		row("transfer", ours, longRounds, setupTransferBench,
			gain("transactions between two shards per second")),
		row("watch", with(colEtcd, colRedis), longRounds, setupWatchLatency,
			cost("latency from a write to its watch event, median in ms"),
			cost("99th percentile in ms")),
		watchedKeysRow("watch-clients", "10,000 connections watch one key each", 1),
		watchedKeysRow("watch-keys", "one connection watches 10,000 keys", watchedKeyCount),
		row("watch-start", []systemColumn{colTree}, singleRound, setupWatchStart,
			cost("starting a node's first watch, of one key beside 10,000 others, in ms"), cost("beside 1,000,000"), cost("ratio"),
			cost("the median of its watches beside 10,000, in ms"), cost("beside 1,000,000"), cost("ratio")),
		row("shards", []systemColumn{colTree}, singleRound, setupShardScaling,
			cost(fmt.Sprintf("servers' µs per request of YCSB A at %d requests per second and shard, with 1 shard", ratePerShard)),
			cost("with 2 shards"), cost("with 4 shards"), cost("with 8 shards"), cost("8 shards ÷ 1 shard"),
			cost("the same with 64 callers in total at full speed, with 1 shard"),
			cost("with 2 shards"), cost("with 4 shards"), cost("with 8 shards"), cost("8 shards ÷ 1 shard")),
		row("simulator", ours, longRounds, setupSimulator,
			gain("seeds of the scenario `standard` per second, on one core")),
		row("programs", ours, longRounds, setupSimulatedPrograms,
			gain("simulated runs of a program per second, three nodes and 300 requests")),
		row("start", ours, singleRound, setupColdStartBench,
			cost("first simulated start of an HTTP program after an edit, in seconds")),
		row("memory", with(colRedis), singleRound, setupMemoryPerKey,
			cost("bytes per key, in addition to the key and its value")),
	}, stateTransferRows(), coldValueRows())
}

func watchedKeysRow(name, clients string, keysPerClient int) benchmarkRow {
	return benchmarkRow{name, []systemColumn{colTree, colEtcd}, singleRound, watchedKeysBench{keysPerClient}.setup, []reportedMetric{
		cost(clients + ": latency from a write to its event, median in ms"),
		cost("99th percentile in ms"),
		cost("growth of the server's resident memory, in MiB"),
		cost("resuming all watches, in ms"),
	}}
}

// stateTransferRows returns the benchmarks in which nodes copy or drop much data.
func stateTransferRows() []benchmarkRow {
	row := func(name string, measure func(*systemUnderTest) ([]float64, error), lines ...reportedMetric) benchmarkRow {
		return benchmarkRow{name, []systemColumn{colTree}, singleRound, measuredOnce(func(sys *systemUnderTest) (roundResult, error) {
			values, err := measure(sys)
			return roundResult{values: values}, err
		}), lines}
	}
	replace := row("replace", measureReplacement,
		cost("replacing a node with 200 MB, at 80 ms and 100 Mbit/s, in seconds"),
		gain("share of the link in %"))
	replace.columns = append(replace.columns, colEtcd)
	return []benchmarkRow{
		replace,
		row("return", measureReturn,
			cost("catching up after 60 s, while writers use a third of that link, in seconds"),
			cost("÷ the time that the link allows"),
			cost("99th percentile of the writers' latency before the node returns, in ms"),
			cost("and while it catches up")),
		row("restore", measureRestoreWithDelay,
			cost("restoring 100,000 keys without delay, in seconds"),
			cost("with round trips of 150 ms"),
			cost("ratio")),
		row("catch-up-memory", measureCatchUpMemory,
			cost("live memory of a catch-up beyond the data, in MiB, with 100,000 keys"),
			cost("with 1,000,000 keys")),
		row("steps", measureTransferSteps,
			cost("longest step with 1,000,000 keys, in ms of processor time: catch-up"),
			cost("replacement"), cost("reshard"), cost("restore")),
		row("expiry", measureExpiry,
			cost("longest step while 1,000,000 keys expire together, in ms"),
			gain("keys freed per second")),
	}
}

// selectBenchmarkRows returns the named rows, or all rows if names is empty.
func selectBenchmarkRows(names []string) ([]benchmarkRow, error) {
	rows := allBenchmarkRows()
	var known []string
	for _, r := range rows {
		known = append(known, r.name)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("the benchmark table has no row %q; the rows are %s", name, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(rows, func(r benchmarkRow) bool { return len(names) > 0 && !slices.Contains(names, r.name) }), nil
}

// hasColumn reports whether any of the rows measures a system.
func hasColumn(rows []benchmarkRow, col systemColumn) bool {
	return slices.ContainsFunc(rows, func(r benchmarkRow) bool { return slices.Contains(r.columns, col) })
}
