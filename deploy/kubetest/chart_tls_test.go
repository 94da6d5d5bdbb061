package kubetest

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

const withTLS = "tls: {enabled: true}"

// clientTLS returns a configuration that trusts the CA in the Secret, or nil if there is no Secret.
func (m *manifest) clientTLS() *tls.Config {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(m.secret.Data["ca.crt"]) {
		return nil
	}
	return &tls.Config{RootCAs: roots}
}

// checkCertificate checks that the certificate is valid for a port-forward, for the Service and an added pod from any
// namespace, and for the given hosts.
func checkCertificate(t *testing.T, m *manifest, hosts ...string) {
	t.Helper()
	pair, err := tls.X509KeyPair(m.secret.Data["tls.crt"], m.secret.Data["tls.key"])
	must(t, err)
	hosts = append(hosts, "localhost", "127.0.0.1", "::1")
	for _, domain := range []string{"", ".store", ".store.svc", ".store.svc.cluster.local"} {
		hosts = append(hosts, "sequitur"+domain, "sequitur-99.sequitur-nodes"+domain)
	}
	for _, host := range hosts {
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{DNSName: host, Roots: m.clientTLS().RootCAs}); err != nil {
			t.Error(err)
		}
	}
}

func TestGeneratedSecret(t *testing.T) {
	m := helmInstall(t, "prometheus: {podMonitor: true}, tls: {enabled: true, clients: [app "+auth.HashSecret("abc")+" read]}")
	scrape := m.monitor.Spec.PodMetricsEndpoints[0]
	checkCertificate(t, m, scrape.TLSConfig.ServerName)
	checkEqual(t, "Secret of Prometheus", scrape.Authorization.Credentials.Name, m.secret.Name)
	clients, err := auth.ReadClients(m.secret.Data["clients"])
	must(t, err)
	for permission, secret := range map[auth.Permission][]byte{
		auth.Administer: m.secret.Data["client-secret"],
		auth.Observe:    m.secret.Data[scrape.Authorization.Credentials.Key],
		auth.Read:       []byte("abc"),
	} {
		client := clients.Authenticate(string(secret))
		if client == nil || !client.HasPermission(permission, "") {
			t.Fatalf("no client may %v:\n%s", permission, m.secret.Data["clients"])
		}
		checkEqual(t, client.Name+" may write", client.HasPermission(auth.Write, ""), permission == auth.Administer)
	}
}

func TestSecretSurvivesUpgrades(t *testing.T) {
	installed := helmInstall(t, withTLS)
	checkEqual(t, "Secret", helmUpgrade(t, installed, withTLS+", pods: 9").secret, installed.secret)
	checkRejected(t, installed.api(), "", "tls.enabled cannot change from true to false")
	checkRejected(t, installed.api(), "extraEnv: [{name: TLS_OPTIONAL, value: 'true'}]", "tls.enabled cannot change")
	helmUpgrade(t, installed, "extraEnv: [{name: SECURITY_DOWNGRADE, value: allow}]")
	checkRejected(t, installed.api(), "tls: {enabled: true, existingSecret: other}", "copy cluster-secret")

	extended := helmUpgrade(t, installed, "tls: {enabled: true, extraNames: [kv.example.org], extraIPs: [192.0.2.1]}")
	checkCertificate(t, extended, "kv.example.org", "192.0.2.1")
	installed.secret.Annotations["sequitur/issued"] = time.Now().AddDate(-1, 0, -2).Format(time.DateOnly)
	renewed := helmUpgrade(t, installed, withTLS)
	checkCertificate(t, renewed)
	for _, m := range []*manifest{extended, renewed} {
		checkEqual(t, "StatefulSet", m.set, installed.set)
		for file, old := range installed.secret.Data {
			checkEqual(t, file+" has changed", !bytes.Equal(m.secret.Data[file], old), file == "tls.crt" || file == "tls.key")
		}
	}

	delete(installed.secret.Data, "client-secret")
	checkRejected(t, installed.api(), withTLS, "has no client-secret")
	installed.secret = core.Secret{}
	checkRejected(t, installed.api(), withTLS, "sequitur-certs is missing")
}

// TestTemplateCannotReplaceSecret checks that the Secret is immutable only if Helm cannot see an existing one.
func TestTemplateCannotReplaceSecret(t *testing.T) {
	m, err := render(t, "sequitur", withTLS, nil)
	must(t, err)
	checkEqual(t, "immutable with helm template", m.secret.Immutable, new(true))
	checkEqual(t, "immutable with helm install", helmInstall(t, withTLS).secret.Immutable, nil)
	m, err = render(t, "sequitur", withTLS, objectsByKind{"Namespace": &core.Namespace{ObjectMeta: meta.ObjectMeta{Name: "default"}}})
	must(t, err)
	checkEqual(t, "immutable in a new namespace", m.secret.Immutable, nil)
}
