// Package judgecmd implements the commands judge and convert, for the programs simulate and judge.
//
// # Reading order
//
//	command.go           the two commands, their help and their exit codes
//	program.go           the standalone program judge
//	flags.go             flag value types
//	read.go              reading a history
//	memory_limit.go      the memory limit and the garbage collector
//	available_memory.go  the default of that limit
//	initial_values.go    --initial
//	judge.go             checking one history, and its picture
//	levels.go            the default level, and the remarks on weaker and stronger levels
//	warnings.go          warnings about likely mistakes in a history
//	stream.go            --stream: checking a history as it arrives
//	messages.go          rewriting the checker's messages in terms of flags
//	json.go              --json
//	multiple_files.go    checking several histories, with a line for each
//	convert.go           converting between formats
//	atomic_write.go      writing files atomically
package judgecmd
