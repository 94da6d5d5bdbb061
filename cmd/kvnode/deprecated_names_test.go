//go:build linux

package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestOlderSettings checks that each name of a renamed setting reaches its field, and that flags override variables.
func TestOlderSettings(t *testing.T) {
	all := nodeOptions{securityDir: "a"}
	all.Machine.RepeatWindow, all.Recording.HideValues, all.Recording.Again = time.Hour, true, true
	for _, test := range []struct {
		flags, variables string
		want             nodeOptions
	}{
		{"--certs-dir a --idempotency-window 1h --record-redact --record-rotate", "", all},
		{"--doors a --repeat-window 1h --record-hidden --record-again", "", all},
		{"", "CERTS_DIR=a IDEMPOTENCY_WINDOW=1h RECORD_REDACT=true RECORD_ROTATE=true", all},
		{"", "DOORS=a REPEAT_WINDOW=1h RECORD_HIDDEN=true RECORD_AGAIN=true", all},
		{"--certs-dir a --doors a", "", nodeOptions{securityDir: "a"}},
		{"", `CERTS_DIR=a DOORS="a"`, nodeOptions{securityDir: "a"}},
		{"", `CERTS_DIR="" DOORS=a`, nodeOptions{securityDir: "a"}},
		{"--certs-dir a", "DOORS=b", nodeOptions{securityDir: "a"}},
		{"--doors a", "CERTS_DIR=b", nodeOptions{securityDir: "a"}},
		{"--certs-dir=", "DOORS=b", nodeOptions{}},
	} {
		root, got := newRootCommand(environment{}), new(nodeOptions)
		if err := root.ParseFlags(strings.Fields(test.flags)); err != nil {
			t.Fatal(err)
		}
		variables := parseVariables(test.variables)
		source := settingSource{root, func(name string) string { return variables[name] }}
		if err := source.checkDeprecatedNameConflicts(); err != nil {
			t.Errorf("%s %s: %v", test.variables, test.flags, err)
		}
		if err := source.parseIntoFields(got.settings()); err != nil {
			t.Fatal(err)
		}
		if got.securityDir != test.want.securityDir || got.Machine.RepeatWindow != test.want.Machine.RepeatWindow || got.Recording != test.want.Recording {
			t.Errorf("%s %s: got %+v, want %+v", test.variables, test.flags, *got, test.want)
		}
	}
}

func parseVariables(text string) map[string]string {
	variables := make(map[string]string)
	for _, variable := range strings.Fields(text) {
		name, value, _ := strings.Cut(variable, "=")
		variables[name] = value
	}
	return variables
}

// TestAliasConflicts checks that different values under the two names of a flag or variable are a usage error.
func TestAliasConflicts(t *testing.T) {
	t.Chdir(t.TempDir())
	command(t, exitOK, "certs", "a", "node1")
	for _, test := range []struct{ args, variables, want string }{
		{"--certs-dir a --doors b", "", `--certs-dir is "a", but its older name --doors is "b"; remove --doors`},
		{"status --certs-dir a --doors=", "", `--certs-dir is "a", but its older name --doors is ""`},
		{"healthcheck", "CERTS_DIR=a DOORS=b", `CERTS_DIR is "a", but its older name DOORS is "b"; remove DOORS`},
		{"--record-rotate --record-again=false", "", `--record-rotate is "true", but its older name --record-again is "false"`},
		{"client a --permissions read --may read,write", "", `--permissions is "read", but its older name --may is "read,write"`},
		{"client a --prefix x --under y", "", `--prefix is "x", but its older name --under is "y"`},
	} {
		if code, _, stderr := runWithEnv(t, parseVariables(test.variables), strings.Fields(test.args)...); code != exitUsage || !strings.Contains(stderr, test.want) {
			t.Errorf("%s kvnode %s: exit code %d, %q; want %d, %q", test.variables, test.args, code, stderr, exitUsage, test.want)
		}
	}
}

// TestCertsDirOfAnotherProgram checks that the variable is ignored only if its older name is set too.
func TestCertsDirOfAnotherProgram(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer from-doors" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer node.Close()
	doors, foreign := filepath.Dir(file(t, clientSecretName, "from-doors")), filepath.Dir(file(t, caName, "another CA"))
	missing := filepath.Join(foreign, "missing")
	for _, dir := range []string{foreign, missing} {
		if code, _, stderr := runWithEnv(t, map[string]string{"DOORS": doors, "CERTS_DIR": dir}, "healthcheck", node.URL); code != exitOK {
			t.Errorf("CERTS_DIR=%s with DOORS: exit code %d: %s", dir, code, stderr)
		}
	}
	variables := map[string]string{"CERTS_DIR": missing, "CLIENT_SECRET": "from-doors", "SOCKET_ADDRESS": node.Listener.Addr().String()}
	for _, args := range []string{"healthcheck", "--in-memory"} {
		if code, _, stderr := runWithEnv(t, variables, args); code != exitUsage || !strings.Contains(stderr, "pass --certs-dir= to ignore it") {
			t.Errorf("%s without DOORS: exit code %d: %s", args, code, stderr)
		}
	}
	if code, _, stderr := runWithEnv(t, variables, "healthcheck", "--certs-dir="); code != exitOK {
		t.Errorf("with an empty flag: exit code %d: %s", code, stderr)
	}
}

// TestOlderCommands checks kvnode doors, and the older flags of kvnode client.
func TestOlderCommands(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "certs")
	for _, args := range [][]string{{"doors", dir, "a"}, {"doors", "--renew", dir}} {
		if code, _, stderr := runWithEnv(t, nil, args...); code != exitOK {
			t.Errorf("kvnode %q: %s", args, stderr)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, certName)); err != nil {
		t.Error(err)
	}
	for _, flags := range []string{"--may read,write --under x --under y", "--may read --may write --permissions read,write --prefix x --prefix y"} {
		if _, line, stderr := runWithEnv(t, nil, strings.Fields("client a "+flags)...); !strings.HasSuffix(line, " read,write x y\n") {
			t.Errorf("kvnode client a %s: got %q, %s", flags, line, stderr)
		}
	}
}

// TestAliasesAreHidden checks that no help text mentions an older name.
func TestAliasesAreHidden(t *testing.T) {
	for _, command := range []string{"", "status", "client", "certs"} {
		_, help, _ := runWithEnv(t, nil, strings.Fields(command+" --help")...)
		for _, older := range []string{"doors", "repeat-window", "record-hidden", "record-again", "--may", "--under"} {
			if strings.Contains(help, older) || strings.Contains(help, envVarName(older)) {
				t.Errorf("kvnode %s --help mentions %s", command, older)
			}
		}
	}
}
