//go:build docker

package docker

import (
	"archive/tar"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
)

// user is the user and group id that the image runs as.
const user = 65532

// TestImage checks the configuration of the image.
func TestImage(t *testing.T) {
	for format, want := range map[string]string{
		"{{.Config.User}}":                  fmt.Sprintf("%d:%d", user, user),
		"{{json .Config.ExposedPorts}}":     `{"8085/tcp":{}}`,
		"{{json .Config.Env}}":              `["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin","DATA_DIR=/data","LISTEN_ADDRESS=0.0.0.0","TMPDIR=/data"]`,
		"{{json .Config.Entrypoint}}":       `["/kvnode"]`,
		"{{json .Config.Healthcheck.Test}}": `["CMD","/kvnode","healthcheck"]`,
	} {
		if got := rig.docker(t, "image", "inspect", "--format", format, rig.image); got != want {
			t.Errorf("%s is %s, want %s", format, got, want)
		}
	}
	if got := rig.docker(t, "run", "--rm", rig.image, "version"); !strings.HasPrefix(got, "kvnode ") {
		t.Errorf("version prints %q", got)
	}
}

// TestFiles checks a container's file system. Apart from the files that Docker adds, it must have only the program,
// its data directory, and a directory for certificates and secrets.
func TestFiles(t *testing.T) {
	name := rig.name("files")
	rig.containers = append(rig.containers, name)
	t.Cleanup(func() {
		if err := rig.removeContainer(name); err != nil {
			t.Error(err)
		}
	})
	rig.docker(t, "create", "--name="+name, rig.image)
	text, err := command(rig.ctx, "docker", "export", name)
	if err != nil {
		t.Fatal(err)
	}
	engines := []string{".dockerenv", "dev", "etc", "proc", "sys"}
	var ours []string
	for files := tar.NewReader(strings.NewReader(text)); ; {
		file, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		if first, _, _ := strings.Cut(file.Name, "/"); slices.Contains(engines, first) {
			continue
		}
		ours = append(ours, file.Name)
		if strings.HasSuffix(file.Name, "/") && (file.Uid != user || file.Gid != user) {
			t.Errorf("/%s belongs to %d:%d", file.Name, file.Uid, file.Gid)
		}
	}
	if slices.Sort(ours); !slices.Equal(ours, []string{"data/", "doors/", "kvnode"}) {
		t.Errorf("the image has the files %q", ours)
	}
}

// TestOneNode runs a container with default settings, no privileges, and a file system that is read-only except for
// its data. It then kills and restarts the container.
func TestOneNode(t *testing.T) {
	port := reservePort(t)
	rig.run(t, t, "one", "-p", port+":8085", "--read-only", "-v", "/data", "--cap-drop=ALL", "--security-opt=no-new-privileges", rig.image)
	c, url := newClient(rig.ctx), "http://127.0.0.1:"+port
	c.PollUntil(t, url, api.ViewPath, func(a api.Response) bool { return a.Members["view"] == "localhost:8085" })
	const key = api.KeysPath + "x"
	api.RunCases(t, c, []string{url}, nil, []api.Case{
		{Method: "PUT", Path: key, Body: `{"value":"1"}`, Status: 201, Want: api.AddedBody, Save: "a"},
		{Method: "GET", Path: key, Status: 200, Want: api.FoundBody("{a}", `"1"`, "1")},
	})
	// Expect a header line and one process.
	processes := strings.Fields(rig.docker(t, "top", rig.name("one"), "-o", "pid,uid,gid,comm"))
	if want := []string{strconv.Itoa(user), strconv.Itoa(user), "kvnode"}; !slices.Equal(processes[min(5, len(processes)):], want) {
		t.Errorf("processes: %q", processes)
	}
	rig.docker(t, "exec", rig.name("one"), "/kvnode", "healthcheck")
	rig.docker(t, "kill", rig.name("one"))
	rig.docker(t, "start", rig.name("one"))
	c.PollUntil(t, url, key, func(a api.Response) bool { return a.Members["value"] == "1" })
	rig.stop(t, rig.name("one"))
}

// TestSecuredNode checks that a secured container speaks HTTP/2, and passes its health check although its certificate
// lacks its host name.
func TestSecuredNode(t *testing.T) {
	port := reservePort(t)
	rig.run(t, t, "doors", "-v", "/doors", rig.image, "certs", "/doors", "127.0.0.1")
	rig.docker(t, "wait", rig.name("doors"))
	rig.run(t, t, "closed", "-p", port+":8085", "--volumes-from", rig.name("doors"), "-e", "CERTS_DIR=/doors", rig.image)
	file := filepath.Join(t.TempDir(), "ca.crt")
	rig.docker(t, "cp", rig.name("doors")+":/doors/ca.crt", file)
	roots := x509.NewCertPool()
	if text, err := os.ReadFile(file); err != nil || !roots.AppendCertsFromPEM(text) {
		t.Fatalf("no authority: %v", err)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP2(true)
	defer transport.CloseIdleConnections()
	api.NewClient(rig.ctx, transport).PollUntil(t, "https://127.0.0.1:"+port, "/readyz", func(a api.Response) bool { return a.Status == 200 })
	rig.docker(t, "exec", rig.name("closed"), "/kvnode", "healthcheck")
}

// TestFullDisk writes to a node until its disk is full, and checks that it still serves reads. Deleting the keys must
// then make room for new values.
func TestFullDisk(t *testing.T) {
	const room, reserve = 128 << 20, 48 << 20
	port := reservePort(t)
	rig.run(t, t, "full", "-p", port+":8085", "-e", fmt.Sprintf("MIN_FREE=%d", reserve), "--tmpfs", fmt.Sprintf("/data:size=%d,uid=%d,gid=%d", room, user, user), rig.image)
	c, url := newClient(rig.ctx), "http://127.0.0.1:"+port
	c.PollUntil(t, url, api.ViewPath, func(a api.Response) bool { return a.Members["view"] == "localhost:8085" })
	random := make([]byte, 48<<10) // the node would compress a regular value
	_, _ = rand.Read(random)       // never fails
	value := `{"value":"` + base64.StdEncoding.EncodeToString(random) + `"}`
	path := func(i int) string { return fmt.Sprintf("%s%d", api.KeysPath, i) }
	written, refused := 0, ""
	for ; refused == "" && written < 2*room>>16; written++ {
		a, err := c.Send(url, "PUT", path(written), value)
		if err != nil {
			t.Fatalf("after %d values: %v", written, err)
		}
		if a.Status != 201 {
			refused, _ = a.Members["error"].(string)
			break
		}
	}
	if want := "The disk of localhost:8085 is full; nothing was written."; !strings.HasPrefix(refused, want) {
		t.Errorf("after %d values: %q, want %q", written, refused, want)
	}
	for i := range written {
		if a, err := c.Send(url, "GET", path(i), ""); err != nil || a.Status != 200 {
			t.Fatalf("value %d of %d: %v %v", i, written, a, err)
		}
	}
	t.Logf("%d values of 64 KiB fit", written)
	for i := range written {
		if a, err := c.Send(url, "DELETE", path(i), ""); err != nil || a.Status != 200 {
			t.Fatalf("deleting value %d of %d: %v %v", i, written, a, err)
		}
	}
	c.PollUntil(t, url, "/sequitur/status", func(a api.Response) bool { return a.Members["disk-full"] == false })
	if a, err := c.Send(url, "PUT", path(0), value); err != nil || a.Status != 201 {
		t.Errorf("a new value after the deletions: %v %v", a, err)
	}
}

// TestWrongSettings checks that invalid settings produce exit code 2 and an explanation.
func TestWrongSettings(t *testing.T) {
	for _, test := range []struct{ variable, want string }{
		{"SHARD_COUNT=2", "2 shards need at least 4 nodes"},
		{"VIEW=10.10.0.2:8085,10.10.0.3:8085", "VIEW is given without SOCKET_ADDRESS"},
		{"SOCKET_ADDRESS=10.10.0.2", "an address must be host:port"},
	} {
		_, err := command(rig.ctx, "docker", "run", "--rm", "-e", test.variable, rig.image)
		if err == nil || !strings.Contains(err.Error(), "exit status 2\n") || !strings.Contains(err.Error(), "kvnode: "+test.want) {
			t.Errorf("%s: %v", test.variable, err)
		}
	}
}
