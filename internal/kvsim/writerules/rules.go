package writerules

import (
	"slices"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// rules holds the rules of this package. It does not change after initialization.
var rules harness.RuleList

func define(group harness.RuleGroup, r harness.Rule) *harness.Rule { return rules.Define(group, r) }

// Rules returns the rules of this package.
func Rules() harness.RuleList { return slices.Clone(rules) }
