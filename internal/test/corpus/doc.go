// Package corpus tests the checker against public histories and the verdicts that were published with them. It
// contains only tests, and none of the histories: "make test-with WHAT=histories" clones them and passes their
// directory in SEQUITUR_HISTORIES. docs/tool-results.md has the results.
//
// # Reading order
//
//	testdata/collections.txt  the repositories, and where their histories are
//	facts_test.go             the published verdicts, and their sources
//	differences_test.go       where the checker disagrees, and why
//	corpus_test.go            the test
//	find_test.go              finding the histories in a repository
//	compare_test.go           comparing a verdict with a fact
//	guard_test.go             tests of the comparison itself
package corpus
