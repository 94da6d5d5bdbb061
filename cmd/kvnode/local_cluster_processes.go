package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// childEnvVar is the environment variable that marks a node process as started by kvnode --local. Such a node prints
// its shards when it is ready, shuts down gracefully when it reads a byte from standard input, and exits at once when
// that input is closed.
const childEnvVar = "KVNODE_OF_LOCAL"

// connectToParentProcess is called in a node that kvnode --local started as a child process. It reports to the parent
// when the node is ready, and watches standard input for the parent's request to shut down (see childEnvVar). The
// returned context is canceled when the node should shut down.
func connectToParentProcess(ctx context.Context, node *httpnode.Node, stdout io.Writer) context.Context {
	ctx, stop := context.WithCancel(ctx)
	go func() {
		<-node.Ready()
		_ = json.NewEncoder(stdout).Encode(node.Shards()) // fails only if the parent is gone
	}()
	go func() {
		for {
			if _, err := os.Stdin.Read(make([]byte, 1)); err != nil {
				os.Exit(exitFailed) // the parent was killed
			}
			stop()
		}
	}()
	return ctx
}

// childProcess is the process of one node of a local cluster.
type childProcess struct {
	address string
	command *exec.Cmd
	stdin   io.Writer
}

// childProcessGroup holds the processes of a local cluster.
type childProcessGroup struct {
	all     []*childProcess
	running int
	ready   chan []httpnode.Shard
	ended   chan *childProcess
}

// runNodesAsProcesses runs each node as a child process until ctx is done. Once the cluster is ready, a node may exit
// without stopping the others.
func runNodesAsProcesses(ctx context.Context, settings settingSource, env environment, shared httpnode.Config, root storageOptions, addresses []string) (err error) {
	if err := localNodeConfig(shared, addresses, 0).Check(); err != nil {
		return usageError{err}
	}
	dir := newLocalDirectory(root, addresses, shared.Machine.ShardCount)
	if err := dir.check(); err != nil {
		return err
	}
	// If another node had one of the ports, the new nodes would join its cluster, and store that.
	listeners, err := listenOnAll(addresses)
	if err != nil {
		return err
	}
	closeListeners(listeners)
	begin := time.Now()
	c := &childProcessGroup{ready: make(chan []httpnode.Shard, len(addresses)), ended: make(chan *childProcess, len(addresses))}
	defer func() { err = cmp.Or(err, c.stopAll()) }()
	for i, address := range addresses {
		if err := c.startNode(address, settings.childProcessArgs(root, addresses, i), env.stderr); err != nil {
			return err
		}
	}
	say := func(text string) { writeWithTimeout(func() { fmt.Fprint(env.stdout, text) }) }
	for missing := len(addresses); ; {
		select {
		case <-ctx.Done():
			return nil
		case shards := <-c.ready:
			if missing--; missing == 0 {
				if err := dir.rememberFlags(); err != nil {
					return err
				}
				say(settings.startupBanner(&shared.Doors, addresses, shards, "in "+root.dir, time.Since(begin)) + c.String())
			}
		case one := <-c.ended:
			if c.running--; missing > 0 && ctx.Err() == nil {
				return one.exitError()
			}
			if ctx.Err() == nil {
				say(fmt.Sprintf("%v; to restart it as a separate process, which you must stop yourself, run:\n  %s\n", one.exitError(), one.commandLine()))
			}
		}
	}
}

// childProcessArgs returns the arguments for node i: the settings of the cluster, and the node's own addresses and data
// directory.
func (s settingSource) childProcessArgs(root storageOptions, addresses []string, i int) (args []string) {
	own := map[string]string{
		socketAddress: addresses[i], listenAddress: addresses[i], viewFlag: strings.Join(addresses, ","),
		dataDir: root.forNode(addresses[i]).dir,
	}
	if i > 0 {
		own[debugAddress] = ""
	}
	if level, _ := s.lookup(logLevel); level == "" {
		own[logLevel] = "warn"
	}
	for _, one := range new(nodeOptions).settings() {
		text, ok := own[one.flag]
		if !ok {
			text, _ = s.lookup(one.flag)
		}
		if inherited, _ := s.lookupEnvVar(one.flag); text != "" || inherited != "" { // an empty flag overrides an inherited variable
			args = append(args, "--"+one.flag+"="+text)
		}
	}
	return args
}

func (c *childProcessGroup) startNode(address string, args []string, stderr io.Writer) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	one := &childProcess{address: address, command: exec.Command(program, args...)}
	one.command.Env, one.command.Stderr = append(os.Environ(), childEnvVar+"=true"), stderr
	if one.stdin, err = one.command.StdinPipe(); err != nil {
		return err
	}
	stdout, err := one.command.StdoutPipe()
	if err != nil {
		return err
	}
	if err := one.command.Start(); err != nil {
		return err
	}
	c.all, c.running = append(c.all, one), c.running+1
	go func() {
		var shards []httpnode.Shard
		if json.NewDecoder(stdout).Decode(&shards) == nil {
			c.ready <- shards
		}
		_ = one.command.Wait() // ProcessState has the result
		c.ended <- one
	}()
	return nil
}

// stopAll stops all running nodes and waits for them.
func (c *childProcessGroup) stopAll() (err error) {
	for _, one := range c.all {
		_, _ = one.stdin.Write([]byte{'\n'}) // fails only if the node has exited
		resumeProcess(one.command.Process)
	}
	for ; c.running > 0; c.running-- {
		if one := <-c.ended; one.command.ProcessState.ExitCode() > 0 {
			err = one.exitError()
		}
	}
	return err
}

func (c *childProcessGroup) String() string {
	text := "process ids, for kill, kill -9 and kill -STOP:\n"
	for _, one := range c.all {
		text += fmt.Sprintf("  %s  %d\n", one.address, one.command.Process.Pid)
	}
	return text
}

// exitError returns an error with the node's exit status. The node has already logged the cause.
func (c *childProcess) exitError() error {
	err := fmt.Errorf("%s exited (%v)", c.address, c.command.ProcessState)
	if c.command.ProcessState.ExitCode() == exitUsage {
		return usageError{err}
	}
	return err
}

func (c *childProcess) commandLine() string {
	line := make([]string, len(c.command.Args))
	for i, arg := range c.command.Args {
		line[i] = words.QuoteForShell(arg)
	}
	return strings.Join(line, " ")
}
