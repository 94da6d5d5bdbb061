package httpnode

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// writeClientsFile writes a clients file with one client per permission, each for all keys. It returns the file and
// the clients' secrets.
func writeClientsFile(t testing.TB) (file string, secrets map[auth.Permission]string) {
	t.Helper()
	var text bytes.Buffer
	secrets = make(map[auth.Permission]string)
	for _, right := range []auth.Permission{auth.Read, auth.Write, auth.Administer, auth.Observe} {
		secrets[right] = auth.NewSecret()
		text.WriteString(right.String() + "er " + auth.HashSecret(secrets[right]) + " " + right.String() + "\n")
	}
	return writeTestFile(t, t.TempDir(), "clients", text.Bytes()), secrets
}

// TestEveryRouteRequiresAuth requests every route with no secret, a wrong secret, and each secret that lacks the
// permission. No request may reach the machine, and no response may reveal anything about the cluster.
func TestEveryRouteRequiresAuth(t *testing.T) {
	file, secrets := writeClientsFile(t)
	inputs := 0
	m := &fakeMachine{configuration: bootstrapConfig(1, testAddress), onStep: func(input core.Input, _ *core.Output) {
		if input.Kind != core.InputWake {
			inputs++
		}
	}}
	n := fakeNode(t, m, Config{Doors: Security{ClientsFile: file, Secret: auth.NewSecret(), OpenPaths: []string{}}})
	routes := n.routes(n.clients)
	if len(routes) < 20 {
		t.Fatalf("%d routes", len(routes))
	}
	for _, one := range routes {
		path := strings.NewReplacer("*key", "a", "*id", "1").Replace(one.path)
		methods := []string{one.method}
		if one.method == http.MethodGet && one.path != backupPath && one.path != snapshotPath {
			methods = append(methods, http.MethodHead)
		}
		for _, method := range methods {
			refused := func(status int, header ...string) {
				t.Helper()
				w := do(n.Handler(), method, path, bodyFor(method), header...)
				if w.Code != status || strings.Contains(w.Body.String(), "127.0.0.1") || w.Header().Get(tokenHeader) != "" {
					t.Errorf("%s %s %.30q: %d %s", method, path, header, w.Code, w.Body)
				}
			}
			if one.path == peers.Path {
				for _, secret := range secrets {
					refused(http.StatusForbidden, "Authorization", "Bearer "+secret)
				}
				refused(http.StatusForbidden)
				continue
			}
			if one.permission == auth.Public {
				t.Errorf("%s %s is open to all", method, path)
			}
			refused(http.StatusUnauthorized)
			refused(http.StatusUnauthorized, "Authorization", "Bearer "+auth.NewSecret())
			refused(http.StatusUnauthorized, "Authorization", "Bearer")
			secret := cmp.Or(secrets[one.permission], secrets[auth.Read])
			refused(http.StatusUnauthorized, "Authorization", secret)
			if one.path != listingPath || one.method != http.MethodGet { // the cookie is valid only for watch streams
				refused(http.StatusUnauthorized, "Cookie", secretCookie+"="+secret, "Accept", eventStreamType)
			}
			refused(http.StatusUnauthorized, "Authorization", "Bearer "+secret, "Authorization", "Bearer x")
			for right, secret := range secrets {
				if right != one.permission && one.permission != auth.ListNodes {
					refused(http.StatusForbidden, "Authorization", "Bearer "+secret)
				}
			}
		}
	}
	if inputs > 0 {
		t.Errorf("the machine was given %d inputs", inputs)
	}
	if w := do(n.Handler(), http.MethodGet, nodesPath, "", "Authorization", "Bearer "+secrets[auth.Write]); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), testAddress) {
		t.Errorf("who may write learns of no nodes: %d %s", w.Code, w.Body)
	}
	if w := do(n.Handler(), http.MethodGet, statusPath, "", "Authorization", "bearer "+secrets[auth.Observe]); w.Code != http.StatusOK {
		t.Errorf("who may observe gets %d %s", w.Code, w.Body)
	}
}

// TestPrefixes checks permissions that are limited to key prefixes.
func TestPrefixes(t *testing.T) {
	secret, admin := auth.NewSecret(), auth.NewSecret()
	list := "app " + auth.HashSecret(secret) + " read,write app/\napp " + auth.HashSecret(secret) + " read shared%20/ %FF\n" +
		"ann " + auth.HashSecret(admin) + " administer\nanybody - read public/\n"
	var asked []core.Request
	var logged lockedBuffer
	n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusCreated}, &asked), Config{
		Doors:  Security{ClientsFile: writeTestFile(t, t.TempDir(), "clients", []byte(list))},
		Logger: slog.New(slog.NewTextHandler(&logged, nil)),
	})
	for _, row := range []struct {
		method, path, secret string
		status               int
	}{
		{"PUT", keyPathPrefix + "app/1", secret, 201},
		{"GET", keyPathPrefix + "app/1", secret, 201},
		{"DELETE", keyPathPrefix + "app%2F1", secret, 201},
		{"PUT", keyPathPrefix + "app", secret, 403},
		{"PUT", keyPathPrefix + "app/../x", secret, 201}, // a key like any other
		{"PUT", keyPathPrefix + "shared%20/1", secret, 403},
		{"GET", keyPathPrefix + "shared%20/1", secret, 201},
		{"GET", keyPathPrefix + "%FF1", secret, 201},
		{"GET", keyPathPrefix + "public/1", secret, 201},
		{"GET", keyPathPrefix + "public/1", "", 201},
		{"PUT", keyPathPrefix + "public/1", "", 401},
		{"GET", keyPathPrefix + "app/1", "", 401},
		{"GET", keyPathPrefix + "public/1", "wrong", 401},
		{"GET", listingPath, secret, 403},
		{"GET", listingPath + "?prefix=ap", secret, 403},
		{"GET", listingPath + "?prefix=ap&prefix=app/", secret, 403},
		{"GET", backupPath, secret, 403},
		{"POST", backupPath, secret, 403},
		{"GET", setAsidePath, secret, 403},
		{"GET", snapshotPath + "?prefix=private/", secret, 403},
		{"GET", healthPath, "", 200},
		{"GET", metricsPath, "", 401},
		{"PUT", "/key-value-store-view", secret, 403},
		{"PUT", "/key-value-store-view", admin, 400},
		{"GET", "/sequitur/plan", secret, 403},
		{"POST", "/sequitur/plan", secret, 403},
		{"POST", "/sequitur/plan", admin, 400},
		{"POST", "/sequitur/change", secret, 403},
		{"POST", "/sequitur/change", admin, 400},
	} {
		header := []string{}
		if row.secret != "" {
			header = []string{"Authorization", "Bearer " + row.secret}
		}
		if w := do(n.Handler(), row.method, row.path, bodyFor(row.method), header...); w.Code != row.status {
			t.Errorf("%s %s with %.5q: %d %s, want %d", row.method, row.path, row.secret, w.Code, w.Body, row.status)
		}
	}
	for _, line := range []string{"client=app method=GET path=/sequitur/backup status=403", "client=app method=PUT path=/key-value-store-view status=403",
		"client=ann method=PUT path=/key-value-store-view status=400", "path=/sequitur/snapshot status=403 remote=127.0.0.1:1234 prefix=private/"} {
		poll.Until(t, line, func() bool { return strings.Contains(logged.String(), line) })
	}
}

// TestAuditLog checks that the audit file gets every entry, regardless of the log level.
func TestAuditLog(t *testing.T) {
	file, secrets := writeClientsFile(t)
	log := filepath.Join(t.TempDir(), "audit")
	n := fakeNode(t, &fakeMachine{configuration: bootstrapConfig(1, testAddress)}, Config{Doors: Security{ClientsFile: file, AuditFile: log}})
	for _, right := range []auth.Permission{auth.Administer, auth.Read} {
		do(n.Handler(), http.MethodDelete, "/key-value-store-view", `{"socket-address":1}`, "Authorization", "Bearer "+secrets[right])
	}
	do(n.Handler(), http.MethodDelete, "/key-value-store-view", "")
	for _, breaks := range []bool{false, true} {
		handle := n.withAuthorization(&route{permission: auth.Read, audited: true, handle: func(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) {
			w.Write([]byte("a backup"))
			if breaks {
				panic(http.ErrAbortHandler)
			}
		}})
		func() {
			defer func() { _ = recover() }()
			do(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(w, r, nil) }), http.MethodGet, backupPath, "", "Authorization", "Bearer "+secrets[auth.Read])
		}()
	}
	text, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	if len(lines) != 5 || !strings.Contains(lines[2], `"status":200`) || !strings.Contains(lines[3], `"status":0`) || !strings.Contains(lines[0], `"client":"administerer","method":"DELETE","path":"/key-value-store-view","status":400`) ||
		!strings.Contains(lines[1], `"client":"reader"`) || !strings.Contains(lines[1], `"status":403`) {
		t.Errorf("the audit log has\n%s", text)
	}
}

// TestPeerAuthentication checks which combinations of secrets and certificates let one node send messages to another.
func TestPeerAuthentication(t *testing.T) {
	secret := auth.NewSecret()
	authority, cert, key := issueCert(t)
	dir := t.TempDir()
	certificate := Security{CertFile: writeTestFile(t, dir, "cert", cert), KeyFile: writeTestFile(t, dir, "key", key), CAFile: writeTestFile(t, dir, "ca", authority.PEM)}
	foreign, cert, key := issueCert(t)
	other := Security{CertFile: writeTestFile(t, dir, "cert2", cert), KeyFile: writeTestFile(t, dir, "key2", key), CAFile: writeTestFile(t, dir, "ca2", append(slices.Clone(authority.PEM), foreign.PEM...))}
	for _, test := range []struct {
		name             string
		security, sender Security
		accepted         bool
		reason           string // expected in the sender's log
	}{
		{"the secret", Security{Secret: secret}, Security{Secret: secret}, true, ""},
		{"one of two secrets", Security{Secret: auth.NewSecret() + " " + secret}, Security{Secret: secret + " " + auth.NewSecret()}, true, ""},
		{"another secret", Security{Secret: secret}, Security{Secret: auth.NewSecret()}, false, "the peer rejected this node's credentials"},
		{"no secret", Security{Secret: secret}, Security{}, false, "Peer authentication required"},
		{"both ways", Security{Secret: secret}, Security{Secret: "open " + auth.NewSecret()}, false, "Peer authentication required"},
		{"a secret for an open node", Security{}, Security{Secret: secret}, false, "the peer has none configured"},
		{"an open node for a time", Security{}, Security{Secret: "open " + secret}, true, ""},
		{"open for a time", Security{Secret: "open " + secret}, Security{}, true, ""},
		{"a certificate", certificate, certificate, true, ""},
		{"a certificate of another authority", certificate, other, false, "the peer rejected this node's credentials"},
		{"a node with a certificate of another authority", other, certificate, false, "this node rejected the peer's credentials"},
		{"a secret in place of a certificate", certificate, Security{Secret: secret}, false, "the peer rejected this node's credentials"},
		{"an open node with TLS for clients", Security{CertFile: certificate.CertFile, KeyFile: certificate.KeyFile}, Security{}, true, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			taken := make(chan uint64, 100)
			m := &fakeMachine{onStep: func(input core.Input, _ *core.Output) {
				if input.Kind == core.InputMessage {
					taken <- input.Message.Epoch
				}
			}}
			_, address := serveNode(t, m, Config{Doors: test.security})
			var logged lockedBuffer
			logger := slog.New(slog.NewTextHandler(&logged, nil))
			d, err := auth.New(test.sender, logger)
			if err != nil {
				t.Fatal(err)
			}
			tr := peers.NewTransport(testAddress, logger, d, nil)
			defer tr.Close(0)
			sendTo(tr, address, heartbeat(7))
			if test.accepted {
				if epoch := <-taken; epoch != 7 {
					t.Errorf("epoch %d", epoch)
				}
				return
			}
			poll.Until(t, test.reason, func() bool { return strings.Contains(logged.String(), test.reason) })
			if len(taken) > 0 {
				t.Error("the machine has got the message")
			}
		})
	}
}

// TestPeerTrafficCannotBeReplayed records the traffic from one node to another and replays it. The recording must not
// reveal the secret, and the replay must be rejected.
func TestPeerTrafficCannotBeReplayed(t *testing.T) {
	secret := auth.NewSecret()
	taken := make(chan uint64, 100)
	_, address := serveNode(t, &fakeMachine{onStep: func(input core.Input, _ *core.Output) {
		if input.Kind == core.InputMessage {
			taken <- input.Message.Epoch
		}
	}}, Config{Doors: Security{Secret: secret}})
	between := listen(t)
	defer between.Close()
	var said lockedBuffer
	go func() {
		conn, err := between.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		node, err := net.Dial("tcp", address)
		if err != nil {
			return
		}
		defer node.Close()
		go func() { _, _ = io.Copy(conn, node) }()
		_, _ = io.Copy(node, io.TeeReader(conn, &said))
	}()
	logger := slog.New(slog.DiscardHandler)
	d, err := auth.New(Security{Secret: secret}, logger)
	if err != nil {
		t.Fatal(err)
	}
	tr := peers.NewTransport(testAddress, logger, d, nil)
	sendTo(tr, between.Addr().String(), heartbeat(7))
	<-taken
	tr.Close(longTimeout)
	text := said.String()
	if text == "" || strings.Contains(text, peers.Path) || strings.Contains(text, secret) {
		t.Errorf("%q goes over the wire", text)
	}
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(longTimeout))
	answer, _ := io.ReadAll(conn) // an error is an acceptable result
	if len(taken) > 0 || bytes.Contains(answer, []byte("HTTP/1.1")) {
		t.Errorf("the node has taken what was copied, and answers %q", answer)
	}
}

// TestClientsSpeakTLS checks that plaintext requests are rejected unless PlainToo is set.
func TestClientsSpeakTLS(t *testing.T) {
	authority, cert, key := issueCert(t)
	dir := t.TempDir()
	security := Security{CertFile: writeTestFile(t, dir, "cert", cert), KeyFile: writeTestFile(t, dir, "key", key), Secret: auth.NewSecret()}
	plain := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, optional := range []bool{false, true} {
		security.PlainToo = optional
		_, address := serveNode(t, nil, Config{Doors: security})
		want := http.StatusBadRequest
		if optional {
			want = http.StatusCreated
		}
		if status, err := httpStatus(plain, http.MethodPut, "http://"+address+keyPathPrefix+"a", `{"value":1}`, ""); err != nil || status != want {
			t.Errorf("%v: %d, %v", optional, status, err)
		}
		if status, err := httpStatus(tlsClient(t, authority.PEM, false), http.MethodGet, "https://"+address+healthPath, "", ""); err != nil || status != http.StatusOK {
			t.Errorf("%v: %d, %v", optional, status, err)
		}
	}
	_, address := serveNode(t, nil, Config{Doors: Security{Secret: auth.NewSecret()}})
	if conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true}); err == nil {
		_ = conn.Close()
		t.Error("a node without a certificate speaks TLS with a client")
	}
}

// TestOpenPaths checks which paths of a secured node monitoring can reach without TLS or a secret.
func TestOpenPaths(t *testing.T) {
	_, cert, key := issueCert(t)
	file, _ := writeClientsFile(t)
	dir := t.TempDir()
	security := Security{CertFile: writeTestFile(t, dir, "cert", cert), KeyFile: writeTestFile(t, dir, "key", key), ClientsFile: file}
	for _, test := range []struct {
		paths  []string
		status map[string]int
	}{
		{nil, map[string]int{healthPath: 200, readyPath: 200, startupPath: 200, metricsPath: 400, statusPath: 400}},
		{[]string{metricsPath}, map[string]int{healthPath: 400, readyPath: 400, metricsPath: 200, statusPath: 400}},
		{[]string{}, map[string]int{healthPath: 400, metricsPath: 400}},
	} {
		security.OpenPaths = test.paths
		n, _ := serveNode(t, nil, Config{Doors: security})
		for path, status := range test.status {
			if w := do(n.Handler(), http.MethodGet, path, ""); w.Code != status {
				t.Errorf("%v are open: %s answers %d %.100s", test.paths, path, w.Code, w.Body)
			}
		}
	}
}
