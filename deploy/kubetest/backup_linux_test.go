package kubetest

import (
	"bytes"
	"os"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// runJob runs the pod of a job, which must succeed. The pod gets input if it accepts "kubectl attach".
func (n *network) runJob(m *manifest, job batch.JobSpec, input []byte) {
	n.t.Helper()
	container := job.Template.Spec.Containers[0]
	command := newPod(n.t, m, job.Template, "job", "a", n.connect()).command(n.t.Context(), container.Args...)
	if container.Stdin && container.StdinOnce {
		command.Stdin = bytes.NewReader(input)
	}
	output, err := command.CombinedOutput()
	n.t.Logf("kvnode %s\n%s", container.Args, output)
	must(n.t, err)
}

// restoreAs kills the pods, and installs a cluster with another name and the given entries under restore.
func (s *statefulSet) restoreAs(name, restore string, input []byte) *statefulSet {
	for _, host := range s.hosts {
		s.failHost(host)
	}
	s.service.Close()
	values := withTLS + ", name: " + name + ", restore: {" + restore
	m := helmInstall(s.t, values+"}")
	s.runJob(m, m.restore.Spec, input)
	m.restore.Status.Succeeded = 1
	return s.create(helmUpgrade(s.t, m, values+", done: true}"), s.hosts...)
}

func (s *statefulSet) checkKeys(want string) {
	s.t.Helper()
	checkEqual(s.t, "keys", s.kvnode("export 127.0.0.1:8085"), want)
}

// TestBackupAndRestore restores the CronJob's backup from standard input, and from its claim. A deleted key must not
// return when the first pod loses its volume, and another pod is added.
func TestBackupAndRestore(t *testing.T) {
	isolate(t, func(n *network) {
		s := n.create(helmInstall(t, withTLS+", backup: {claim: backups, keep: 2}"), "a", "b", "c")
		for _, key := range []string{"a", "b", "c"} {
			s.kvnode("put " + key + " 1")
			n.runJob(s.manifest, s.backup.Spec.JobTemplate.Spec, nil)
		}
		s.waitStatus(func(output string, _ error) bool { return strings.Contains(output, "last backup: ") })
		keys := s.kvnode("export 127.0.0.1:8085")
		files, err := os.ReadDir(claimDir("backups"))
		must(t, err)
		checkEqual(t, "backups", len(files), 2)

		s = s.restoreAs("piped", "file: '-'", readFile(t, claimDir("backups")+"/"+files[1].Name()))
		s.checkKeys(keys)
		s = s.restoreAs("restored", "claim: backups, file: "+files[1].Name(), nil)
		s.checkKeys(keys)

		s.kvnode("delete b")
		keys = s.kvnode("export 127.0.0.1:8085")
		s.waitNoTombstones()
		volume := s.pods[0].volume()
		s.deletePods(0)
		must(t, os.Rename(volume, volume+"-lost"))
		s.scale(4)
		s.waitHealthy()
		s.checkKeys(keys)
	})
}

// waitNoTombstones waits until nothing would keep an import from bringing back a deleted key.
func (s *statefulSet) waitNoTombstones() {
	read := s.statusReader()
	for _, p := range s.pods {
		poll.Until(s.t, p.name+" has no tombstones", func() bool {
			status, err := read(p)
			return err == nil && status.Tombstones == 0
		})
	}
}

// TestRecovery builds a new cluster from the read-only volumes of killed pods.
func TestRecovery(t *testing.T) {
	isolate(t, func(n *network) {
		s := n.create(helmInstall(t, ""), "a", "b", "c")
		s.kvnode("put a 1 --consistency strong")
		keys := s.kvnode("export 127.0.0.1:8085")
		s.restoreAs("recovered", "recoverClaims: [data-sequitur-0, data-sequitur-2]", nil).checkKeys(keys)
	})
}
