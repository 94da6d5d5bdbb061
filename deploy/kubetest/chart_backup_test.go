package kubetest

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/labels"
)

func TestCronJob(t *testing.T) {
	m := helmInstall(t, allObjects+", backup: {claim: backups, schedule: '@hourly'}, name: "+strings.Repeat("a", 52))
	checkEqual(t, "schedule", m.backup.Spec.Schedule, "@hourly")
	checkEqual(t, "length of the name", len(m.backup.Name), 52)
	job := labels.Set(m.backup.Spec.JobTemplate.Spec.Template.Labels)
	for name, service := range m.services {
		checkEqual(t, name+" selects the job", labels.SelectorFromSet(service.Spec.Selector).Matches(job), false)
	}
	checkEqual(t, "admitted pods", labels.Set(m.policy.Spec.Ingress[0].From[1].PodSelector.MatchLabels), job)
}

func TestBadBackupValues(t *testing.T) {
	for values, want := range map[string]string{
		"backup: {keep: 3}":                                 "set backup.claim",
		"backup: {claim: a, keep: 0}":                       "/backup/keep",
		"backup: {claim: a, schedule: daily}":               "/backup/schedule",
		"restore: {claim: a}":                               "set both",
		"restore: {file: a}":                                "set both",
		"restore: {file: '-', recoverClaims: [a]}":          "exclude each other",
		"restore: {recoverClaims: [data-sequitur-0]}":       "choose another name",
		"restore: {file: '-'}, clusterID: abcdefabcdefabcd": "gets a new id",
	} {
		checkRejected(t, nil, values, want)
	}
}

// TestRestoreSteps checks that the pods start only after the Job has succeeded, and know nothing of the backup.
func TestRestoreSteps(t *testing.T) {
	const pending, done = "restore: {claim: a, file: b}", "restore: {claim: a, file: b, done: true}"
	m := helmInstall(t, pending+", backup: {claim: a}")
	checkEqual(t, "StatefulSet and CronJob", m.set.Name+m.backup.Name, "")
	checkEqual(t, "policy of the claim", m.claim.Annotations["helm.sh/resource-policy"], "keep")
	helmUpgrade(t, m, pending)
	checkRejected(t, m.api(), done, "has not succeeded")
	checkRejected(t, new(manifest).api(), done, "has not succeeded")

	m.restore.Status.Succeeded = 1
	started := helmUpgrade(t, m, done)
	checkEqual(t, "StatefulSet", started.set, helmInstall(t, "").set)
	checkEqual(t, "claim", m.claim.Spec, started.set.Spec.VolumeClaimTemplates[0].Spec)
	checkEqual(t, "Job", helmUpgrade(t, started, done).restore.Name, "")
	checkRejected(t, started.api(), pending, "has already started")

	m.claim.Name = "data-sequitur-2"
	checkRejected(t, m.api(), pending, "old volume data-sequitur-2")
}
