package kubetest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"
)

// TestSeeds checks that the job runs each part of the seed range once, and that a failing seed is not treated as a
// failed pod.
func TestSeeds(t *testing.T) {
	text, err := os.ReadFile("../simulate.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var job batch.Job
	if err := yaml.UnmarshalStrict(text, &job); err != nil {
		t.Fatal(err)
	}
	spec, pod := job.Spec, job.Spec.Template.Spec
	if job.APIVersion != "batch/v1" || job.Kind != "Job" || spec.CompletionMode == nil || *spec.CompletionMode != batch.IndexedCompletion {
		t.Errorf("%s %s, mode %v", job.APIVersion, job.Kind, spec.CompletionMode)
	}
	container := pod.Containers[0]
	if part := fmt.Sprintf("--part=$(%s)/%d", container.Env[0].Name, *spec.Completions); !slices.Contains(container.Args, part) {
		t.Errorf("%d pods run %v, not %s", *spec.Completions, container.Args, part)
	}
	if from := container.Env[0].ValueFrom.FieldRef.FieldPath; !strings.Contains(from, batch.JobCompletionIndexAnnotation) {
		t.Errorf("the part comes from %s", from)
	}
	if pod.RestartPolicy != core.RestartPolicyNever || !slices.Contains(container.Args, "--exit-code=false") || !slices.Contains(container.Args, "--json") {
		t.Errorf("%s, %v", pod.RestartPolicy, container.Args)
	}
	// Go runs at least two threads under any CPU limit, and a sweep has one worker for each.
	const memoryPerWorker = 256 << 20
	if limits := container.Resources.Limits; limits.Cpu().IsZero() || max(2, limits.Cpu().Value())*memoryPerWorker > limits.Memory().Value() {
		t.Errorf("a CPU limit of %v allows more workers than fit into %v", limits.Cpu(), limits.Memory())
	}
	if !slices.ContainsFunc(container.Env, func(v core.EnvVar) bool {
		heap, err := resource.ParseQuantity(strings.TrimSuffix(v.Value, "B"))
		return v.Name == "GOMEMLIMIT" && err == nil && heap.Cmp(*container.Resources.Limits.Memory()) < 0
	}) {
		t.Errorf("GOMEMLIMIT is not below the memory limit: %v", container.Env)
	}
	if !*pod.SecurityContext.RunAsNonRoot || *container.SecurityContext.AllowPrivilegeEscalation {
		t.Error("pods have privileges")
	}
}
