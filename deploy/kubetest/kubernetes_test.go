package kubetest

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// TestNodesFindEachOther checks that the cluster can bootstrap: all pods start in parallel, their names resolve
// before they are ready, and VIEW lists all of them.
func TestNodesFindEachOther(t *testing.T) {
	m := readManifest(t, manifestFile)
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
		address := m.environment(t, pod, "host")["SOCKET_ADDRESS"]
		if want := fmt.Sprintf("%s.%s:%d", pod, nodes.Name, port.ContainerPort); address != want {
			t.Errorf("%s is at %s, want %s", pod, address, want)
		}
		addresses = append(addresses, address)
	}
	variables := m.environment(t, "x", "host")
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

// TestPods checks that pods have persistent data, health probes and no privileges.
func TestPods(t *testing.T) {
	m := readManifest(t, manifestFile)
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
	m := readManifest(t, manifestFile)
	pod := m.set.Spec.Template.Spec
	container := pod.Containers[0]
	var name string
	for _, v := range container.Env {
		if v.Name == "CERTS_DIR" {
			from := v.ValueFrom.SecretKeyRef
			if name = from.Name; from.Optional == nil || !*from.Optional {
				t.Error("no pod starts without the secret")
			}
		}
	}
	if policy := m.environment(t, "x", "host")["SECURITY_DOWNGRADE"]; policy != "refuse" {
		t.Errorf("SECURITY_DOWNGRADE is %q, so a secured pod would start open without the secret", policy)
	}
	mount := container.VolumeMounts[1]
	if len(pod.Volumes) != 1 || pod.Volumes[0].Name != mount.Name || mount.MountPath != "/doors" || !mount.ReadOnly {
		t.Fatalf("the secret is not at /doors: %+v %+v", mount, pod.Volumes)
	}
	if secret := pod.Volumes[0].Secret; secret == nil || secret.SecretName != name || secret.Optional == nil || !*secret.Optional || *secret.DefaultMode != 0o440 {
		t.Errorf("the volume has %+v, CERTS_DIR is of %q", secret, name)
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
