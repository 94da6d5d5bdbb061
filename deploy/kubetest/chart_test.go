package kubetest

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"helm.sh/helm/v3/pkg/engine"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/sequitur-kv/sequitur/core/release"
)

const allObjects = "tls: {enabled: true}, prometheus: {podMonitor: true, rules: true}, networkPolicy: {enabled: true}"

func checkEqual[T any](t *testing.T, what string, got, want T, options ...cmp.Option) {
	t.Helper()
	if diff := cmp.Diff(want, got, options...); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func checkRejected(t *testing.T, api engine.ClientProvider, values, want string) {
	t.Helper()
	if _, err := render(t, "sequitur", values, api); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("{%s}: got the error %v, want %q", values, err, want)
	}
}

func TestChartVersion(t *testing.T) {
	c, err := loadChart()
	must(t, err)
	checkEqual(t, "version", c.Metadata.Version, release.Current.String())
	checkEqual(t, "appVersion", c.Metadata.AppVersion, release.Current.String())
}

// TestChartMatchesManifest checks that a fix of one is made in the other too. They differ only in their labels, in the
// domain of their addresses, and in how they enable TLS.
func TestChartMatchesManifest(t *testing.T) {
	rendered := helmInstall(t, "initial: {shards: 2}, resources: {requests: {memory: 1Gi}}")
	plain := readManifest(t, manifestFile)
	pod := &plain.set.Spec.Template.Spec
	pod.Volumes = nil
	pod.Containers[0].VolumeMounts = pod.Containers[0].VolumeMounts[:1]
	checkEqual(t, "objects", rendered, plain,
		cmp.AllowUnexported(manifest{}),
		cmpopts.IgnoreFields(meta.ObjectMeta{}, "Namespace", "Annotations"),
		cmpopts.IgnoreFields(core.Container{}, "ImagePullPolicy"),
		cmpopts.IgnoreSliceElements(func(v core.EnvVar) bool { return v.Name == "CERTS_DIR" }),
		cmpopts.IgnoreMapEntries(func(key, _ string) bool { return key == "app.kubernetes.io/instance" }),
		cmpopts.AcyclicTransformer("names", strings.NewReplacer("."+namespace+".svc", "", "sequitur-node", "sequitur").Replace))
}

func TestValues(t *testing.T) {
	m := helmInstall(t, `name: kv, image: "example.org/kv:1", imagePullSecrets: [{name: registry}], clusterID: "0123456789012345",
		initial: {shards: 2, replicas: 1}, pods: 5, storage: {size: 1.5Ti, className: fast}, resources: {limits: {memory: 512Mi}},
		extraEnv: [{name: ZONE, value: north}], podAnnotations: {a: b}, nodeSelector: {disk: ssd}, tolerations: [{key: db}],
		affinity: {nodeAffinity: {}}, tls: {enabled: true, existingSecret: mine}`)
	text, err := json.Marshal(m.set.Spec)
	must(t, err)
	for _, want := range []string{
		`"serviceName":"kv-nodes"`, `"image":"example.org/kv:1"`, `"imagePullSecrets":[{"name":"registry"}]`, `"replicas":5`,
		`"storage":"1536Gi"`, `"storageClassName":"fast"`, `"limits":{"memory":"512Mi"},"requests":{"cpu":"250m"}`,
		`"annotations":{"a":"b"}`, `"nodeSelector":{"disk":"ssd"}`, `"tolerations":[{"key":"db"}]`,
		`"affinity":{"nodeAffinity":{},"podAntiAffinity":{"preferred`, `"secretName":"mine"`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("no %s in %s", want, text)
		}
	}
	variables := m.environment(t, "kv-4", "host")
	for name, want := range map[string]string{
		"VIEW":           "kv-0.kv-nodes.store.svc:8085,kv-1.kv-nodes.store.svc:8085",
		"SHARD_COUNT":    "2",
		"SHARD_REPLICAS": "1",
		"EXPECT_CLUSTER": "0123456789012345",
		"ZONE":           "north",
	} {
		checkEqual(t, name, variables[name], want)
	}
	checkEqual(t, "generated Secret", m.secret.Name, "")
}

func TestOpenNetworks(t *testing.T) {
	const all = "0.0.0.0/0,::/0"
	for values, want := range map[string]string{
		"tls: {enabled: false}": all,
		"tls: {enabled: true}":  "",
		"tls: {enabled: false}, extraEnv: [{name: OPEN_TO, value: 10.0.0.0/8}]":      "10.0.0.0/8",
		"tls: {enabled: true}, extraEnv: [{name: CLUSTER_SECRET, value: open next}]": all,
		"tls: {enabled: true}, extraEnv: [{name: CLUSTER_SECRET, value: old next}]":  "",
	} {
		checkEqual(t, values, helmInstall(t, values).environment(t, "sequitur-0", "host")["OPEN_TO"], want)
	}
}

func TestBadValues(t *testing.T) {
	for values, want := range map[string]string{
		"replicaCount: 3":                    "'replicaCount' not allowed",
		"tls: {enable: true}":                "'enable' not allowed",
		"tls: true":                          "/tls",
		"initial: {shards: 0}":               "/initial/shards",
		"initial: {replicas: 16}":            "/initial/replicas",
		"pods: 3.5":                          "/pods",
		"pods: 2":                            "pods is 2, but initial.shards times initial.replicas is 3",
		"name: My.Store":                     "lower-case letters",
		"name: " + strings.Repeat("a", 53):   "at most 52",
		"storage: {size: 10GB}":              "/storage/size",
		"resources: {limits: {memory: 1m}}":  "/resources/limits/memory",
		"clusterID: abc":                     "/clusterID",
		"tls: {existingSecret: mine}":        "set tls.enabled=true",
		"tls: {clients: [app secret read]}":  "/tls/clients/0",
		"tls: {extraNames: [192.0.2.1]}":     "/tls/extraNames/0",
		"tls: {extraIPs: [example.org]}":     "/tls/extraIPs/0",
		"prometheus: {rules: true}":          "set prometheus.podMonitor=true",
		"extraEnv: [{name: VIEW, value: x}]": "must not set VIEW",

		"tls: {enabled: true, existingSecret: mine, extraNames: [a]}": "do not apply to tls.existingSecret",
	} {
		checkRejected(t, nil, values, want)
	}
}

// TestUpgradeKeepsSize checks that an upgrade neither undoes "kubectl scale" nor removes pods, and that growing restarts
// no pod.
func TestUpgradeKeepsSize(t *testing.T) {
	const twoShards = "initial: {shards: 2}, "
	installed := helmInstall(t, twoShards+"pods: 7")
	for _, scaled := range []int32{0, 3, 9} {
		installed.set.Spec.Replicas = &scaled
		checkEqual(t, "StatefulSet", helmUpgrade(t, installed, twoShards).set.Spec, installed.set.Spec)
		checkRejected(t, installed.api(), twoShards+"pods: 7", fmt.Sprintf("has been scaled to %d", scaled))
	}
	checkRejected(t, installed.api(), twoShards+"pods: 6", `"kvnode member remove" for sequitur-6 and above`)
	grown := helmUpgrade(t, installed, twoShards+"pods: 12").set.Spec
	checkEqual(t, "pods", *grown.Replicas, 12)
	checkEqual(t, "template", grown.Template, installed.set.Spec.Template)
}

func TestUpgradeRejectsFixedValues(t *testing.T) {
	api := helmInstall(t, "").api()
	for values, want := range map[string]string{
		"name: other":                `name cannot change from "sequitur" to "other"`,
		"initial: {shards: 2}":       "kvnode shard reshard",
		"initial: {replicas: 5}":     "kvnode shard replicas",
		"storage: {size: 20Gi}":      "resize the PersistentVolumeClaims",
		"storage: {className: fast}": "storage.className cannot change",
		"tls: {enabled: true}":       "tls.enabled cannot change from false to true",
	} {
		checkRejected(t, api, values, want)
	}
}

func TestInstallOverOldVolumes(t *testing.T) {
	claim := &core.PersistentVolumeClaim{ObjectMeta: meta.ObjectMeta{Name: "data-sequitur-3", Namespace: namespace}}
	api := objectsByKind{"PersistentVolumeClaim": claim}
	checkRejected(t, api, "", "set pods to its last size")
	for _, values := range []string{"pods: 6", "initial: {shards: 2}, pods: 3, clusterID: 5f0c9a41d27be386"} {
		_, err := render(t, "sequitur", values, api)
		must(t, err)
	}
}

// TestClustersShareNamespace checks that two releases and the manifest have distinct objects, which select only their own pods.
func TestClustersShareNamespace(t *testing.T) {
	first := helmInstall(t, "name: first, pods: 9, "+allObjects)
	second, err := render(t, "second", allObjects, first.api())
	must(t, err)
	checkEqual(t, "pods of the second release", *second.set.Spec.Replicas, 3)
	all := []*manifest{first, second, readManifest(t, manifestFile)}
	for _, m := range all {
		names := []string{m.budget.Name}
		selectors := []labels.Set{m.set.Spec.Selector.MatchLabels, m.budget.Spec.Selector.MatchLabels}
		for name, service := range m.services {
			names = append(names, name)
			selectors = append(selectors, service.Spec.Selector)
		}
		if m == first || m == second {
			names = append(names, m.secret.Name, m.policy.Name, m.monitor.Name, m.rules.Name)
			selectors = append(selectors, m.monitor.Spec.Selector.MatchLabels, m.policy.Spec.PodSelector.MatchLabels)
		}
		for _, name := range names {
			checkEqual(t, "prefix of "+name, strings.Split(name, "-")[0], m.set.Name)
		}
		for _, selector := range selectors {
			for _, other := range all {
				selected := selector.AsSelector().Matches(labels.Set(other.set.Spec.Template.Labels))
				checkEqual(t, fmt.Sprint(selector, " selects ", other.set.Name), selected, other == m)
			}
		}
	}
}

func TestNetworkPolicy(t *testing.T) {
	for from, sources := range map[string]int{"[]": 1, "[{namespaceSelector: {matchLabels: {team: a}}}]": 2} {
		m := helmInstall(t, "networkPolicy: {enabled: true, from: "+from+"}")
		rule := m.policy.Spec.Ingress[0]
		checkEqual(t, "sources", len(rule.From), sources)
		checkEqual(t, "peers", rule.From[0].PodSelector, m.set.Spec.Selector)
		checkEqual(t, "port", rule.Ports[0].Port.IntVal, m.set.Spec.Template.Spec.Containers[0].Ports[0].ContainerPort)
	}
}

// TestAlertRules checks that the chart has the rules of prometheus-alerts.yaml, restricted to the job of its PodMonitor.
func TestAlertRules(t *testing.T) {
	m := helmInstall(t, "prometheus: {podMonitor: true, rules: true, labels: {release: metrics}}")
	checkEqual(t, "label", m.rules.Labels["release"], "metrics")
	job := fmt.Sprintf("{job=%q", m.monitor.Spec.PodMetricsEndpoints[0].Relabelings[0].Replacement)
	metric := regexp.MustCompile(`\b(up|(sequitur|process|go)_\w+)\b`)
	unrestrict := strings.NewReplacer("_up"+job+"}", "_up", "up"+job, `up{job=~"sequitur.*"`, job+"}", "", job+",", "{")
	for _, group := range m.rules.Spec.Groups {
		for _, rule := range group.Rules {
			expression := rule["expr"].(string)
			checkEqual(t, "restricted metrics in "+expression, strings.Count(expression, job), len(metric.FindAllString(expression, -1)))
			rule["expr"] = unrestrict.Replace(expression)
		}
	}
	var want alertRules
	must(t, yaml.UnmarshalStrict(readFile(t, "../prometheus-alerts.yaml"), &want))
	checkEqual(t, "rules in the chart's copy of deploy/prometheus-alerts.yaml", m.rules.Spec, want)
}
