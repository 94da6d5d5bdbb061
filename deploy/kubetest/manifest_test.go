package kubetest

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

const manifestFile = "../kubernetes.yaml"

// manifest holds the objects of kubernetes.yaml, or of one release of the chart. An absent object has no name.
type manifest struct {
	services map[string]*core.Service
	budget   policy.PodDisruptionBudget
	set      apps.StatefulSet
	secret   core.Secret
	backup   batch.CronJob
	restore  batch.Job
	claim    core.PersistentVolumeClaim
	policy   networking.NetworkPolicy
	monitor  customResource[podMonitor]
	rules    customResource[alertRules]
}

type customResource[Spec any] struct {
	meta.TypeMeta
	meta.ObjectMeta `json:"metadata"`
	Spec            Spec
}

type podMonitor struct {
	Selector            meta.LabelSelector
	PodMetricsEndpoints []struct {
		Port, Interval, Scheme string
		Relabelings            []struct {
			SourceLabels             []string
			TargetLabel, Replacement string
		}
		TLSConfig struct {
			ServerName string
			CA         struct{ Secret core.SecretKeySelector }
		}
		Authorization struct{ Credentials core.SecretKeySelector }
	}
}

type alertRules struct {
	Groups []struct {
		Name  string
		Rules []map[string]any
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return text
}

func readManifest(t *testing.T, path string) *manifest {
	t.Helper()
	return decode(t, string(readFile(t, path)))
}

// decode decodes every document into the type for its kind, and rejects unknown fields.
func decode(t *testing.T, text string) *manifest {
	t.Helper()
	m := &manifest{services: map[string]*core.Service{}}
	for document := range strings.SplitSeq(text, "\n---\n") {
		if strings.TrimSpace(document) == "" {
			continue
		}
		var kind meta.TypeMeta
		must(t, yaml.Unmarshal([]byte(document), &kind))
		service := new(core.Service)
		object, known := map[string]any{
			"v1 Service":                              service,
			"v1 PersistentVolumeClaim":                &m.claim,
			"batch/v1 CronJob":                        &m.backup,
			"batch/v1 Job":                            &m.restore,
			"v1 Secret":                               &m.secret,
			"policy/v1 PodDisruptionBudget":           &m.budget,
			"apps/v1 StatefulSet":                     &m.set,
			"networking.k8s.io/v1 NetworkPolicy":      &m.policy,
			"monitoring.coreos.com/v1 PodMonitor":     &m.monitor,
			"monitoring.coreos.com/v1 PrometheusRule": &m.rules,
		}[kind.APIVersion+" "+kind.Kind]
		if !known {
			t.Fatalf("unknown kind of document:\n%s", document)
		}
		if err := yaml.UnmarshalStrict([]byte(document), object); err != nil {
			t.Fatalf("%s: %v", kind.Kind, err)
		}
		if service.Name != "" {
			m.services[service.Name] = service
		}
	}
	return m
}

// environment returns the values of the variables in the named pod, on a host without a zone.
func (m *manifest) environment(t *testing.T, pod, host string) map[string]string {
	t.Helper()
	return m.environmentOf(t, m.set.Spec.Template.Spec.Containers[0], pod, host)
}

func (m *manifest) environmentOf(t *testing.T, container core.Container, pod, host string) map[string]string {
	t.Helper()
	fields := map[string]string{
		"metadata.name":      pod,
		"metadata.namespace": namespace,
		"spec.nodeName":      host,
		"metadata.labels['" + core.LabelTopologyZone + "']": "",
	}
	known := map[string]string{}
	for _, v := range container.Env {
		if _, ok := known[v.Name]; ok {
			t.Errorf("%s is set twice", v.Name)
		}
		switch from := v.ValueFrom; {
		case from == nil:
			known[v.Name] = regexp.MustCompile(`\$\(\w+\)`).ReplaceAllStringFunc(v.Value, func(reference string) string {
				value, ok := known[strings.Trim(reference, "$()")]
				if !ok {
					t.Errorf("%s refers to %s, which is not set before it", v.Name, reference)
				}
				return value
			})
		case from.ResourceFieldRef != nil && from.ResourceFieldRef.Resource == "limits.memory":
			known[v.Name] = fmt.Sprint(container.Resources.Limits.Memory().Value())
		case from.SecretKeyRef == nil:
			value, ok := fields[from.FieldRef.FieldPath]
			if !ok {
				t.Fatalf("%s comes from %+v", v.Name, from)
			}
			known[v.Name] = value
		case from.SecretKeyRef.Name == m.secret.Name:
			known[v.Name] = string(m.secret.Data[from.SecretKeyRef.Key])
		}
	}
	return known
}
