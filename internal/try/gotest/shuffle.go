//go:build !js && !wasip1

package gotest

import (
	"math/rand" //nolint:depguard // go test -shuffle uses this generator
	"slices"
	"strings"
)

// maxShuffleSeeds limits the values of -shuffle that are tried to reproduce an order.
const maxShuffleSeeds = 1000

// shuffledTests returns the tests that go test -shuffle reorders, in source order. That excludes examples and fuzz tests.
func (s *Suite) shuffledTests() ([]string, error) {
	all, err := s.TestNames("")
	return slices.DeleteFunc(all, func(name string) bool { return !strings.HasPrefix(name, "Test") }), err
}

// shuffledOrder returns the order of tests under go test -shuffle=seed. Seed 0 means source order.
func shuffledOrder(tests []string, seed int64) []string {
	order := slices.Clone(tests)
	if seed != 0 {
		rand.New(rand.NewSource(seed)).Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	}
	return order
}

// findShuffleSeed returns a value for go test -shuffle that produces the given relative order of some tests. all lists
// every test of the package. It returns -1 if it finds no such value.
func findShuffleSeed(all, order []string) int64 {
	for seed := range int64(maxShuffleSeeds) {
		some := slices.DeleteFunc(shuffledOrder(all, seed), func(name string) bool { return !slices.Contains(order, name) })
		if slices.Equal(some, order) {
			return seed
		}
	}
	return -1
}
