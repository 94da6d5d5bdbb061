//go:build linux

package browser

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// site is three kvnode processes, and optionally a reverse proxy in front of them.
type site struct {
	t       *testing.T
	kvnode  string
	dir     string
	secured bool
	first   int // the proxy's port; the nodes use the following ones
	stops   [3]func()
}

// sites counts the sites, so that no two try the same ports.
var sites atomic.Int32

func newSite(t *testing.T, kvnode string, secured bool) *site {
	t.Parallel()                         // the test mostly waits
	dir, err := os.MkdirTemp("", "site") // proxies run unprivileged and cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, kvnode: kvnode, dir: dir, secured: secured}
	t.Cleanup(func() { s.must(os.RemoveAll(dir)) })
	s.must(os.Chmod(dir, 0o777))
	for s.first == 0 || slices.ContainsFunc([]int{-1, 0, 1, 2}, s.listens) {
		s.first = 9000 + 4*((os.Getpid()+int(sites.Add(1)))%250) // below the ephemeral port range
	}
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

// address returns the address of a node, or of the proxy for -1.
func (s *site) address(node int) string { return fmt.Sprint("127.0.0.1:", s.first+1+node) }

func (s *site) listens(node int) bool {
	listener, err := net.Listen("tcp", s.address(node))
	if err == nil {
		listener.Close()
	}
	return err != nil
}

func (s *site) prepare(program string, args ...string) *exec.Cmd {
	command := exec.Command(program, args...)
	if command.Dir = s.dir; s.secured {
		command.Env = []string{"CERTS_DIR=certs"}
	}
	return command
}

// command runs a kvnode command and waits for it.
func (s *site) command(args ...string) {
	s.t.Helper()
	if out, err := s.prepare(s.kvnode, args...).CombinedOutput(); err != nil {
		s.t.Fatalf("kvnode %q: %v\n%s", args, err, out)
	}
}

// serve starts a program. It is shut down gracefully by stop or when the test ends.
func (s *site) serve(program string, args ...string) (stop func()) {
	command, said := s.prepare(program, args...), new(strings.Builder)
	command.Stderr, command.WaitDelay = said, time.Second
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM} // Apache signals its whole group
	s.must(command.Start())
	stop = sync.OnceFunc(func() {
		_ = command.Process.Signal(syscall.SIGTERM) // fails only if it has already exited
		if err := command.Wait(); s.t.Failed() {
			s.t.Logf("%s: %v\n%.2000s", program, err, said)
		}
	})
	s.t.Cleanup(stop)
	return stop
}

func (s *site) until(what string, is func() bool) {
	s.t.Helper()
	for begin := time.Now(); !is(); time.Sleep(50 * time.Millisecond) {
		if time.Since(begin) > timeout {
			s.t.Fatalf("waited in vain for %s", what)
		}
	}
}

// tlsConfig returns a client configuration that trusts the site's CA.
func (s *site) tlsConfig() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.read("certs/ca.crt")))
	return &tls.Config{RootCAs: roots}
}

func (s *site) untilReady(url string) {
	s.t.Helper()
	httpClient := http.Client{Transport: &http.Transport{TLSClientConfig: s.tlsConfig(), DisableKeepAlives: true}, Timeout: timeout}
	s.until(url, func() bool {
		r, err := httpClient.Get(url + "/readyz")
		return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
	})
}

// start starts nodes, and waits until they are ready.
func (s *site) start(nodes ...int) {
	for _, i := range nodes {
		s.stops[i] = s.serve(s.kvnode, "--socket-address", s.address(i), "--view", s.address(0)+","+s.address(1)+","+s.address(2),
			"--shard-count", "1", "--data-dir", fmt.Sprint("data/", i), "--stop-after", "200ms", "--log-level", "warn")
	}
	for _, i := range nodes {
		s.untilReady("http://" + s.address(i))
	}
}

// proxy starts a proxy with its configuration from deploy/proxies, plus a cache that stores every cacheable response.
func (s *site) proxy(program string) {
	shipped := func(name string) string {
		text, err := os.ReadFile("../../../deploy/proxies/" + name)
		s.must(err)
		return strings.NewReplacer("node1:8085", s.address(0), "node2:8085", s.address(1), "node3:8085", s.address(2),
			"*:443", s.address(-1), ":443", s.address(-1), "443", s.address(-1), "/etc/sequitur", s.dir).Replace(string(text))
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
		text := "ServerName 127.0.0.1\nPidFile pid\nDefaultRuntimeDir .\nErrorLog log\nUser nobody\nGroup nogroup\nListen " + s.address(-1) + "\n"
		for name := range strings.FieldsSeq("mpm_event authz_core cache cache_disk " + modules) {
			text += fmt.Sprintf("LoadModule %s_module /usr/lib/apache2/modules/mod_%[1]s.so\n", name)
		}
		s.write("nobody.asis", shipped("nobody.asis"))
		s.serve(program, "-DFOREGROUND", "-d", s.dir, "-f", s.write("conf", text+"CacheRoot "+s.dir+"\nCacheEnable disk /\n"+site))
	}
}
