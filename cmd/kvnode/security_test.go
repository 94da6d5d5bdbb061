//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// runWithEnv is like execute, with the variables in a map.
func runWithEnv(t *testing.T, variables map[string]string, args ...string) (code int, stdout, stderr string) {
	var list []string
	for name, value := range variables {
		list = append(list, name+"="+value)
	}
	return execute(t.Context(), list, args...)
}

// operatorTLSClient returns a TLS client and the operator's Authorization header for the security directory dir.
func operatorTLSClient(t *testing.T, dir string) (client api.Client, header []string) {
	t.Helper()
	authority, err := os.ReadFile(filepath.Join(dir, caName))
	if err != nil {
		t.Fatal(err)
	}
	secret, err := os.ReadFile(filepath.Join(dir, clientSecretName))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	t.Cleanup(transport.CloseIdleConnections)
	return api.NewClient(context.Background(), transport), []string{"Authorization", "Bearer " + strings.TrimSpace(string(secret))}
}

// TestSecureWithRollingRestart secures an open cluster with two rolling restarts while clients use the other nodes,
// without TLS in the first round and with TLS in the second. It then runs testSecuredCommands.
func TestSecureWithRollingRestart(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	c := newClusterIn(t, t.TempDir(), 6, "SHARD_COUNT=2")
	dir := filepath.Join(t.TempDir(), "certs")
	hosts := []string{}
	for _, address := range c.Addresses {
		hosts = append(hosts, address[:strings.LastIndex(address, ":")])
	}
	if code, _, said := runWithEnv(t, nil, append([]string{"certs", dir}, hosts...)...); code != exitOK {
		t.Fatal(said)
	}
	secret, err := os.ReadFile(filepath.Join(dir, clusterSecretName))
	if err != nil {
		t.Fatal(err)
	}
	client, header := operatorTLSClient(t, dir)
	plain := func(i int, method, path string) (api.Response, error) {
		return c.client.Send(c.url(i), method, path, `{"value":1}`, header...)
	}
	secure := func(i int, method, path string) (api.Response, error) {
		return client.Send("https://"+c.Addresses[i], method, path, `{"value":1}`, header...)
	}
	turn := func(i int, ask func(int, string, string) (api.Response, error), variables ...string) {
		t.Helper()
		ctx, end := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		for other := range c.Addresses {
			if other == i {
				continue
			}
			clients.Go(func() {
				for k := 0; ctx.Err() == nil; k++ {
					if a, err := ask(other, "PUT", keysPath+"turn-"+string(rune('a'+k%26))); err != nil || a.Status/100 != 2 {
						t.Errorf("PUT at node %d while node %d is closed: %v, %v", other+1, i+1, a, err)
						return
					}
					time.Sleep(time.Millisecond)
				}
			})
		}
		if err := c.Nodes[i].Stop(os.Interrupt); err != nil {
			t.Error(err)
		}
		c.start(t, i, variables...)
		c.waitReady(t, i)
		end()
		clients.Wait()
	}
	for i := range c.Addresses {
		turn(i, plain, "CERTS_DIR="+dir, "TLS_OPTIONAL=true", "CLUSTER_SECRET=open "+string(secret))
	}
	for i := range c.Addresses {
		turn(i, secure, "CERTS_DIR="+dir)
	}
	for i := range c.Addresses {
		if a, err := plain(i, "GET", keysPath+"turn-a"); err != nil || a.Status != 400 {
			t.Errorf("without TLS node %d answers %v, %v", i+1, a, err)
		}
	}
	testSecuredCommands(t, c, dir)
}

// testSecuredCommands checks that every command works with the security directory, given as a flag or a variable, and
// is denied without it.
func testSecuredCommands(t *testing.T, c *cluster, dir string) {
	address, out := c.Addresses[0], t.TempDir()
	lines := filepath.Join(out, "lines")
	if err := os.WriteFile(lines, []byte(`{"key":"imported","value":1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	environment := map[string]string{"SOCKET_ADDRESS": address, "CERTS_DIR": dir}
	for _, args := range [][]string{
		{"status", address}, {"backup", address, filepath.Join(out, "backup")}, {"import", address, lines}, {"export", address}, {"healthcheck", address},
		{"backup", "--cluster", address, filepath.Join(out, "cluster")},
		{"member", "list", "--endpoints", address}, {"shard", "reshard", "1", "--dry-run", "--endpoints", address},
		{"put", "typed", "1", "--endpoints", address, "--session-dir", out}, {"get", "typed", "--endpoints", address, "--session-dir", out},
	} {
		if args[0] != "healthcheck" { // it needs no credentials
			if code, _, said := runWithEnv(t, nil, args...); code == exitOK {
				t.Errorf("%v gets in without anything: %s", args, said)
			}
			if code, _, said := runWithEnv(t, map[string]string{"TLS_CA": filepath.Join(dir, caName)}, args...); code == exitOK || !strings.Contains(said, "Authentication required") {
				t.Errorf("%v without a secret: %d %s", args, code, said)
			}
		}
		if code, _, said := runWithEnv(t, nil, append(args, "--certs-dir", dir)...); code != exitOK {
			t.Errorf("%v: %s", args, said)
		}
	}
	for _, command := range []string{"status", "healthcheck", "shard reshard 1 --dry-run"} {
		if code, _, said := runWithEnv(t, environment, strings.Fields(command)...); code != exitOK {
			t.Errorf("%s of the own node: %s", command, said)
		}
	}
	if _, text, _ := runWithEnv(t, environment, "export", address); !strings.Contains(text, "imported") || !strings.Contains(text, "turn-z") {
		t.Errorf("exported is %s", text)
	}
}

// TestCommandsWithBadCredentials runs commands with missing or wrong credentials. Each error must name the fix. No
// command may blame the input file or send a secret without TLS.
func TestCommandsWithBadCredentials(t *testing.T) {
	t.Parallel()
	address, parent := ports.For(t, 1)[0], t.TempDir()
	dir, keys, secret := filepath.Join(parent, "certs"), filepath.Join(parent, "keys"), filepath.Join(parent, "secret")
	if code, _, said := runWithEnv(t, nil, "certs", dir, "127.0.0.1"); code != exitOK {
		t.Fatal(said)
	}
	code, line, said := runWithEnv(t, nil, "client", "board", "--permissions", "write", "--prefix", "board/", "--secret-file", secret)
	if code != exitOK {
		t.Fatal(said)
	}
	list, err := os.OpenFile(filepath.Join(dir, clientsName), os.O_APPEND|os.O_WRONLY, 0)
	if err == nil {
		_, err = list.WriteString(line)
		list.Close()
	}
	if err == nil {
		err = os.WriteFile(keys, []byte(strings.Repeat(`{"key":"a","value":1}`+"\n", 30)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	c := newStoppedCluster(t, "", []string{address}, "CERTS_DIR="+dir)
	c.start(t, 0)
	c.waitReady(t)
	for _, test := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"status", address}, exitFailed, "speaks TLS: specify its CA certificate with --certs-dir"},
		{[]string{"status", "https://" + address}, exitFailed, "signed by an unknown CA; specify the CA with --certs-dir"},
		{[]string{"status", address, "--certs-dir", dir + "x"}, exitUsage, "cannot access the directory given by --certs-dir"},
		{[]string{"export", address, "--tls-ca", filepath.Join(dir, caName)}, exitFailed, "with --certs-dir DIR or --client-secret-file"},
		{[]string{"export", "http://" + address, "--certs-dir", dir}, exitUsage, "use https://" + address},
		{[]string{"import", address, keys}, exitFailed, "with --certs-dir DIR or --tls-ca FILE; nothing was imported from"},
		{[]string{"import", address, keys, "--certs-dir", dir, "--client-secret-file", filepath.Join(dir, clusterSecretName)}, exitFailed, "Unknown client secret; nothing was imported from"},
		{[]string{"import", address, keys, "--certs-dir", dir, "--client-secret-file", secret}, exitFailed, "the cluster rejected them"},
		{[]string{"import", address, keys, "--certs-dir", dir}, exitOK, ""},
	} {
		code, _, said := runWithEnv(t, nil, test.args...)
		if code != test.code || !strings.Contains(said, test.says) || strings.Contains(said, "expected objects") {
			t.Errorf("%v: exit code %d, %s", test.args, code, said)
		}
	}
}

// TestLocalSecured checks that --local generates the security directory, and that the curl commands it prints work.
func TestLocalSecured(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("there is no curl")
	}
	addresses := ports.For(t, 2)
	banner, _ := runLocal(t, addresses, "--certs-dir", filepath.Join(t.TempDir(), "the certs"))
	for line := range strings.Lines(banner) {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, "curl") {
			continue
		}
		var answer []byte
		var err error
		poll.Until(t, "the write reaches the node that is read", func() bool { // the read has no token
			answer, err = exec.CommandContext(t.Context(), "sh", "-c", line).Output()
			return !strings.Contains(string(answer), "Key does not exist")
		})
		if err != nil || !strings.Contains(string(answer), " successfully") {
			t.Errorf("%s\n%s, %v", line, answer, err)
		}
	}
	if a, err := newClient(t).Send("http://"+addresses[0], "GET", keysPath+"greeting", ""); err != nil || a.Status != 400 {
		t.Errorf("without anything: %v, %v", a, err)
	}
}

// TestInvalidSecuritySettings checks that incomplete or invalid security settings and arguments are usage errors.
func TestInvalidSecuritySettings(t *testing.T) {
	dir := t.TempDir()
	for _, test := range []struct {
		variables map[string]string
		args      []string
		says      string
	}{
		{map[string]string{"CERTS_DIR": dir}, nil, "lacks cluster-secret, tls.crt, tls.key and clients;"},
		{map[string]string{"CERTS_DIR": filepath.Dir(file(t, caName, "")), "TLS_CERT": "x", "TLS_KEY": "x"}, nil, "lacks clients;"},
		{map[string]string{"CLUSTER_SECRET": "short"}, nil, "must have at least 24"},
		{map[string]string{"CLUSTER_SECRET": "certificates"}, nil, "requires a certificate"},
		{map[string]string{"TLS_CERT": "x"}, nil, "a TLS certificate and its key must be set together"},
		{map[string]string{"CLIENTS": filepath.Join(dir, "none")}, nil, "no such file"},
		{map[string]string{"TLS_OPTIONAL": "yes"}, nil, "true or false is expected"},
		{map[string]string{"OPEN_PATHS": "/key-value-store-view"}, nil, "cannot be exempt from authentication"},
		{nil, []string{"client", "a b"}, "one word"},
		{nil, []string{"client", "a", "--permissions", "fly"}, "unknown permission"},
		{nil, []string{"client", "a", "--permissions", "observe", "--prefix", "x"}, "only read and write"},
		{nil, []string{"certs", dir}, "names or IP addresses"},
	} {
		if test.variables != nil {
			test.variables["IN_MEMORY"] = "true"
		}
		if code, _, said := runWithEnv(t, test.variables, test.args...); code != exitUsage || !strings.Contains(said, test.says) {
			t.Errorf("%v %v: exit code %d, %s", test.variables, test.args, code, said)
		}
	}
}

// TestProtectionsSurviveRestore copies the data of a secured node in each possible way. No copy may start open.
func TestProtectionsSurviveRestore(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	address := ports.For(t, 1)[0]
	command(t, exitOK, "certs", in("certs"), "127.0.0.1")
	c := newStoppedCluster(t, in("data"), []string{address}, "CERTS_DIR="+in("certs"))
	c.start(t, 0)
	c.waitReady(t)
	command(t, exitOK, "put", "card", "4111", "--endpoints", address, "--certs-dir", in("certs"))
	command(t, exitOK, "backup", "--cluster", address, in("cluster.backup"), "--certs-dir", in("certs"))
	client, header := operatorTLSClient(t, in("certs"))
	ofNode, _ := client.Send("https://"+address, "GET", "/sequitur/backup", "", header...) // it is not JSON; restore validates it
	terminate(t, c.Nodes[0])
	command(t, exitOK, "backup", "--data-dir", c.DataDir(0), in("stopped.backup"))

	command(t, exitOK, "restore", in("cluster.backup"), "--data-dir", in("cluster"))
	command(t, exitOK, "restore", writeInput(t, ofNode.Text), "--data-dir", in("node"))
	command(t, exitOK, "restore", in("stopped.backup"), "--data-dir", in("stopped"))
	command(t, exitOK, "recover", c.DataDir(0), "--data-dir", in("recovered"))
	for _, data := range []string{c.DataDir(0), in("cluster"), in("node"), in("stopped"), in("recovered")} {
		settings := []string{"SOCKET_ADDRESS=" + address, "DATA_DIR=" + data}
		wantExit(t, startBy(t, nil, settings...), exitUsage, "with ", "peer authentication", "TLS for clients", "client authentication")
		allowed := startBy(t, nil, append(settings, "SECURITY_DOWNGRADE=allow")...)
		c.until(t, 0, keysPath+"card", isOK)
		terminate(t, allowed)
	}
}
