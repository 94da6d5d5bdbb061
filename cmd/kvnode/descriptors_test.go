//go:build linux

package main

import (
	"net"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestFewFileDescriptors opens more connections to a node than its file descriptor limit allows. The node rejects
// some, and can still write its data.
func TestFewFileDescriptors(t *testing.T) {
	tier.Long(t)
	c := newStoppedCluster(t, t.TempDir(), loopbackAddresses(t, 1))
	c.launch = func(command *exec.Cmd) error {
		command.Args = []string{"sh", "-c", `ulimit -n 200 && exec "$0"`, command.Path}
		command.Path = "/bin/sh"
		return command.Start()
	}
	c.startAll(t)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: poll.Timeout}
	var open []net.Conn
	for range 250 {
		conn, err := net.Dial("tcp", c.Addresses[0])
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		open = append(open, conn)
	}
	var response *http.Response
	poll.UntilNil(t, "a response to one more connection", func() (err error) {
		response, err = client.Get(c.url(0) + keysPath + "x") // the node may respond and close before the request is sent
		return err
	})
	response.Body.Close()
	if response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("one more gets status %d", response.StatusCode)
	}
	c.until(t, 0, "/healthz", isOK) // probes get a spare connection
	for _, conn := range open {
		conn.Close()
	}
	c.until(t, 0, keysPath+"x", func(r api.Response) bool { return r.Status == http.StatusNotFound })
	if a := c.request(t, 0, "PUT", keysPath+"x", `{"value":1}`); a.Status != 201 {
		t.Errorf("PUT afterwards: %v", a)
	}
	terminate(t, c.Nodes[0])
	if log := c.Nodes[0].Log(); !strings.Contains(log, `"connections":100,"wanted":16384,"open_files":200`) {
		t.Errorf("log: %s", log)
	}
}
