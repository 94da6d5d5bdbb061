// Package ginkgo recognizes the failures in the output of Ginkgo, which runs all its specs in one test.
package ginkgo

import "regexp"

var (
	// FailureStart matches the first line of the description of a failure.
	FailureStart = regexp.MustCompile(`^\s*\[(FAILED|PANICKED|TIMEDOUT)\] `)
	// FailureEnd matches its last line. The submatch is the path and the line of the failure.
	FailureEnd = regexp.MustCompile(`^\s*In \[[^\]]+\] at: (\S+\.go:\d+)`)
)
