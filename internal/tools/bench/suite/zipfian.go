package suite

import (
	"encoding/binary"
	"hash/fnv"
	"math"
	"math/rand/v2"
)

// YCSB's scrambled Zipfian distribution draws a rank among ten billion, whatever the number of records, and hashes it
// to a record. The most popular record then gets 3.8 % of the requests.
const (
	zipfianRanks    = 1e10
	zipfianExponent = 0.99
)

// zipfian draws ranks from 0 with the method of Gray et al., "Quickly generating billion-record synthetic databases",
// which is exact for the first two ranks. The generator in math/rand needs an exponent above 1.
type zipfian struct {
	total, firstTwo float64 // sums of the weights of ranks
	eta             float64 // fits the approximation to the remaining ranks
}

func newZipfian() zipfian {
	// Beyond the first ranks, an integral is as good as the sum.
	const summed, power = 1000, 1 - zipfianExponent
	total := (math.Pow(zipfianRanks+0.5, power) - math.Pow(summed+0.5, power)) / power
	for rank := 1.0; rank <= summed; rank++ {
		total += math.Pow(rank, -zipfianExponent)
	}
	firstTwo := 1 + math.Pow(2, -zipfianExponent)
	return zipfian{total, firstTwo, (1 - math.Pow(2/zipfianRanks, power)) / (1 - firstTwo/total)}
}

func (z zipfian) rank(random *rand.Rand) uint64 {
	switch u := random.Float64(); {
	case u*z.total < 1:
		return 0
	case u*z.total < z.firstTwo:
		return 1
	default:
		return uint64(zipfianRanks * math.Pow(1-z.eta*(1-u), 1/(1-zipfianExponent)))
	}
}

// scramble hashes a number, so that popular records are not neighbors.
func scramble(n uint64) uint64 {
	var encoded [8]byte
	binary.LittleEndian.PutUint64(encoded[:], n)
	hash := fnv.New64a()
	_, _ = hash.Write(encoded[:]) // a hash never fails
	return hash.Sum64()
}
