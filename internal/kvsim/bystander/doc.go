// Package bystander checks that a request depends only on its own keys, and so does its cost. The bystander is a client
// that reads, writes, lists and watches a few keys under its own prefix, in one session, while another workload uses
// the rest of the store. It is the only writer of these keys, and all its writes are commands, so it knows their values
// and never needs more than a quorum.
//
// # Reading order
//
//	rules.go     the properties that are checked
//	request.go   operations, and their syntax in capsules
//	generate.go  the operations of a seed
//	client.go    sending and retrying them
//	session.go   their tokens, and the results that they may have
//	cost.go      measuring the work and the bytes of a request
package bystander
