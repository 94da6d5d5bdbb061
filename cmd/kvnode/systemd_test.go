//go:build linux

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

const (
	unitsDir        = "../../deploy/systemd/"
	installedKvnode = "/usr/local/bin/kvnode"
)

func TestSystemdAcceptsUnits(t *testing.T) {
	tier.Long(t)
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	args := []string{"verify", "--recursive-errors=no"}
	for _, name := range []string{"sequitur.service", "sequitur-backup.service", "sequitur-backup.timer"} {
		path := filepath.Join(dir, name)
		text := strings.ReplaceAll(readText(t, unitsDir+name), installedKvnode, kvnodePath(t))
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		args = append(args, path)
	}
	output, err := exec.CommandContext(t.Context(), "systemd-analyze", args...).CombinedOutput()
	if err != nil || strings.Contains(string(output), "sequitur") {
		t.Errorf("%v\n%s", err, output)
	}
}

// A Go program that panics or cannot allocate memory exits with 2, as kvnode does for wrong settings.
func TestSystemdRestartsAfterAnyFailure(t *testing.T) {
	unit := readText(t, unitsDir+"sequitur.service")
	if !strings.Contains(unit, "\nRestart=on-failure\n") || strings.Contains(unit, "ExitStatus=") {
		t.Errorf("some failures do not restart the node:\n%s", unit)
	}
}

// readUnit returns the arguments and the variables of a service, with its paths under root. It creates the state directory.
func readUnit(t *testing.T, name, root string) (args, variables []string) {
	text := strings.NewReplacer("/var/lib", root, "/etc/sequitur", root).Replace(readText(t, unitsDir+name))
	for _, line := range regexp.MustCompile(`(?m)^(\w+)=(.*)`).FindAllStringSubmatch(text, -1) {
		switch value := line[2]; line[1] {
		case "ExecStart":
			args = strings.Fields(strings.TrimPrefix(value, installedKvnode))
		case "Environment":
			variables = append(variables, strings.Fields(value)...)
		case "StateDirectory":
			if err := os.Mkdir(filepath.Join(root, value), 0o700); err != nil {
				t.Fatal(err)
			}
		}
	}
	return args, variables
}

// TestSystemdCommands runs the command lines of the services. The backup's client has only the permission to read.
func TestSystemdCommands(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	root := t.TempDir()
	address := loopbackAddresses(t, 1)[0]
	command(t, exitOK, "certs", root+"/certs", "127.0.1.1")
	line, _ := command(t, exitOK, "client", "backup", "--permissions", "read", "--secret-file", root+"/secret")
	if err := os.WriteFile(root+"/certs/clients", []byte(readText(t, root+"/certs/clients")+line), 0o600); err != nil {
		t.Fatal(err)
	}
	args, variables := readUnit(t, "sequitur.service", root)
	node := startBy(t, withArgs(args), append(variables, "SOCKET_ADDRESS="+address)...)
	awaitStatus := func(text string) {
		poll.Until(t, "a healthy status with "+text, func() bool {
			code, stdout, _ := execute(t.Context(), nil, "status", address, "--certs-dir", root+"/certs")
			return code == exitOK && strings.Contains(stdout, text)
		})
	}
	awaitStatus("leader")

	args, variables = readUnit(t, "sequitur-backup.service", root)
	variables = append(variables, "ENDPOINTS="+address, "CLIENT_SECRET_FILE="+root+"/secret")
	for range 8 {
		service := exec.CommandContext(t.Context(), kvnodePath(t), args...)
		service.Env = variables
		if output, err := service.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
	}
	files, err := os.ReadDir(root + "/sequitur-backup")
	if err != nil || len(files) != 7 || !strings.HasPrefix(files[0].Name(), "000002-") {
		t.Errorf("got %v (%v), want the backups 2 to 8", files, err)
	}
	awaitStatus("last backup: ")
	terminate(t, node)
}
