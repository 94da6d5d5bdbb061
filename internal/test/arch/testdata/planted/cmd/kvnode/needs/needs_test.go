package needs_test

import _ "github.com/sequitur-kv/sequitur/internal/test/arch/testdata/planted/cmd/kvnode/needs"
