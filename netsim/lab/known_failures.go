package lab

import (
	"cmp"
	"slices"
)

// KnownFailure counts the runs that failed because of one known defect. See Failure.Known.
type KnownFailure struct {
	Name  string `json:"name"`
	Seeds uint64 `json:"seeds"`
	First uint64 `json:"first"` // the lowest of these seeds
}

// KnownFailures holds the number of failed runs for each known defect, sorted by the defect's name.
type KnownFailures []KnownFailure

// Add adds the given numbers of failed runs to the totals of their known defects.
func (k *KnownFailures) Add(counts ...KnownFailure) {
	for _, c := range counts {
		i, found := slices.BinarySearchFunc(*k, c.Name, func(f KnownFailure, name string) int { return cmp.Compare(f.Name, name) })
		if found {
			(*k)[i].Seeds, (*k)[i].First = (*k)[i].Seeds+c.Seeds, min((*k)[i].First, c.First)
		} else {
			*k = slices.Insert(*k, i, c)
		}
	}
}

// Seeds returns the total number of runs that failed because of known defects.
func (k KnownFailures) Seeds() (total uint64) {
	for _, f := range k {
		total += f.Seeds
	}
	return total
}

func (r *Result) isKnownFailure() bool { return r.Failure != nil && r.Failure.Known }
