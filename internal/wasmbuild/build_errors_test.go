//go:build !js && !wasip1

package wasmbuild

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestFailures checks that each cause of failure has its own message, and that positions refer to the user's files.
func TestFailures(t *testing.T) {
	tier.Long(t)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	defer proxy.Close()
	t.Setenv("GOPROXY", proxy.URL)
	t.Setenv("GOTOOLCHAIN", "local")
	const both, sum = "compile: the build failed, and a native go build fails too:\n", " h1:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=\n"
	for name, test := range map[string]struct {
		files      map[string]string
		title, has string
	}{
		"mistake": {
			map[string]string{"main.go": "package main\n\nfunc main() { println(); missing() }\n"},
			both, "main.go:3:26: undefined: missing",
		},
		"mistake only in a simulation": {
			map[string]string{
				"main.go":  "package main\n\nfunc main() {}\n",
				"other.go": "//go:build netsim\n\npackage main\n\nfunc f() { println(); missing() }\n",
			},
			"compile: the build for GOOS=wasip1 failed", "\n" + filepath.FromSlash("./other.go") + ":5:23: undefined: missing",
		},
		"front end": {
			map[string]string{"main.go": "package main\n\nimport \"embed\"\n\n//go:embed all:dist\nvar dist embed.FS\n\nfunc main() {}\n"},
			both + "main.go:5:12: pattern all:dist: no matching files found", "\ndist must be generated first",
		},
		"generated package": {
			map[string]string{
				"go.mod":           "module example.com/a\n\ngo 1.26\n\nrequire example.com/lib v1.0.0\n\nreplace example.com/lib => ./lib\n",
				"main.go":          "package main\n\nimport _ \"example.com/a/api\"\nimport _ \"example.com/lib\"\n\nfunc main() {}\n",
				"lib/go.mod":       "module example.com/lib\n",
				"lib/lib_linux.go": "package lib\n",
			},
			both, "\nexample.com/a/api belongs to this module but does not exist",
		},
		"old Go": {
			map[string]string{"go.mod": "module a\n\ngo 1.999\n", "main.go": "package main\n\nfunc main() {}\n"},
			"compile: the installed Go is too old: ", "1.999",
		},
		"proxy": {
			map[string]string{
				"go.mod":  "module a\n\ngo 1.26\n\nrequire example.com/far v1.0.0\n",
				"go.sum":  "example.com/far v1.0.0" + sum + "example.com/far v1.0.0/go.mod" + sum,
				"main.go": "package main\n\nimport _ \"example.com/far\"\n\nfunc main() {}\n",
			},
			"compile: a module cannot be downloaded: ", "502",
		},
	} {
		test.files["go.mod"] = cmp.Or(test.files["go.mod"], "module a\n\ngo 1.26\n")
		_, err := Program(t.Context(), ".", "-C", writeFiles(t, test.files))
		if err == nil || !strings.HasPrefix(err.Error(), test.title) || !strings.Contains(err.Error(), test.has) {
			t.Errorf("%s: %v", name, err)
		} else if !strings.Contains(test.title, "wasip1") && strings.Contains(err.Error(), "wasip1") {
			t.Errorf("%s has advice that cannot help: %v", name, err)
		}
	}
}

func TestNoDirectory(t *testing.T) {
	if _, err := Program(t.Context(), ".", "-C", filepath.Join(t.TempDir(), "none")); err == nil || !strings.HasSuffix(err.Error(), "none is not a directory") {
		t.Error(err)
	}
}
