package compat

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// renamed maps released commands, flags and variables that the help no longer lists to their current names, by program.
var renamed = map[string]map[string]string{
	"kvnode": {
		"doors": "certs", "--doors": "--certs-dir", "DOORS": "CERTS_DIR",
		"--may": "--permissions", "--under": "--prefix",
		"--repeat-window": "--idempotency-window", "REPEAT_WINDOW": "IDEMPOTENCY_WINDOW",
		"--record-hidden": "--record-redact", "RECORD_HIDDEN": "RECORD_REDACT",
		"--record-again": "--record-rotate", "RECORD_AGAIN": "RECORD_ROTATE",
	},
	"simulate": {"--departures": "--reorderings", "--excuses": "--exemptions"},
}

// marker is the value given to a renamed flag or variable. A command that reads it repeats it in its output, usually
// because it is invalid.
const marker = "marker-value"

// currentName translates a line of a release's list, such as "kvnode status --doors", to today's names.
func currentName(line string) string {
	words := strings.Fields(line)
	for i, word := range words {
		if name := renamed[words[0]][word]; name != "" {
			words[i] = name
		}
	}
	return strings.Join(words, " ")
}

// checkAlias runs a program with the released names in line, and again with the current names. Both runs must use the
// marker, and exit with the same code.
func checkAlias(t *testing.T, bin, line string) error {
	t.Helper()
	oldCode, oldOutput := invoke(t, bin, line)
	newCode, newOutput := invoke(t, bin, currentName(line))
	if oldCode != newCode || !strings.Contains(oldOutput, marker) || !strings.Contains(newOutput, marker) {
		return fmt.Errorf("it exits with %d and prints %q, but %s exits with %d and prints %q; want the same code, and %q in both",
			oldCode, oldOutput, currentName(line), newCode, newOutput, marker)
	}
	return nil
}

// invoke runs the command of line in an empty directory, with its flag or variable set to the marker. It returns the
// exit code and the output.
func invoke(t *testing.T, bin, line string) (code int, output string) {
	t.Helper()
	server := httptest.NewServer(http.NotFoundHandler()) // a command that ignores the marker fails at this address
	defer server.Close()
	address := server.Listener.Addr().String()
	required := map[string][]string{
		"kvnode":             {"--in-memory", "--socket-address", address},
		"kvnode backup":      {address, "-"},
		"kvnode certs":       {marker, "localhost"},
		"kvnode client":      {"name"},
		"kvnode export":      {address},
		"kvnode healthcheck": {address},
		"kvnode import":      {address, "-"},
		"kvnode status":      {address},
		"simulate explore":   nil,
		"simulate rules":     nil,
	}

	words, env := strings.Fields(line), []string{}
	var flags []string
	switch last := words[len(words)-1]; {
	case strings.HasPrefix(last, "-") && renamedFlag(words[0], last):
		words, flags = words[:len(words)-1], []string{last + "=" + marker}
	case strings.HasPrefix(last, "-"): // a boolean flag of a renamed command
		words, flags = words[:len(words)-1], []string{last}
	case last == strings.ToUpper(last):
		words, env = words[:len(words)-1], []string{last + "=" + marker}
	}
	args, ok := required[currentName(strings.Join(words, " "))]
	if !ok {
		t.Fatalf("add the required arguments of %q to invoke", words)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	command := exec.CommandContext(ctx, filepath.Join(bin, words[0]), slices.Concat(words[1:], args, flags)...)
	command.Dir, command.Env = t.TempDir(), env
	text, err := command.CombinedOutput()
	if command.ProcessState == nil {
		t.Fatal(err)
	}
	return command.ProcessState.ExitCode(), string(text)
}

// renamedFlag reports whether flag is the released or the current name of a renamed flag of program.
func renamedFlag(program, flag string) bool {
	for released, current := range renamed[program] {
		if flag == released || flag == current {
			return true
		}
	}
	return false
}
