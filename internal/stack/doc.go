//go:build !js && !wasip1

// Package stack tests the whole store as a black box in the simulator. Real kvnode processes, with net/http, TLS and
// Pebble, and the real Go client run as programs (package program). The calls come from the mixed workload (package
// workload) and the faults from the swarm (package faults). Package oracle checks the results of the client's
// calls, so a mistake in the client's retries fails a run just like one in a node.
//
// A run has these nodes:
//
//	n1, n2, …  the servers, each a kvnode under a supervisor; only they crash
//	app        the program in internal/stack/app, which holds every client.Store and session
//	c1, c2, …  state machines that send calls to app and record the results; the last one is the operator
//
// # Reading order
//
//	scenario.go        the scenarios, and the phases of a run
//	programs.go        building kvnode, its earlier releases and the application
//	request.go         operations, and their syntax in capsules
//	draw.go            the operations and faults of a seed
//	outages.go         those of the scenario stack-outages
//	patterns.go        those of the scenario stack-patterns
//	jobs.go            those of the scenario stack-jobs
//	cancel.go          canceled calls, and the scenario stack-cancel
//	balancer.go        the runs with a load balancer
//	run.go             running a case
//	server.go          a server's settings, and its supervisor
//	host.go            a server's disk space and memory, which package guest presents to kvnode
//	certs.go           the files of a secured cluster
//	caller.go          making the calls of one client
//	operator.go        the procedures of the manual
//	reused_address.go  a second cluster at the address of a member
//	rollout.go         restarts after which a node can send, but not receive
//	history.go         converting calls for the oracle
//	service.go         which calls had to succeed
//	trace.go           the failure trace and the statistics
package stack
