//go:build linux

package browser

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

// site is three kvnode processes, and optionally a reverse proxy in front of them.
type site struct {
	nodeproc.Cluster
	t       *testing.T
	dir     string
	secured bool
	front   string // the proxy's address
}

func newSite(t *testing.T, kvnode string, secured bool) *site {
	t.Parallel()                         // the test mostly waits
	dir, err := os.MkdirTemp("", "site") // proxies run unprivileged and cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	addresses := ports.For(t, 4)
	s := &site{t: t, dir: dir, secured: secured, front: addresses[3]}
	s.Cluster = nodeproc.Cluster{Program: kvnode, Addresses: addresses[:3], Data: filepath.Join(dir, "data")}
	if secured {
		s.Env = []string{"CERTS_DIR=" + filepath.Join(dir, "certs")}
	}
	t.Cleanup(func() { s.must(os.RemoveAll(dir)) })
	s.must(os.Chmod(dir, 0o777))
	s.command("certs", "certs", "127.0.0.1")
	s.write("site.pem", s.read("certs/tls.crt")+s.read("certs/tls.key"))
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) read(name string) string {
	text, err := os.ReadFile(filepath.Join(s.dir, name))
	s.must(err)
	return string(text)
}

func (s *site) write(name, text string) string {
	path := filepath.Join(s.dir, name)
	s.must(os.WriteFile(path, []byte(text), 0o644))
	return path
}

// command runs a kvnode command and waits for it.
func (s *site) command(args ...string) {
	s.t.Helper()
	command := exec.Command(s.Program, args...)
	command.Dir, command.Env = s.dir, s.Env
	if out, err := command.CombinedOutput(); err != nil {
		s.t.Fatalf("kvnode %q: %v\n%s", args, err, out)
	}
}

// serve starts a proxy.
func (s *site) serve(program string, args ...string) {
	command := exec.Command(program, args...)
	command.Dir = s.dir
	p, err := nodeproc.Start(command, func(command *exec.Cmd) error {
		// Apache signals its whole group, and only SIGTERM also ends a proxy's workers.
		command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
		return command.Start()
	})
	s.must(err)
	s.stopAtEnd(p)
}

// stopAtEnd shuts a process down gracefully when the test ends.
func (s *site) stopAtEnd(p *nodeproc.Process) {
	s.t.Cleanup(func() {
		if err := p.Stop(syscall.SIGTERM); s.t.Failed() {
			s.t.Logf("a process has ended with the error %v:\n%.2000s", err, p.Log())
		}
	})
}

// tlsConfig returns a client configuration that trusts the site's CA.
func (s *site) tlsConfig() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.read("certs/ca.crt")))
	return &tls.Config{RootCAs: roots}
}

func (s *site) untilReady(url string) {
	s.t.Helper()
	httpClient := http.Client{Transport: &http.Transport{TLSClientConfig: s.tlsConfig(), DisableKeepAlives: true}, Timeout: poll.Timeout}
	poll.Until(s.t, url, func() bool {
		r, err := httpClient.Get(url + "/readyz")
		return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
	})
}

// start starts nodes, and waits until they are ready.
func (s *site) start(nodes ...int) {
	args := []string{"--shard-count", "1", "--stop-after", "200ms", "--log-level", "warn"}
	for _, i := range nodes {
		s.must(s.Start(context.Background(), i, nodeproc.Options{Args: args}))
		s.stopAtEnd(s.Nodes[i])
	}
	s.must(s.WaitReady(s.t.Context(), nodes...))
}

// stop shuts nodes down gracefully.
func (s *site) stop(nodes ...int) {
	for _, i := range nodes {
		s.must(s.Nodes[i].Stop(syscall.SIGTERM))
	}
}

// proxy starts a proxy with its configuration from deploy/proxies, plus a cache that stores every cacheable response.
func (s *site) proxy(program string) {
	shipped := func(name string) string {
		text, err := os.ReadFile("../../../deploy/proxies/" + name)
		s.must(err)
		return strings.NewReplacer("node1:8085", s.Addresses[0], "node2:8085", s.Addresses[1], "node3:8085", s.Addresses[2],
			"*:443", s.front, ":443", s.front, "443", s.front, "/etc/sequitur", s.dir).Replace(string(text))
	}
	switch program {
	case "nginx":
		text := "daemon off; pid pid; events {} http { access_log off; proxy_cache_path cache keys_zone=all:1m; proxy_cache all; proxy_cache_valid 1h;\n"
		for kind := range strings.FieldsSeq("client_body proxy fastcgi uwsgi scgi") {
			text += kind + "_temp_path " + kind + ";\n"
		}
		s.serve(program, "-p", s.dir, "-e", "stderr", "-c", s.write("conf", text+shipped("nginx.conf")+"}"))
	case "haproxy":
		const cache = " http-request cache-use all\n http-response cache-store all\ncache all\n total-max-size 4\nglobal\n maxconn 200\n"
		s.serve(program, "-db", "-f", s.write("conf", shipped("haproxy.cfg")+cache))
	case "apache2":
		site := shipped("apache.conf")
		modules := regexp.MustCompile(`# Modules: (.*)`).FindStringSubmatch(site)[1]
		text := "ServerName 127.0.0.1\nPidFile pid\nDefaultRuntimeDir .\nErrorLog log\nUser nobody\nGroup nogroup\nListen " + s.front + "\n"
		for name := range strings.FieldsSeq("mpm_event authz_core cache cache_disk " + modules) {
			text += fmt.Sprintf("LoadModule %s_module /usr/lib/apache2/modules/mod_%[1]s.so\n", name)
		}
		s.write("nobody.asis", shipped("nobody.asis"))
		s.serve(program, "-DFOREGROUND", "-d", s.dir, "-f", s.write("conf", text+"CacheRoot "+s.dir+"\nCacheEnable disk /\n"+site))
	}
}
