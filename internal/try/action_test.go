package try

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// runAction runs the script of the GitHub Action as GitHub does. ACTION_BASH selects another Bash, such as that of
// macOS. Calls with the same temporary directory share the commands that the action builds there.
func runAction(t *testing.T, temp, try, test string, env ...string) (code int, out, summary string) {
	t.Helper()
	tier.Long(t)
	text, err := os.ReadFile("../../action.yml")
	if err != nil {
		t.Fatal(err)
	}
	var action struct {
		Inputs map[string]struct{ Default string }
		Runs   struct {
			Steps []struct {
				Shell, Run string
				Folder     string `yaml:"working-directory"`
				Env        map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(text, &action); err != nil || len(action.Runs.Steps) != 1 {
		t.Fatal(err, action)
	}
	source, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	step, summaryFile := action.Runs.Steps[0], filepath.Join(t.TempDir(), "summary.md")
	given := strings.NewReplacer(
		"${{ inputs.folder }}", action.Inputs["folder"].Default, "${{ github.action_path }}", source,
		"${{ inputs.try }}", try, "${{ inputs.test }}", test,
	)
	cmd := exec.CommandContext(t.Context(), cmp.Or(os.Getenv("ACTION_BASH"), step.Shell), "--noprofile", "--norc", "-eo", "pipefail", "-c", step.Run)
	cmd.Dir = given.Replace(step.Folder)
	cmd.Env = append(append(os.Environ(), env...), "RUNNER_TEMP="+temp, "GITHUB_STEP_SUMMARY="+summaryFile)
	for name, value := range step.Env {
		cmd.Env = append(cmd.Env, name+"="+given.Replace(value))
	}
	printed, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	summaryText, _ := os.ReadFile(summaryFile) // a step that ends early writes none
	return cmd.ProcessState.ExitCode(), string(printed), string(summaryText)
}

// cachingGo is a go command that keeps the test's GOFLAGS, which the action resets. It finds the packages of try in the
// build cache.
const cachingGo = `#!/bin/sh
GOFLAGS="$REAL_GOFLAGS $GOFLAGS" exec "$REAL_GO" "$@"
`

func TestAction(t *testing.T) {
	code, out, summary := runAction(t, t.TempDir(), `--for 1h --seeds 10 --faults power --request "PUT /value $value" --request "GET /value" ./testdata/lossy`, "",
		append(withGo(t, cachingGo), "GOFLAGS=")...)
	if code != output.ExitFailed {
		t.Errorf("exit code %d\n%s", code, out)
	}
	contains(t, summary, "answered and then lost", "s1 crashed")
}

// otherGo is a fake go command that reports a given version. The try that it builds prints its arguments and the
// toolchain that it would use.
const otherGo = `#!/bin/sh
case "$*" in
"env GOVERSION") echo "$CLAIMED" ;;
*./cmd/try) printf '#!/bin/sh\necho "built by %s, runs with $GOTOOLCHAIN"\nprintf "<%%s>" "$@"\n' "$GOTOOLCHAIN" >"$3" && chmod +x "$3" ;;
*) GOTOOLCHAIN=$REAL_TOOLCHAIN GOFLAGS="$REAL_GOFLAGS $GOFLAGS" exec "$REAL_GO" "$@" ;;
esac
`

// withGo returns the environment in which the action finds a script as its go command.
func withGo(t *testing.T, script string) []string {
	t.Helper()
	installed, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "go"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return []string{"PATH=" + bin + string(os.PathListSeparator) + os.Getenv("PATH"), "REAL_GO=" + installed, "REAL_GOFLAGS=" + os.Getenv("GOFLAGS")}
}

// withOtherGo returns the environment in which the action finds otherGo.
func withOtherGo(t *testing.T, version string) []string {
	t.Helper()
	return append(withGo(t, otherGo), "CLAIMED="+version, "REAL_TOOLCHAIN="+os.Getenv("GOTOOLCHAIN"), "GOTOOLCHAIN=local", "GOFLAGS=-mod=vendor")
}

func TestActionWithOtherGo(t *testing.T) {
	temp := t.TempDir()
	_, _, summary := runAction(t, temp, ".", "-run 'a\n```\n<img src=x>' ./...", withOtherGo(t, "go1.99.0")...)
	if want := "\n    built by local, runs with local\n    <test><-run><a\n    ```\n    <img src=x>><./...>"; strings.TrimSuffix(summary, "\n") != want {
		t.Errorf("the summary is %q, want the code block %q", summary, want)
	}
	for _, test := range []struct {
		version, try string
		code         int
		says         string
	}{
		{"go1.26.3", ".", output.ExitOK, "built by go1.27.0+auto, runs with go1.27.0+auto\n<.>"},
		{"go1.20", ".", output.ExitError, "but found go1.20; add actions/setup-go before"},
		{"go1.99rc1", `-r "POST /x {\"a\":1}" '' * $HOME $(id) \` + "\n" + `'a` + "\n" + `b' ;` + "\n", output.ExitOK,
			"built by local, runs with local\n" + `<-r><POST /x {"a":1}><><*><$HOME><$(id)><a` + "\nb><;>"},
		{"go1.99.0", `--env KEY=hunter2 -r "open`, output.ExitError, "try: invalid input to the GitHub Action: unterminated quote"},
	} {
		code, out, _ := runAction(t, temp, test.try, "", withOtherGo(t, test.version)...)
		if code != test.code {
			t.Errorf("%s: exit code %d\n%s", test.version, code, out)
		}
		contains(t, out, test.says)
	}
}
