//go:build docker

package docker

import (
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// bareImage builds an image that has only the program, as a user's own may.
func bareImage(t *testing.T) string {
	t.Helper()
	dir, image := t.TempDir(), rig.name("bare")
	text := "FROM scratch\nCOPY --from=" + rig.image + " /kvnode /kvnode\nENTRYPOINT [\"/kvnode\"]\n"
	if err := os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	rig.images = append(rig.images, image)
	rig.docker(t, "build", "--force-rm", "-t", image, dir)
	return image
}

// clientAt returns a client whose connections come from ip, an address of the host.
func clientAt(ip string) api.Client {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}
	return api.NewClient(rig.ctx, &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true})
}

func isOK(a api.Response) bool { return a.Status == http.StatusOK }

// TestAccess checks which networks a node without credentials serves. The host has the first address of each network.
func TestAccess(t *testing.T) {
	image := bareImage(t)
	const keepSource = "--opt=com.docker.network.bridge.enable_ip_masquerade=false"
	home, other := rig.network(t, "home", keepSource), rig.network(t, "other", keepSource)
	local, outsider := clientAt("127.0.0.1"), clientAt(other+".0.1")
	const key = api.KeysPath + "x"
	run := func(t *testing.T, name string, options ...string) (published string) {
		t.Helper()
		port := reservePort(t)
		rig.run(t, t, name, append(options, "-p", "127.0.0.1:"+port+":8085", "--net="+rig.name("home"), image)...)
		published = "http://127.0.0.1:" + port
		local.PollUntil(t, published, "/healthz", isOK)
		return published
	}
	wantRefused := func(t *testing.T, c api.Client, url, source string) {
		t.Helper()
		for _, request := range [][2]string{{"GET", key}, {"GET", "/sequitur/backup"}, {"POST", "/sequitur/peer"}} {
			a := c.MustSend(t, url, request[0], request[1], "")
			if a.Status != http.StatusForbidden || !strings.Contains(a.Text, source) || !strings.Contains(a.Text, "OPEN_TO") {
				t.Errorf("%s from %s: %v", request, source, a)
			}
		}
	}

	t.Run("default", func(t *testing.T) {
		published := run(t, "open", "--ip="+home+".0.2", "-e", "SOCKET_ADDRESS="+home+".0.2:8085")
		local.PollUntil(t, published, "/readyz", isOK)
		if a := local.MustSend(t, published, "PUT", key, `{"value":1}`); a.Status != http.StatusCreated {
			t.Fatalf("PUT from the host: %v", a)
		}
		wantRefused(t, outsider, "http://"+home+".0.2:8085", other+".0.1")

		rig.docker(t, "network", "disconnect", rig.name("home"), rig.name("open"))
		rig.docker(t, "restart", rig.name("open"))
		poll.Until(t, "the node is healthy without a network", func() bool {
			_, err := command(rig.ctx, "docker", "exec", rig.name("open"), "/kvnode", "healthcheck")
			return err == nil
		})
		rig.docker(t, "network", "connect", "--ip="+home+".0.9", rig.name("home"), rig.name("open"))
		local.PollUntil(t, published, key, isOK)

		rig.docker(t, "network", "disconnect", rig.name("home"), rig.name("open"))
		rig.docker(t, "network", "connect", "--ip="+other+".0.2", rig.name("other"), rig.name("open"))
		local.PollUntil(t, published, key, isOK)
		outsider.PollUntil(t, "http://"+other+".0.2:8085", key, isOK)
		wantRefused(t, clientAt(home+".0.1"), "http://"+other+".0.2:8085", home+".0.1")
	})

	t.Run("listed network", func(t *testing.T) {
		run(t, "listed", "--ip="+home+".0.3", "-e", "SOCKET_ADDRESS="+home+".0.3:8085", "-e", "OPEN_TO="+other+".0.0/16")
		outsider.PollUntil(t, "http://"+home+".0.3:8085", api.ViewPath, isOK)
	})

	t.Run("member in another network", func(t *testing.T) {
		rig.run(t, t, "split", "--net="+rig.name("home"), "-e", "SOCKET_ADDRESS=split:8085", "-e", "VIEW=split:8085,"+other+".0.1:8085", image)
		wantFailedStart(t, "split", other+".0.1")
	})

	// With host networking, the subnets that the container sees are not its own.
	t.Run("host networking", func(t *testing.T) {
		address := "127.0.0.1:" + reservePort(t)
		rig.run(t, t, "host", "--net=host", "-e", "SOCKET_ADDRESS="+address, "-e", "VIEW="+address+","+home+".0.4:8085", image)
		wantFailedStart(t, "host", home+".0.4")
	})

	t.Run("stored member in another network", func(t *testing.T) {
		first, second := rig.name("first")+":8085", home+".0.5:8085"
		published := run(t, "first", "-e", "SOCKET_ADDRESS="+first)
		local.PollUntil(t, published, "/readyz", isOK)
		run(t, "second", "--ip="+home+".0.5", "-e", "SOCKET_ADDRESS="+second, "-e", "VIEW="+first+","+second)
		local.PollUntil(t, published, api.ViewPath, func(a api.Response) bool { return strings.Contains(a.Text, second) })
		rig.docker(t, "stop", rig.name("first"))
		rig.docker(t, "network", "disconnect", rig.name("home"), rig.name("first"))
		rig.docker(t, "network", "connect", rig.name("other"), rig.name("first"))
		rig.docker(t, "start", rig.name("first"))
		wantFailedStart(t, "first", second)
	})
}

// wantFailedStart checks that a container exits with an error that names a member's address and the setting.
func wantFailedStart(t *testing.T, container, member string) {
	t.Helper()
	name := rig.name(container)
	poll.Until(t, container+" has exited", func() bool { return rig.docker(t, "inspect", "--format={{.State.Running}}", name) == "false" })
	log, err := exec.CommandContext(rig.ctx, "docker", "logs", "--tail=1", name).CombinedOutput()
	if err != nil {
		t.Fatal(err)
	}
	code := rig.docker(t, "inspect", "--format={{.State.ExitCode}}", name)
	if code == "0" || !strings.Contains(string(log), member) || !strings.Contains(string(log), "OPEN_TO") {
		t.Errorf("%s exited with code %s and the message %s", container, code, log)
	}
}
