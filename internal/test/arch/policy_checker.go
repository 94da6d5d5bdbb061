//go:build !js && !wasip1

package arch

// checkerPolicies covers the checker and its command.
var checkerPolicies = []packagePolicy{
	{
		// This package need not be deterministic, because it reads history files, which may be compressed.
		packages: "./checker/format",
		allow:    []string{"./checker", "./internal/base/lines", "./internal/base/words", "github.com/klauspost/compress/zstd"},
	},
	{
		// This package need not be deterministic, because it reads the real clock and is called concurrently.
		packages: "./checker/record",
		allow:    []string{"./checker"}, testAllow: []string{"./checker/linear"},
		never: portable,
	},
	{
		packages: "./checker/draw",
		allow:    []string{"./checker", "./internal/base/words", "./netsim/picture"},
		never:    portable,
	},
	{
		// Linearizability checking uses porcupine. It is a separate package so that package checker depends only on the
		// standard library.
		packages: "./checker/linear",
		allow: []string{
			"./checker", "./checker/internal/timetext", "./checker/internal/unversioned", "./internal/base/bounded",
			porcupine,
		},
		never: portable,
	},
	{packages: "./internal/test/corpus", testAllow: []string{"./checker", "./checker/format", "./checker/linear"}},
	{
		// This package is the reference implementation that the checker's tests compare their results with.
		packages: "./checker/internal/oracle", pure: true,
		allow: []string{"./checker"},
		never: portable,
	},
	{
		packages: "./checker/internal/sample", pure: true,
		allow: []string{"./checker"}, testAllow: []string{"./checker/internal/oracle"},
		never: portable,
	},
	{
		packages: "./checker/...", pure: true,
		allow:     []string{"./checker/internal/adya", "./checker/internal/timetext", "./checker/internal/unversioned"},
		testAllow: []string{"./checker/format", "./checker/internal/oracle", "./checker/internal/sample"},
		never:     portable,
	},
	{
		// This package may have few dependencies, because it is linked into the judge binary, which is only a few
		// megabytes, and into a WebAssembly build.
		packages: "./internal/judgecmd",
		allow: []string{
			"./checker/...", "./internal/base/flaghelp", "./internal/base/words", "github.com/spf13/cobra",
			"github.com/klauspost/compress/zstd",
		},
		never: portable,
	},
	{packages: "./cmd/judge", allow: []string{"./internal/judgecmd", "./internal/version"}, never: portable},
}
