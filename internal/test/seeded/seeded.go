// Package seeded fixes the seed of the property tests in any package that imports it, so that test results depend on
// the code and not on luck. If the environment variable FRESH is set, the seed is random. The flag -rapid.seed
// overrides both.
package seeded

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flag
)

func init() {
	if os.Getenv("FRESH") != "" {
		return
	}
	if err := flag.Set("rapid.seed", "1"); err != nil {
		panic(err)
	}
}
