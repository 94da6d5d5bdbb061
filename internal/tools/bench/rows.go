package main

import (
	"fmt"
	"slices"
	"strings"
)

// Throughput goals, as fractions of the ceiling.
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

// replicas is the size of the etcd cluster, and of the clusters that are compared with it.
const replicas = 3

// line is a line of the printed table.
type line struct {
	work string
	unit string
	goal goal
}

// goal is a bound on this tree's result. The zero value means no goal.
type goal struct {
	bound  float64
	of     column // bound is a multiple of this column's result, or absolute for colNone
	atMost bool   // lower is better
	never  bool   // every round must exceed bound, not just the median
}

// allRows returns the rows in the order of the table.
func allRows() []row {
	share := func(work string, bound float64) []line {
		return []line{{work, "/s", goal{bound: bound, of: colCeiling}}}
	}
	ours := []column{colTree, colBase}
	with := func(others ...column) []column { return slices.Concat(ours, others) }
	return []row{
		{"get", with(colCeiling, colEtcd, colRedis), paceNormal, throughputBench{"GET", defaultClients, false}.setup,
			share("GET at an owner, 64 connections", goalGet)},
		{"put", with(colCeiling, colRedis), paceNormal, throughputBench{"PUT", defaultClients, false}.setup,
			share("PUT at an owner, in memory, 64 connections", goalPut)},
		{"forwarded", with(colCeiling), paceNormal, throughputBench{"GET, forwarded", defaultClients, false}.setup,
			share("forwarded GET, 64 connections", goalForwarded)},
		{"durable", with(colCeiling, colEtcd, colRedis), paceNormal, throughputBench{"PUT", durableClients, true}.setup,
			share("durable PUT, 256 connections", goalDurable)},
		{"conditional", with(colEtcd), paceNormal, casBench{defaultClients, defaultClients}.setup, []line{
			{"conditional write, 64 clients with one key each", "/s", goal{bound: 3, of: colEtcd}},
		}},
		{"counter", with(colEtcd), paceLong, casBench{defaultClients, 1}.setup, []line{
			{"conditional write, 64 clients increment one key", "/s", goal{}},
			{"… fairness: successes of the least successful client ÷ mean", "", goal{never: true}},
		}},
		{"add", []column{colTree, colEtcd, colRedis}, paceLong, addBench{defaultClients, true}.setup, []line{
			{"64 clients increment one counter, with idempotency keys", "/s", goal{bound: 3000}},
		}},
		{"add-no-id", []column{colTree, colRedis}, paceLong, addBench{defaultClients, false}.setup, []line{
			{"64 clients increment one counter, without idempotency keys", "/s", goal{}},
		}},
		{"transfer", []column{colTree}, paceLong, setupTransfers, []line{
			{"transaction between two shards, 64 clients", "/s", goal{}},
		}},
		{"watch", with(colEtcd, colRedis), paceLong, setupWatch, []line{
			{"latency from a write to its watch event, median", " ms", goal{bound: 1, atMost: true}},
			{"… 99th percentile", " ms", goal{bound: 5, atMost: true}},
		}},
		{"simulator", ours, paceLong, setupSimulator, []line{
			{"simulator: seeds of `standard`, one core", "/s", goal{}},
		}},
		{"programs", ours, paceLong, setupPrograms, []line{
			{"programs: runs of three HTTP nodes, 300 requests", "/s", goal{bound: 20}},
		}},
		{"start", ours, paceSingle, setupFirstStart, []line{
			{"first simulated start of a program after an edit", " s", goal{bound: 5, atMost: true}},
		}},
		{"memory", with(colRedis), paceSingle, setupMemory, []line{
			{"memory per key, in addition to the key and its value", " bytes", goal{bound: 150, atMost: true}},
		}},
	}
}

// chooseRows returns the named rows, or all rows if names is empty.
func chooseRows(names []string) ([]row, error) {
	rows := allRows()
	var known []string
	for _, r := range rows {
		known = append(known, r.name)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown row %q; the rows are %s", name, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(rows, func(r row) bool { return len(names) > 0 && !slices.Contains(names, r.name) }), nil
}
