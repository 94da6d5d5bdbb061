package kubetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// isSpread accepts a successful "kvnode status" that warns of no host.
func isSpread(output string, err error) bool {
	return err == nil && !strings.Contains(output, `host "`)
}

// TestScaling goes from 3 to 9, 3 and 6 pods, with two commands for each change. The pods return with their old volumes.
func TestScaling(t *testing.T) {
	isolate(t, func(n *network) {
		s := n.create(helmInstall(t, withTLS), "a", "b", "c", "a", "b", "c", "c", "a", "b")
		w := s.startWorkload()
		s.watchCopies()

		s.scale(9)
		s.kvnode("shard reshard 3")
		s.waitShards(3)
		s.waitStatus(isSpread)
		checkEqual(t, "pods that an upgrade restarts", s.apply(helmUpgrade(t, s.manifest, withTLS), 0), 0)
		w.waitRound()

		s.kvnode("member remove --merge sequitur-3 sequitur-4 sequitur-5 sequitur-6 sequitur-7 sequitur-8")
		s.scale(3)
		s.waitShards(1)
		w.waitRound()

		s.scale(6)
		s.kvnode("shard reshard 2")
		s.waitShards(2)
		s.waitStatus(isSpread)
		w.waitRound()
	})
}

// TestScalingDownWithoutRemoval checks that the mistake is reported, and that the remedy loses nothing.
func TestScalingDownWithoutRemoval(t *testing.T) {
	isolate(t, func(n *network) {
		s := n.create(helmInstall(t, "initial: {shards: 2}"), "a", "b", "c")
		w := s.startWorkload()
		w.stop()
		if output, err := s.exec("member remove sequitur-5"); err == nil || !strings.Contains(output, "merge") {
			t.Fatalf("a removal that costs a copy: %v\n%s", err, output)
		}

		s.scale(3)
		s.waitStatus(func(output string, err error) bool { return err != nil && strings.Contains(output, "down") })
		s.scale(6)
		s.waitHealthy()

		w.start()
		s.watchCopies()
		s.kvnode("member remove --merge sequitur-3 sequitur-4 sequitur-5")
		s.scale(3)
		s.waitShards(1)
		s.waitHealthy()
		w.waitRound()
	})
}

// TestManifestOverRelease applies the manifest over pods of the last release. One pod first gets it with the old image,
// then with the new one, and is rolled back. Then all pods are upgraded.
func TestManifestOverRelease(t *testing.T) {
	isolate(t, func(n *network) {
		withOldImage := func(path string) *manifest {
			m := readManifest(t, path)
			m.set.Spec.Template.Spec.Containers[0].Image = releasedImage
			return m
		}
		released := withOldImage(os.Getenv("RELEASED_TREE") + "/deploy/kubernetes.yaml")
		s := n.create(released, "a", "a", "b", "b", "c", "c")
		w := s.startWorkload()

		s.apply(withOldImage(manifestFile), 5)
		s.waitHealthy()
		s.apply(readManifest(t, manifestFile), 5)
		checkEqual(t, "pods rolled back", s.apply(released, 0), 1)
		s.waitHealthy()
		checkEqual(t, "pods upgraded", s.apply(readManifest(t, manifestFile), 0), 6)
		s.waitShards(2)
		s.waitStatus(isSpread)
		w.waitRound()
	})
}

// TestRollout sets the cluster's id with an upgrade, and then replaces a volume. The cluster has a spare from the start.
func TestRollout(t *testing.T) {
	isolate(t, func(n *network) {
		s := n.create(helmInstall(t, withTLS+", pods: 4"), "a", "b", "c")
		w := s.startWorkload()
		status, err := s.statusReader()(s.pods[0])
		must(t, err)
		upgraded := helmUpgrade(t, s.manifest, withTLS+", clusterID: '"+status.Cluster+"'")
		checkEqual(t, "restarted pods", s.apply(upgraded, 0), 4)

		volume := s.pods[0].volume()
		s.deletePods(0)
		must(t, os.Rename(volume, volume+"-lost"))
		s.scale(4)
		s.waitShards(1)
		s.waitHealthy()
		w.waitRound()
	})
}

// TestHostFailure puts neighboring pods on one host, so that shards of neighbors would lose a quorum with it.
func TestHostFailure(t *testing.T) {
	isolate(t, func(n *network) {
		s := n.create(helmInstall(t, "initial: {shards: 2}"), "a", "a", "b", "b", "c", "c")
		w := s.startWorkload()
		s.failHost("c")
		w.waitRound()

		s.hosts = []string{"a"}
		s.scale(6)
		s.waitShards(2)
		s.waitStatus(func(output string, _ error) bool { return strings.Contains(output, `host "a"`) })
		w.waitRound()
	})
}

// TestAddedPodsFormNoCluster starts empty pods while all members are down.
func TestAddedPodsFormNoCluster(t *testing.T) {
	isolate(t, func(n *network) {
		s := n.create(helmInstall(t, ""), "a", "b", "c")
		w := s.startWorkload()
		w.stop()
		s.deletePods(0, 1, 2)
		s.manifest = helmUpgrade(t, s.manifest, "pods: 6")
		s.startPods(3, 4, 5)
		read := s.statusReader()
		for _, p := range s.pods {
			poll.Until(t, p.name+" waits for the initial members", func() bool {
				status, err := read(p)
				return err == nil && status.Cluster == "" && strings.Contains(status.Obstacle, "missing sequitur-0")
			})
		}
		s.scale(6)
		s.waitShards(1)
		s.waitHealthy()
		w.start()
	})
}

// TestSecuringRunningCluster enables TLS with the values in the manual.
func TestSecuringRunningCluster(t *testing.T) {
	isolate(t, func(n *network) {
		manual := readFile(t, "../../docs/store/kubernetes.md")
		block := regexp.MustCompile("```yaml\n(tls: [^`]*TLS_OPTIONAL[^`]*)```").FindSubmatch(manual)
		values, err := yaml.YAMLToJSON(block[1])
		must(t, err)
		s := n.create(helmInstall(t, ""), "a", "b", "c")
		migrating := helmUpgrade(t, s.manifest, string(values[1:len(values)-1]))
		w := &workload{set: s, secret: string(migrating.secret.Data["client-secret"])}
		w.start()
		s.apply(migrating, 0)
		w.stop()
		w.start()
		s.apply(helmUpgrade(t, s.manifest, withTLS), 0)
		w.waitRound()

		anonymous := manifest{secret: *s.secret.DeepCopy()}
		delete(anonymous.secret.Data, "client-secret")
		if _, err := anonymous.statusReader()(s.pods[0]); err == nil || !strings.Contains(err.Error(), "401") {
			t.Errorf("a request without a secret: %v", err)
		}
	})
}

// TestManifestWithTLS generates the Secret with the command in the manifest's comment.
func TestManifestWithTLS(t *testing.T) {
	isolate(t, func(n *network) {
		arguments := regexp.MustCompile(`kvnode (certs .*)`).FindSubmatch(readFile(t, manifestFile))[1]
		script := `"$KVNODE" ` + strings.ReplaceAll(string(arguments), "default", namespace) + " && mv certs/ca.key ."
		command := exec.Command("bash", "-c", script)
		command.Dir = "/run"
		must(t, command.Run())
		files, err := filepath.Glob("/run/certs/*")
		must(t, err)
		m := readManifest(t, manifestFile)
		m.secret.Name = "sequitur-doors"
		m.secret.Data = map[string][]byte{"directory": []byte("/doors")}
		for _, file := range files {
			m.secret.Data[filepath.Base(file)] = readFile(t, file)
		}
		checkCertificate(t, m)
		// One name is cached as missing, as when its pod has had to wait for a volume.
		n.dns.resolve("sequitur-5.sequitur-nodes." + namespace + ".svc.cluster.local.")
		s := n.create(m, "a", "b", "c")
		s.startWorkload()
		s.waitShards(2)
	})
}
