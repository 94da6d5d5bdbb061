//go:build docker

package docker

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
)

// composeCommand returns the Docker Compose command. It prefers the old docker-compose, because a file that works
// with it also works with the new one.
func composeCommand(t *testing.T) []string {
	t.Helper()
	for _, candidate := range [][]string{{"docker-compose"}, {"docker", "compose"}} {
		if exec.Command(candidate[0], append(candidate[1:], "version")...).Run() == nil {
			return candidate
		}
	}
	t.Fatal("neither docker-compose nor docker compose is installed; install one of them, e.g. the package docker-compose")
	return nil
}

// TestCompose starts the cluster of compose.yaml, on free ports.
func TestCompose(t *testing.T) {
	compose := composeCommand(t)
	variables := []string{"KV_IMAGE=" + rig.image, "DOCKER_BUILDKIT=0", "COMPOSE_DOCKER_CLI_BUILD=0"}
	var urls []string
	for i := range nodes {
		port := reservePort(t)
		urls = append(urls, "http://127.0.0.1:"+port)
		variables = append(variables, fmt.Sprintf("NODE%d_PORT=%s", i+1, port))
	}
	run := func(ctx context.Context, args ...string) (string, error) {
		args = append(append(compose[1:len(compose):len(compose)], "--project-name", rig.prefix), args...)
		c := exec.CommandContext(ctx, compose[0], args...)
		c.Dir, c.Env = rig.root, append(os.Environ(), variables...)
		out, err := c.CombinedOutput()
		return string(out), err
	}
	must := func(args ...string) string {
		t.Helper()
		out, err := run(rig.ctx, args...)
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", strings.Join(compose, " "), args, err, lastLines(out))
		}
		return out
	}
	t.Cleanup(func() {
		if out, err := run(context.WithoutCancel(rig.ctx), "down", "--volumes"); err != nil {
			t.Errorf("down: %v\n%s", err, out)
		}
	})
	out := must("config")
	for want, count := range map[string]int{"context: " + rig.root: 1, "image: " + rig.image: nodes, "SOCKET_ADDRESS:": nodes, "SHARD_COUNT:": nodes} {
		if strings.Count(out, want) != count {
			t.Errorf("config has no %d times %q:\n%s", count, want, out)
		}
	}
	must("up", "--detach", "--no-build")

	published := rig.docker(t, "ps", "--filter=label=com.docker.compose.project="+rig.prefix, "--format={{.Ports}}")
	if strings.Count(published, "->") != nodes || strings.Count(published, "127.0.0.1:") != nodes {
		t.Errorf("want one port on the loopback for each node:\n%s", published)
	}

	const all = "node1:8085,node2:8085,node3:8085,node4:8085,node5:8085,node6:8085"
	c := newClient(rig.ctx)
	for _, url := range urls {
		c.PollUntil(t, url, api.ViewPath, func(a api.Response) bool { return a.Members["view"] == all })
	}
	put := c.MustSend(t, urls[0], "PUT", api.KeysPath+"greeting", `{"value":"hello","causal-metadata":""}`)
	for _, url := range urls {
		if a := c.MustSend(t, url, "GET", api.KeysPath+"greeting", "", api.TokenHeader, put.Token()); a.Members["value"] != "hello" {
			t.Errorf("GET at %s: %v", url, a)
		}
	}
	// Stopping a container also removes its name from the network.
	must("stop", "node3")
	left := strings.Replace(all, "node3:8085,", "", 1)
	for i, url := range urls {
		if i != 2 {
			wantInTime(t, c, time.Now(), url, api.ViewPath, func(a api.Response) bool { return a.Members["view"] == left })
		}
	}
	put = c.MustSend(t, urls[1], "PUT", api.KeysPath+"greeting", `{"value":"hello again"}`, api.TokenHeader, put.Token())
	if put.Status != 200 {
		t.Errorf("PUT without node 3: %v", put)
	}
	// The data survives a stop of all nodes. Node 3 missed the second write, so the reads need that write's token.
	must("stop")
	must("start")
	for _, url := range urls {
		c.PollUntil(t, url, api.ViewPath, func(a api.Response) bool { return a.Members["view"] == all })
		if a := c.MustSend(t, url, "GET", api.KeysPath+"greeting", "", api.TokenHeader, put.Token()); a.Members["value"] != "hello again" {
			t.Errorf("GET at %s after all were stopped: %v", url, a)
		}
	}
}
