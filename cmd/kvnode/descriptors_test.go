//go:build linux

package main

import (
	"net"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestFewFileDescriptors opens more connections to a node than its file descriptor limit allows. The node rejects
// some, and can still write its data.
func TestFewFileDescriptors(t *testing.T) {
	tier.Long(t)
	c := &cluster{owner: t, addresses: loopbackAddresses(t, 1), processes: make([]*process, 1), data: t.TempDir(), client: newClient(t)}
	c.launch = func(command *exec.Cmd) error {
		command.Args = []string{"sh", "-c", `ulimit -n 200 && exec "$0"`, command.Path}
		command.Path = "/bin/sh"
		return command.Start()
	}
	c.start(t, 0)
	c.waitServing(t)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}
	var open []net.Conn
	for range 250 {
		conn, err := net.Dial("tcp", c.addresses[0])
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		open = append(open, conn)
	}
	response, err := client.Get(c.url(0) + "/healthz")
	for tries := 0; err != nil && tries < 10; tries++ { // the node may respond and close before the request is sent
		response, err = client.Get(c.url(0) + "/healthz")
	}
	if err != nil {
		t.Fatalf("one more is not told why it is not served: %v", err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("one more gets status %d", response.StatusCode)
	}
	for _, conn := range open {
		conn.Close()
	}
	c.until(t, 10*time.Second, 0, "/healthz", func(a api.Response) bool { return a.Status == 200 })
	if a := c.request(t, 0, "PUT", keysPath+"x", `{"value":1}`); a.Status != 201 {
		t.Errorf("PUT afterwards: %v", a)
	}
	c.processes[0].terminate(t)
	if log := c.processes[0].stderr.String(); !strings.Contains(log, `"connections":100,"wanted":16384,"open_files":200`) {
		t.Errorf("log: %s", log)
	}
}
