package suite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

// errNeedsDocker is the error of a row that is skipped because Docker is unavailable.
var errNeedsDocker = errors.New("needs Docker on Linux")

// containers runs the servers of one system in containers without swap. Their memory limit includes the page cache. They
// use the host's network and files, so the programs must be linked statically.
type containers struct {
	ctx    context.Context
	image  string // an empty image
	dir    string // the directory to which the servers may write
	memory int    // bytes
	env    []string
	names  []string
}

// useContainers makes the system start its servers in containers, with additional environment variables.
func (sys *systemUnderTest) useContainers(memory int, env ...string) (*containers, error) {
	if runtime.GOOS != "linux" || runProgram(sys.ctx, "docker", "version") != nil {
		return nil, errNeedsDocker
	}
	c := &containers{ctx: sys.ctx, image: fmt.Sprintf("sequitur-bench-%08x", rand.Uint32()), dir: sys.scratch, memory: memory, env: env}
	create := newInterruptibleCommand(sys.ctx, "docker", "import", "-", c.image)
	create.Stdin = bytes.NewReader(make([]byte, 1024)) // an empty tar archive
	if err := runCommand(sys.ctx, create); err != nil {
		return nil, err
	}
	sys.onCleanup(c.remove)
	sys.launch = c.launch
	return c, nil
}

// launch is a nodeproc.Launcher that runs the command in a new container.
func (c *containers) launch(cmd *exec.Cmd) error {
	program, err := filepath.Abs(cmd.Path)
	if err != nil {
		return err
	}
	name := fmt.Sprint(c.image, "-", len(c.names))
	args := []string{
		"create", "--name", name, "--network", "host", "--user", fmt.Sprint(os.Getuid(), ":", os.Getgid()),
		"--memory", fmt.Sprint(c.memory), "--memory-swap", fmt.Sprint(c.memory),
		"--volume", program + ":/server:ro", "--volume", c.dir + ":" + c.dir,
	}
	inherited := os.Environ()
	for _, variable := range cmd.Env {
		if !slices.Contains(inherited, variable) {
			args = append(args, "--env", variable)
		}
	}
	for _, variable := range c.env {
		args = append(args, "--env", variable)
	}
	c.names = append(c.names, name)
	if err := runProgram(c.ctx, "docker", slices.Concat(args, []string{c.image, "/server"}, cmd.Args[1:])...); err != nil {
		return err
	}
	if cmd.Path, err = exec.LookPath("docker"); err != nil {
		return err
	}
	cmd.Args = []string{"docker", "start", "--attach", name}
	return cmd.Start()
}

// inspect returns a field of each container's state.
func (c *containers) inspect(field string) ([]string, error) {
	args := append([]string{"inspect", "--format", "{{.State." + field + "}}"}, c.names...)
	text, err := commandOutput(newInterruptibleCommand(c.ctx, "docker", args...))
	return strings.Fields(string(text)), err
}

// attribute makes the docker commands in processes stand for the servers, whose processor time is then measured.
func (c *containers) attribute(processes []*nodeproc.Process) error {
	pids, err := c.inspect("Pid")
	if err != nil {
		return err
	}
	for i, text := range pids {
		pid, err := strconv.Atoi(text)
		if err != nil {
			return err
		}
		processes[i].SetPID(pid)
	}
	return nil
}

// checkMemory returns an error if the kernel has killed a server for exceeding its limit.
func (c *containers) checkMemory() error {
	killed, err := c.inspect("OOMKilled")
	if slices.Contains(killed, "true") {
		return fmt.Errorf("the system cannot run in %d MiB: a server ran out of memory and was killed", c.memory>>20)
	}
	return err
}

func (c *containers) remove() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), time.Minute)
	defer cancel()
	var err error
	if len(c.names) > 0 {
		err = runProgram(ctx, "docker", append([]string{"rm", "--force"}, c.names...)...)
	}
	if err := errors.Join(err, runProgram(ctx, "docker", "rmi", c.image)); err != nil {
		fmt.Fprintln(os.Stderr, "cannot remove the containers:", err)
	}
}
