// Package kubetest validates the Kubernetes manifests against the Kubernetes API types. It is a separate module,
// because those types need more modules than the whole store.
package kubetest

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"
)

// manifest holds the objects of kubernetes.yaml, by kind and name.
type manifest struct {
	services map[string]*core.Service
	budget   policy.PodDisruptionBudget
	set      apps.StatefulSet
}

// read decodes every document into the type for its kind, and rejects unknown fields.
func read(t *testing.T) manifest {
	t.Helper()
	text, err := os.ReadFile("../kubernetes.yaml")
	if err != nil {
		t.Fatal(err)
	}
	m := manifest{services: map[string]*core.Service{}}
	for i, document := range bytes.Split(text, []byte("\n---\n")) {
		var kind struct{ APIVersion, Kind string }
		if err := yaml.Unmarshal(document, &kind); err != nil {
			t.Fatal(err)
		}
		var object any
		service := new(core.Service)
		switch kind.APIVersion + " " + kind.Kind {
		case "v1 Service":
			object = service
		case "policy/v1 PodDisruptionBudget":
			object = &m.budget
		case "apps/v1 StatefulSet":
			object = &m.set
		default:
			t.Fatalf("document %d is a %s of %s", i+1, kind.Kind, kind.APIVersion)
		}
		if err := yaml.UnmarshalStrict(document, object); err != nil {
			t.Fatalf("%s: %v", kind.Kind, err)
		}
		if service.Name != "" {
			m.services[service.Name] = service
		}
	}
	return m
}

// TestNodesFindEachOther checks that the cluster can bootstrap: all pods start in parallel, their names resolve
// before they are ready, and VIEW lists all of them.
func TestNodesFindEachOther(t *testing.T) {
	m := read(t)
	spec := m.set.Spec
	if spec.PodManagementPolicy != apps.ParallelPodManagement {
		t.Errorf("pods start %q", spec.PodManagementPolicy)
	}
	nodes, clients := m.services[spec.ServiceName], m.services["sequitur"]
	if nodes == nil || nodes.Spec.ClusterIP != core.ClusterIPNone || !nodes.Spec.PublishNotReadyAddresses {
		t.Fatalf("the service %q of the pods gives them no names of their own: %+v", spec.ServiceName, nodes)
	}
	if clients == nil || clients.Spec.ClusterIP != "" || clients.Spec.PublishNotReadyAddresses {
		t.Fatalf("no service for clients: %+v", clients)
	}
	container := spec.Template.Spec.Containers[0]
	port := container.Ports[0]
	var addresses []string
	for i := range *spec.Replicas {
		pod := fmt.Sprintf("%s-%d", m.set.Name, i)
		address := environment(t, container.Env, pod)["SOCKET_ADDRESS"]
		if want := fmt.Sprintf("%s.%s:%d", pod, nodes.Name, port.ContainerPort); address != want {
			t.Errorf("%s is at %s, want %s", pod, address, want)
		}
		addresses = append(addresses, address)
	}
	variables := environment(t, container.Env, "x")
	if variables["VIEW"] != strings.Join(addresses, ",") {
		t.Errorf("VIEW is %s, the nodes are %v", variables["VIEW"], addresses)
	}
	if variables["SHARD_COUNT"] != "2" || len(addresses) < 4 {
		t.Errorf("%s shards of %d nodes", variables["SHARD_COUNT"], len(addresses))
	}
	selectors := []map[string]string{nodes.Spec.Selector, clients.Spec.Selector, spec.Selector.MatchLabels, m.budget.Spec.Selector.MatchLabels,
		spec.Template.Spec.TopologySpreadConstraints[0].LabelSelector.MatchLabels}
	for _, selector := range selectors {
		if fmt.Sprint(selector) != fmt.Sprint(spec.Template.Labels) {
			t.Errorf("%v selects no pod with %v", selector, spec.Template.Labels)
		}
	}
	for _, service := range m.services {
		if p := service.Spec.Ports[0]; p.Port != port.ContainerPort || p.TargetPort != intstr.FromString(port.Name) {
			t.Errorf("%s leads to %+v, not to %+v", service.Name, p, port)
		}
	}
}

// environment returns the values of the variables in the named pod.
func environment(t *testing.T, variables []core.EnvVar, pod string) map[string]string {
	t.Helper()
	known := map[string]string{}
	for _, v := range variables {
		if v.ValueFrom != nil && v.ValueFrom.SecretKeyRef != nil {
			continue // comes from an optional secret
		}
		if v.ValueFrom != nil {
			fields := map[string]string{"metadata.name": pod, "metadata.labels['" + core.LabelTopologyZone + "']": "zone-a"}
			if v.ValueFrom.FieldRef == nil || fields[v.ValueFrom.FieldRef.FieldPath] == "" {
				t.Fatalf("%s comes from %+v", v.Name, v.ValueFrom)
			}
			known[v.Name] = fields[v.ValueFrom.FieldRef.FieldPath]
			continue
		}
		known[v.Name] = regexp.MustCompile(`\$\(\w+\)`).ReplaceAllStringFunc(v.Value, func(reference string) string {
			value, ok := known[strings.Trim(reference, "$()")]
			if !ok {
				t.Errorf("%s refers to %s, which is not set before it", v.Name, reference)
			}
			return value
		})
	}
	return known
}

// TestPods checks that pods have persistent data, health probes and no privileges.
func TestPods(t *testing.T) {
	m := read(t)
	pod := m.set.Spec.Template.Spec
	container := pod.Containers[0]
	if most := m.budget.Spec.MaxUnavailable; most == nil || most.IntValue() != 1 {
		t.Errorf("%v pods may be taken away at a time", most)
	}
	claims := m.set.Spec.VolumeClaimTemplates
	if len(claims) != 1 || len(container.VolumeMounts) != 2 || container.VolumeMounts[0].Name != claims[0].Name || container.VolumeMounts[0].MountPath != dataDir(t) {
		t.Errorf("the data directory %s is no volume: %+v %+v", dataDir(t), container.VolumeMounts, claims)
	}
	for want, probe := range map[string]*core.Probe{"/healthz": container.LivenessProbe, "/readyz": container.ReadinessProbe} {
		if probe == nil || probe.HTTPGet == nil || probe.HTTPGet.Path != want || probe.HTTPGet.Port != intstr.FromString(container.Ports[0].Name) {
			t.Errorf("no probe asks for %s: %+v", want, probe)
		}
	}
	all, own := pod.SecurityContext, container.SecurityContext
	if !*all.RunAsNonRoot || *all.RunAsUser != *all.FSGroup || all.SeccompProfile.Type != core.SeccompProfileTypeRuntimeDefault {
		t.Errorf("pods run as %+v", all)
	}
	if *own.AllowPrivilegeEscalation || !*own.ReadOnlyRootFilesystem || own.Privileged != nil || len(own.Capabilities.Add) > 0 ||
		len(own.Capabilities.Drop) != 1 || own.Capabilities.Drop[0] != "ALL" {
		t.Errorf("containers have privileges: %+v", own)
	}
	if *pod.AutomountServiceAccountToken || pod.HostNetwork {
		t.Error("pods have more access than they need")
	}
}

// TestSecurity checks that the Kubernetes secret is optional, and secures the cluster if it exists.
func TestSecurity(t *testing.T) {
	pod := read(t).set.Spec.Template.Spec
	container := pod.Containers[0]
	var name string
	for _, v := range container.Env {
		if v.Name == "DOORS" {
			from := v.ValueFrom.SecretKeyRef
			if name = from.Name; from.Optional == nil || !*from.Optional {
				t.Error("no pod starts without the secret")
			}
		}
	}
	if policy := environment(t, container.Env, "x")["SECURITY_DOWNGRADE"]; policy != "refuse" {
		t.Errorf("SECURITY_DOWNGRADE is %q, so a secured pod would start open without the secret", policy)
	}
	mount := container.VolumeMounts[1]
	if len(pod.Volumes) != 1 || pod.Volumes[0].Name != mount.Name || mount.MountPath != "/doors" || !mount.ReadOnly {
		t.Fatalf("the secret is not at /doors: %+v %+v", mount, pod.Volumes)
	}
	if secret := pod.Volumes[0].Secret; secret == nil || secret.SecretName != name || secret.Optional == nil || !*secret.Optional || *secret.DefaultMode != 0o440 {
		t.Errorf("the volume has %+v, DOORS is of %q", secret, name)
	}
}

// dataDir returns the image's data directory.
func dataDir(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^ENV .*DATA_DIR=(\S+)`).FindSubmatch(text)
	if found == nil {
		t.Fatal("the Dockerfile names no DATA_DIR")
	}
	return string(found[1])
}
