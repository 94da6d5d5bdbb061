package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Throughput goals, as fractions of the throughput of a trivial net/http handler that returns a constant.
const (
	goalGet       = 0.95
	goalPut       = 0.90
	goalForwarded = 0.75
	goalDurable   = 0.60
)

// Numbers of clients.
const (
	defaultClients = 64
	durableClients = 256
)

// replicas is the number of nodes in the etcd cluster, and in the Sequitur and Redis clusters that are compared with
// it.
const replicas = 3

// reportedMetric describes one line of the printed table: its label, its unit and its goal.
type reportedMetric struct {
	label string
	unit  string
	goal  performanceGoal
}

// performanceGoal is a bound that the result of the current source tree should meet. The zero value means that there is
// no goal.
type performanceGoal struct {
	bound      float64
	relativeTo systemColumn // bound is a multiple of this column's result, or absolute for colNone
	atMost     bool         // lower is better
	everyRound bool         // every round must exceed bound, not just the median
}

// allBenchmarkRows returns all benchmarks of the comparison table, in the order in which they are printed.
func allBenchmarkRows() []benchmarkRow {
	share := func(work string, bound float64) []reportedMetric {
		return []reportedMetric{{work, "/s", performanceGoal{bound: bound, relativeTo: colCeiling}}}
	}
	ours := []systemColumn{colTree, colBase}
	with := func(others ...systemColumn) []systemColumn { return slices.Concat(ours, others) }
	return append([]benchmarkRow{
		{"get", with(colCeiling, colEtcd, colRedis), normalRounds, throughputBench{"GET", defaultClients, false}.setup,
			share("GET at an owner, 64 connections", goalGet)},
		{"put", with(colCeiling, colRedis), normalRounds, throughputBench{"PUT", defaultClients, false}.setup,
			share("PUT at an owner, in memory, 64 connections", goalPut)},
		{"forwarded", with(colCeiling), normalRounds, throughputBench{"GET, forwarded", defaultClients, false}.setup,
			share("forwarded GET, 64 connections", goalForwarded)},
		{"durable", with(colCeiling, colEtcd, colRedis), normalRounds, throughputBench{"PUT", durableClients, true}.setup,
			share("durable PUT, 256 connections", goalDurable)},
		{"linearizable", []systemColumn{colTree, colEtcd}, normalRounds, quorumBench{writes: false}.setup, []reportedMetric{
			{"linearizable GET, 64 clients", "/s", performanceGoal{bound: 1, relativeTo: colEtcd}},
		}},
		{"command", with(colEtcd), normalRounds, quorumBench{writes: true}.setup, []reportedMetric{
			{"PUT as the clients send it by default, 64 clients", "/s", performanceGoal{bound: 1, relativeTo: colEtcd}},
		}},
		{"conditional", with(colEtcd), normalRounds, compareAndSwapBench{defaultClients, defaultClients}.setup, []reportedMetric{
			{"conditional write, 64 clients with one key each", "/s", performanceGoal{bound: 3, relativeTo: colEtcd}},
		}},
		{"counter", with(colEtcd), longRounds, compareAndSwapBench{defaultClients, 1}.setup, []reportedMetric{
			{"conditional write, 64 clients increment one key", "/s", performanceGoal{}},
			{"… fairness: successes of the least successful client ÷ mean", "", performanceGoal{everyRound: true}},
		}},
		{"add", with(colEtcd, colRedis), longRounds, counterAddBench{defaultClients, true}.setup, []reportedMetric{
			{"64 clients increment one counter, with idempotency keys", "/s", performanceGoal{bound: 3000}},
		}},
		{"add-no-id", with(colRedis), longRounds, counterAddBench{defaultClients, false}.setup, []reportedMetric{
			{"64 clients increment one counter, without idempotency keys", "/s", performanceGoal{}},
		}},
		{"transfer", ours, longRounds, setupTransferBench, []reportedMetric{
			{"transaction between two shards, 64 clients", "/s", performanceGoal{}},
		}},
		{"watch", with(colEtcd, colRedis), longRounds, setupWatchLatency, []reportedMetric{
			{"latency from a write to its watch event, median", " ms", performanceGoal{bound: 1, atMost: true}},
			{"… 99th percentile", " ms", performanceGoal{bound: 5, atMost: true}},
		}},
		{"simulator", ours, longRounds, setupSimulator, []reportedMetric{
			{"simulator: seeds of `standard`, one core", "/s", performanceGoal{}},
		}},
		{"programs", ours, longRounds, setupSimulatedPrograms, []reportedMetric{
			{"programs: runs of three HTTP nodes, 300 requests", "/s", performanceGoal{bound: 20}},
		}},
		{"start", ours, singleRound, setupColdStartBench, []reportedMetric{
			{"first simulated start of a program after an edit", " s", performanceGoal{bound: 5, atMost: true}},
		}},
		{"memory", with(colRedis), singleRound, setupMemoryPerKey, []reportedMetric{
			{"memory per key, in addition to the key and its value", " bytes", performanceGoal{bound: 150, atMost: true}},
		}},
	}, stateTransferRows()...)
}

// stateTransferRows returns the benchmarks in which nodes copy or drop much data.
func stateTransferRows() []benchmarkRow {
	row := func(name string, measure func(*systemUnderTest) ([]float64, error), lines ...reportedMetric) benchmarkRow {
		return benchmarkRow{name, []systemColumn{colTree}, singleRound, func(sys *systemUnderTest) (roundFunc, error) {
			return func(time.Duration) (roundResult, error) {
				values, err := measure(sys)
				return roundResult{values: values}, err
			}, nil
		}, lines}
	}
	line := func(label, unit string) reportedMetric { return reportedMetric{label: label, unit: unit} }
	replace := row("replace", measureReplacement,
		line("replacing a node with 200 MB, at 80 ms and 100 Mbit/s", " s"),
		line("… share of the link", " %"))
	replace.columns = append(replace.columns, colEtcd)
	return []benchmarkRow{
		replace,
		row("return", measureReturn,
			line("catching up after 60 s, while writers use a third of that link", " s"),
			reportedMetric{"… ÷ the time that the link allows", "", performanceGoal{bound: 1.5, atMost: true}},
			line("… 99th percentile of the writers' latency before the node returns", " ms"),
			reportedMetric{"… and while it catches up", " ms", performanceGoal{bound: maxCatchUpLatency, atMost: true}}),
		row("restore", measureRestoreWithDelay,
			line("restoring 100,000 keys without delay", " s"),
			line("… with round trips of 150 ms", " s"),
			line("… ratio", "")),
		row("catch-up-memory", measureCatchUpMemory,
			line("live memory of a catch-up beyond the data, 100,000 keys", " MiB"),
			line("… 1,000,000 keys", " MiB")),
		row("steps", measureTransferSteps,
			line("longest step with 1,000,000 keys, in processor time: catch-up", " ms"),
			line("… replacement", " ms"),
			line("… reshard", " ms"),
			line("… restore", " ms")),
		row("expiry", measureExpiry,
			line("longest step while 1,000,000 keys expire together", " ms"),
			line("… keys freed", "/s")),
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
