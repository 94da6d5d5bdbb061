package kubetest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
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
	if !*pod.SecurityContext.RunAsNonRoot || *container.SecurityContext.AllowPrivilegeEscalation {
		t.Error("pods have privileges")
	}
}
