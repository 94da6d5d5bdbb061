//go:build !js && !wasip1

package arch

// tryPolicies covers the command try.
var tryPolicies = []packagePolicy{
	{packages: "./cmd/try", allow: []string{"./internal/try"}}, // a separate program, because it runs WebAssembly
	{packages: "./internal/try/needs", allow: []string{"./internal/try/fallback", "./internal/try/project", "./internal/try/source", "go.yaml.in/yaml/v3"}},
	{packages: "./internal/try/pasted", allow: []string{"./netsim/program/web", "./internal/try/pasted", "./internal/base/lines", "./internal/base/words", "go.yaml.in/yaml/v3", "github.com/spf13/pflag"}},
	{packages: "./internal/try/routes", allow: []string{"./internal/try/fallback", "./internal/try/project", "./internal/try/source", "./internal/base/mark"}},
	{packages: "./internal/try/survey", allow: []string{"./netsim", "./netsim/program", "./netsim/program/web", "./internal/try/fallback", "./internal/try/routes", "./internal/base/mark", "./internal/base/words"}},
	{packages: "./internal/try/gotest", allow: []string{"./netsim", "./netsim/lab", "./netsim/program", "./internal/wasmbuild", "./internal/base/ginkgo"}},
	{packages: "./internal/try/source"},
	{packages: "./internal/try/hurl"},
	{packages: "./internal/try/project", allow: []string{"./internal/base/lines"}},
	{packages: "./internal/try/fallback", allow: []string{"./internal/try/project", "go.yaml.in/yaml/v3"}},
	{
		packages: "./internal/try/...",
		allow: append([]string{
			"./netsim", "./netsim/lab", "./netsim/program/...", "./internal/try/...", "./internal/base/ginkgo",
			"./internal/base/lines", "./internal/base/mark", "./internal/base/secret", "./internal/version",
			"./internal/base/words", "./internal/wasmbuild", "github.com/spf13/pflag",
		}, terminal...),

		testAllow: []string{"go.yaml.in/yaml/v3"},
	},
}
