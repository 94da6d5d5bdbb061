// Package nodeproc runs clusters of kvnode processes, and the other servers that tests and benchmarks need. Package
// ports provides their addresses. A test that needs only a store in its own process uses package storetest instead.
package nodeproc

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// Build builds kvnode with the given flags of go build, and writes it to path.
func Build(path string, flags ...string) error {
	args := slices.Concat([]string{"build"}, flags, []string{"-o", path, "github.com/sequitur-kv/sequitur/cmd/kvnode"})
	if output, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, output)
	}
	return nil
}

// A Cluster is a set of kvnode processes, which are numbered from 0. A change to its fields applies to the nodes that
// start afterwards. It configures the nodes only through variables that all releases have.
type Cluster struct {
	Program    string
	Addresses  []string // at which the nodes listen
	Advertised []string // at which peers reach the nodes, such as relays; nil means Addresses
	View       []string // nil means all advertised addresses
	Data       string   // the parent of the data directories; empty for nodes in memory
	Env        []string // the environment of every node, as NAME=value

	Nodes []*Process // the last process of each node; nil if it has not been started
}

// Options are the settings for one start of one node. They override those of the cluster.
type Options struct {
	Program string
	Env     []string
	Args    []string
	Log     io.Writer // nil means that Process.Log returns it
	Launch  Launcher
}

// Start starts node i, and does not wait for it. The node is killed when ctx ends.
func (c *Cluster) Start(ctx context.Context, i int, o Options) error {
	cmd := exec.CommandContext(ctx, cmp.Or(o.Program, c.Program), o.Args...)
	cmd.Env = slices.Concat(c.Env, c.variables(i), o.Env) // the last value of a variable wins
	cmd.Stderr = o.Log
	p, err := Start(cmd, o.Launch)
	if err != nil {
		return err
	}
	for len(c.Nodes) <= i {
		c.Nodes = append(c.Nodes, nil)
	}
	c.Nodes[i] = p
	return nil
}

func (c *Cluster) variables(i int) []string {
	advertised := c.Addresses
	listen := ""
	if c.Advertised != nil {
		advertised = c.Advertised
		listen = c.Addresses[i]
	}
	view := c.View
	if view == nil {
		view = advertised
	}
	variables := []string{"SOCKET_ADDRESS=" + advertised[i], "LISTEN_ADDRESS=" + listen, "VIEW=" + strings.Join(view, ",")}
	if c.Data == "" {
		return append(variables, "IN_MEMORY=true")
	}
	return append(variables, "DATA_DIR="+c.DataDir(i))
}

// DataDir returns the data directory of node i.
func (c *Cluster) DataDir(i int) string { return filepath.Join(c.Data, strconv.Itoa(i+1)) }

// WaitReady waits until the given nodes are ready, or without arguments all nodes. It fails as soon as one of them has
// exited, and after [poll.Timeout].
func (c *Cluster) WaitReady(ctx context.Context, nodes ...int) error {
	ctx, cancel := context.WithTimeout(ctx, poll.Timeout)
	defer cancel()
	for i, address := range c.Addresses {
		if len(nodes) > 0 && !slices.Contains(nodes, i) {
			continue
		}
		err := poll.Wait(ctx, func() error {
			if c.Nodes[i].HasExited() {
				cancel()
				return fmt.Errorf("it has exited:\n%s", c.Nodes[i].Log())
			}
			return CheckReady(ctx, address)
		})
		if err != nil {
			return fmt.Errorf("%s is not ready: %w", address, err)
		}
	}
	return nil
}

// CheckReady returns an error unless a node is ready. It uses plain HTTP, which even a node with TLS accepts for
// its probes.
func CheckReady(ctx context.Context, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
	if err != nil {
		return err
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(response.Body) // it only adds detail
		return fmt.Errorf("%s: %s", response.Status, body)
	}
	return nil
}

// Kill kills all nodes that are running.
func (c *Cluster) Kill() {
	for _, p := range c.Nodes {
		if p != nil {
			p.Kill()
		}
	}
}
