// Package availability tests that the store keeps serving while links fail in one direction or nodes are slow. Unlike
// the scenarios, its tests run the nodes with their default timeouts, and measure how soon service resumes.
//
//	cluster_test.go      the simulated cluster and its client
//	links_test.go        patterns of broken links in one shard
//	unfit_test.go        leaders and replicas that are deaf, lossy or slow
//	cold_values_test.go  hung reads, damaged records and scans
package availability
