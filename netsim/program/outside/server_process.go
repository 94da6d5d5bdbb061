//go:build !js && !wasip1

package outside

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// ErrNotInstalled is wrapped by the error of Start if the server is not installed.
var ErrNotInstalled = errors.New("not installed")

// findExecutable looks for a program in PATH, and then in the directories that match patterns, where it picks the
// latest version.
func findExecutable(name string, patterns ...string) (string, error) {
	if path, err := exec.LookPath(name); err == nil {
		return path, nil
	}
	for _, pattern := range append(patterns, "/usr/sbin", "/usr/local/sbin", "/usr/libexec") {
		if found, _ := filepath.Glob(filepath.Join(pattern, name)); len(found) > 0 { // the patterns are well-formed
			return slices.MaxFunc(found, func(a, b string) int { return strings.Compare(fmt.Sprintf("%200s", a), fmt.Sprintf("%200s", b)) }), nil
		}
	}
	return "", fmt.Errorf("%s is %w", name, ErrNotInstalled)
}

// serverProcess is a server's process and its temporary directory.
type serverProcess struct {
	dir          string
	server       *exec.Cmd
	ended        chan struct{}
	stopWatchdog func()
}

func newServerProcess() (*serverProcess, error) {
	const longest = 60 // a socket path is limited to about 100 bytes
	parent := os.TempDir()
	if len(parent) > longest || os.Geteuid() == 0 { // the directory must be accessible to another user
		parent = "/tmp"
	}
	dir, err := os.MkdirTemp(parent, "sequitur-server-")
	if err != nil {
		return nil, err
	}
	h := &serverProcess{dir: dir}
	if err := chownToServerUser(dir); err != nil {
		h.close()
		return nil, err
	}
	return h, nil
}

func (h *serverProcess) path(name string) string { return filepath.Join(h.dir, name) }

func (h *serverProcess) command(ctx context.Context, path string, arguments ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, path, arguments...)
	cmd.Dir, cmd.Env = h.dir, []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC", "TMPDIR=" + h.dir}
	runAsServerUser(cmd)
	return cmd
}

// runSetupCommand runs a program that initializes the server's files.
func (h *serverProcess) runSetupCommand(ctx context.Context, path string, arguments ...string) error {
	if out, err := h.command(ctx, path, arguments...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(path), err, lastLines(out))
	}
	return nil
}

// start starts the server, and waits until ready succeeds.
func (h *serverProcess) start(ctx context.Context, ready func() error, path string, arguments ...string) error {
	log, err := os.Create(h.path("log"))
	if err != nil {
		return err
	}
	defer log.Close()
	server := h.command(context.WithoutCancel(ctx), path, arguments...)
	server.Stdout, server.Stderr = log, log
	if err := server.Start(); err != nil {
		return err
	}
	h.server, h.ended, h.stopWatchdog = server, make(chan struct{}), startWatchdog(server.Process, h.dir)
	go func() {
		_ = server.Wait() // the log has the reason
		close(h.ended)
	}()
	for limit := time.After(operationTimeout); ready() != nil; {
		select {
		case <-time.After(20 * time.Millisecond):
			continue
		case <-ctx.Done():
			return ctx.Err()
		case <-h.ended:
		case <-limit:
		}
		logText, _ := os.ReadFile(h.path("log")) // best effort
		return fmt.Errorf("%s failed to start: %s", filepath.Base(path), lastLines(logText))
	}
	return nil
}

func (h *serverProcess) close() {
	if h.server != nil {
		h.stopWatchdog()
		stopServer(h.server.Process, h.ended)
	}
	_ = os.RemoveAll(h.dir) // best effort: it is a temporary directory
}

func lastLines(out []byte) string {
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return strings.Join(lines[max(0, len(lines)-3):], "\n")
}
