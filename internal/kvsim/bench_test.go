package kvsim

import "testing"

// BenchmarkSeeds runs consecutive seeds, all checks included, on one core.
func BenchmarkSeeds(b *testing.B) {
	for _, name := range []string{"swarm", "membership"} {
		b.Run(name, func(b *testing.B) {
			system, err := Find(name)
			if err != nil {
				b.Fatal(err)
			}
			runner := system.Runner()
			for seed := uint64(1); b.Loop(); seed++ {
				runner.Run(seed)
			}
		})
	}
}
