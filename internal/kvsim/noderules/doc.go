// Package noderules is the first layer of checks in package harness: the rules about the nodes' steps, disk records,
// messages and configurations. They apply under every workload.
//
// The tests that violate each rule deliberately need a workload, so they are in package invariants. The state of some
// rules is exported for them.
//
// # Reading order
//
//	rules.go           the list of the rules
//	requests.go        exactly one timely response; forwarding
//	durability.go      full disks and memory; a machine's consistency with itself and its records
//	disk_repair.go     the records that a repair of the disk rewrites
//	cold_values.go     ejection, loads and pins
//	replication.go     applied vectors, state transfers
//	verification.go    the comparison of replicas, and its repairs
//	shard_log.go       the rule of package protocol
//	messages.go        receivers and rates of messages
//	expiry.go          clocks, and the watermark of tombstones
//	stops.go           shutdowns, readiness, voters
//	backups.go         restores
//	configuration.go   bootstrap, the configuration log
//	config_reports.go  the members' reports in that log
//	admin.go           linearizability of admin requests
//	members.go         joins, removals, deaths
//	removed_nodes.go   when a removed node may return
//	evictions.go       the automatic replacement of dead members
//	owners.go          reshards and handovers
package noderules
