// Command bench benchmarks clusters of real processes, and the simulator. "make bench WHAT=help" lists the
// benchmarks, and package suite implements them.
//
//	go run ./internal/tools/bench table [ROW...] [FLAGS]
//	go run ./internal/tools/bench ycsb [WORKLOAD...] [FLAGS]
//	go run ./internal/tools/bench [MEASUREMENT] [FLAGS]
//
// etcd and NATS are dependencies of the separate module in the directory peers. For a benchmark that needs them, this
// command builds that module's program, and runs it with the same arguments.
package main

import "github.com/sequitur-kv/sequitur/internal/tools/bench/suite"

func main() { suite.Main(nil) }
