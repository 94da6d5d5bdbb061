package main

import (
	"fmt"
	"slices"
	"strings"
)

// Goals as shares of the ceiling.
const (
	goalGet       = 0.95
	goalPut       = 0.90
	goalForwarded = 0.75
	goalDurable   = 0.60
)

// Clients of the rows.
const (
	usualClients   = 64
	durableClients = 256
)

// replicas is the size of the stores that are compared with a cluster of etcd, and of that cluster.
const replicas = 3

// line is a line of the printed table.
type line struct {
	work string
	unit string
	goal goal
}

// goal bounds the figure of this tree. The zero value is no goal.
type goal struct {
	bound  float64
	of     column // the bound is a multiple of this column's figure; ofNone: it is absolute
	atMost bool   // less is better
	never  bool   // no turn may be as low as the bound; otherwise the median counts
}

// allRows returns the rows in the order of the table.
func allRows() []row {
	share := func(work string, bound float64) []line {
		return []line{{work, "/s", goal{bound: bound, of: ofCeiling}}}
	}
	ours := []column{ofTree, ofBase}
	with := func(others ...column) []column { return slices.Concat(ours, others) }
	return []row{
		{"get", with(ofCeiling, ofEtcd, ofRedis), usual, flood{"GET", usualClients, false}.enter,
			share("GET at an owner, 64 connections", goalGet)},
		{"put", with(ofCeiling, ofRedis), usual, flood{"PUT", usualClients, false}.enter,
			share("PUT at an owner, in memory, 64 connections", goalPut)},
		{"forwarded", with(ofCeiling), usual, flood{"GET, forwarded", usualClients, false}.enter,
			share("forwarded GET, 64 connections", goalForwarded)},
		{"durable", with(ofCeiling, ofEtcd, ofRedis), usual, flood{"PUT", durableClients, true}.enter,
			share("durable PUT, 256 connections", goalDurable)},
		{"conditional", with(ofEtcd), usual, counting{usualClients, usualClients}.enter, []line{
			{"conditional write, 64 clients with a key each", "/s", goal{bound: 3, of: ofEtcd}},
		}},
		{"counter", with(ofEtcd), long, counting{usualClients, 1}.enter, []line{
			{"conditional write, 64 clients increment one key", "/s", goal{}},
			{"… fewest successes of a client ÷ mean", "", goal{never: true}},
		}},
		{"add", []column{ofTree, ofEtcd, ofRedis}, long, adding{usualClients, true}.enter, []line{
			{"64 clients add to one counter, exactly once", "/s", goal{bound: 3000}},
		}},
		{"add-no-id", []column{ofTree, ofRedis}, long, adding{usualClients, false}.enter, []line{
			{"64 clients add to one counter, without ids", "/s", goal{}},
		}},
		{"transfer", []column{ofTree}, long, enterTransfers, []line{
			{"transfer between two shards, 64 clients", "/s", goal{}},
		}},
		{"watch", with(ofEtcd, ofRedis), long, enterWatch, []line{
			{"from a write to its watcher, median", " ms", goal{bound: 1, atMost: true}},
			{"… 99th percentile", " ms", goal{bound: 5, atMost: true}},
		}},
		{"simulator", ours, long, enterSimulator, []line{
			{"simulator: seeds of `standard`, one core", "/s", goal{}},
		}},
		{"programs", ours, long, enterPrograms, []line{
			{"programs: runs of three HTTP nodes, 300 requests", "/s", goal{bound: 20}},
		}},
		{"start", ours, single, enterFirstStart, []line{
			{"first start of the second program of a module", " s", goal{bound: 5, atMost: true}},
		}},
		{"memory", with(ofRedis), single, enterMemory, []line{
			{"memory of a key beside itself and its value", " bytes", goal{bound: 150, atMost: true}},
		}},
	}
}

// chooseRows returns the rows of these names, or all if there is no name.
func chooseRows(names []string) ([]row, error) {
	rows := allRows()
	var known []string
	for _, r := range rows {
		known = append(known, r.name)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("there is no row %q; the rows are %s", name, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(rows, func(r row) bool { return len(names) > 0 && !slices.Contains(names, r.name) }), nil
}
