//go:build !netsim

package verdicts

import "testing"

func TestNativeOnly(*testing.T) {}
