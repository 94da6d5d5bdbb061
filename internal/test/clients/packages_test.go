package clients

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/core/release"
)

// testPackage runs an installation script in a directory that has a copy of the package, the project's LICENSE, and the
// example from the package's README as the file "example".
func testPackage(t *testing.T, dir, language string, env ...string) {
	t.Helper()
	source := filepath.Join(root, "client", language)
	readme, err := os.ReadFile(filepath.Join(source, "README.md"))
	must(t, err)
	example := regexp.MustCompile("(?s)```[a-z]+\n(.*?)```").FindStringSubmatch(string(readme))[1]
	example = strings.ReplaceAll(example, "127.0.0.1:8081", storetest.Start(t, 1, 1).Nodes[0].Address)
	must(t, os.WriteFile(filepath.Join(dir, "example"), []byte(example), 0o600))
	runCommand(t, nil, "cp", "-r", source, root+"/LICENSE", dir)
	runCommand(t, append(env, "VERSION="+release.Current.String()), "bash", "testdata/install-"+language, dir)
}

func TestPythonPackage(t *testing.T) {
	optIn(t)
	testPackage(t, t.TempDir(), "python")
}

// TestTypeScriptPackage gives npm a local registry, whose only package is the compiler that the script packs.
func TestTypeScriptPackage(t *testing.T) {
	optIn(t)
	dir := t.TempDir()
	mux := http.NewServeMux()
	mux.Handle("/typescript-5.0.0.tgz", http.FileServer(http.Dir(dir)))
	mux.HandleFunc("/typescript", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"name":"typescript","versions":{"5.0.0":{"name":"typescript","version":"5.0.0","bin":{"tsc":"tsc"},`+
			`"dist":{"tarball":"http://%s/typescript-5.0.0.tgz"}}}}`, r.Host)
	})
	registry := httptest.NewServer(mux)
	defer registry.Close()
	testPackage(t, dir, "typescript", "REGISTRY="+registry.URL)
}

func TestAsyncio(t *testing.T) {
	optIn(t)
	t.Parallel()
	env := []string{pythonPath, "NODE=" + storetest.Start(t, 1, 1).Nodes[0].Address}
	runCommand(t, env, python("asyncio_test.py")...)
}

func runCommand(t *testing.T, env []string, command ...string) {
	t.Helper()
	process := exec.CommandContext(t.Context(), command[0], command[1:]...)
	process.Env = append(os.Environ(), env...)
	if out, err := process.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}
