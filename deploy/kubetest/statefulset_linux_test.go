package kubetest

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"
	apps "k8s.io/api/apps/v1"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// statefulSet runs the pods of a manifest. Other goroutines than the test's may only call running.
type statefulSet struct {
	*network
	*manifest
	hosts   []string // pod i runs on hosts[i%len(hosts)]
	begin   time.Time
	service net.Listener

	mu   sync.Mutex
	pods map[int]*pod // by ordinal
}

// create starts the pods of m on the given hosts, and waits until the cluster is healthy.
func (n *network) create(m *manifest, hosts ...string) *statefulSet {
	s := &statefulSet{network: n, manifest: m, hosts: hosts, begin: time.Now(), pods: map[int]*pod{}}
	listener, err := net.Listen("tcp", fmt.Sprint(gateway, ":", m.services[m.set.Name].Spec.Ports[0].Port))
	must(n.t, err)
	s.service = listener
	go s.serve(listener)
	n.dns.set(m.set.Name, gateway)
	n.t.Cleanup(func() {
		for _, p := range s.running() {
			p.kill()
		}
		if n.t.Failed() {
			printLogs(n.t)
		}
	})
	s.scale(int(*m.set.Spec.Replicas))
	s.waitHealthy()
	return s
}

func printLogs(t *testing.T) {
	files, err := filepath.Glob(podsDir + "/*.log")
	must(t, err)
	for _, file := range files {
		lines := strings.Split(string(readFile(t, file)), "\n")
		t.Logf("log of %s:\n%s", filepath.Base(file), strings.Join(lines[max(0, len(lines)-40):], "\n"))
	}
}

func (s *statefulSet) logf(format string, values ...any) {
	s.t.Helper()
	s.t.Logf("%.0f s: %s", time.Since(s.begin).Seconds(), fmt.Sprintf(format, values...))
}

func (s *statefulSet) running() []*pod {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.pods))
}

func (s *statefulSet) dnsName(pod string) string { return pod + "." + s.set.Spec.ServiceName }

// scale is "kubectl scale". It also recreates deleted pods. It waits for surplus pods to end, but not for new ones to be ready.
func (s *statefulSet) scale(count int) {
	s.logf("%d pods", count)
	s.set.Spec.Replicas = new(int32(count))
	s.deletePods(slices.DeleteFunc(slices.Collect(maps.Keys(s.pods)), func(i int) bool { return i < count })...)
	var missing []int
	for i := range count {
		if s.pods[i] == nil {
			missing = append(missing, i)
		}
	}
	s.startPods(missing...)
}

// startPods starts pods with new addresses, and with their volumes if they had any.
func (s *statefulSet) startPods(ordinals ...int) {
	name := func(i int) string { return fmt.Sprint(s.set.Name, "-", i) }
	links := map[int]link{}
	for _, i := range ordinals {
		links[i] = s.connect()
		s.dns.set(s.dnsName(name(i)), links[i].ip)
	}
	for i, l := range links {
		p := newPod(s.t, s.manifest, s.set.Spec.Template, name(i), s.hosts[i%len(s.hosts)], l)
		p.run()
		s.mu.Lock()
		s.pods[i] = p
		s.mu.Unlock()
	}
}

// deletePods terminates pods together, and keeps their volumes.
func (s *statefulSet) deletePods(ordinals ...int) {
	for _, i := range ordinals {
		s.pods[i].cancel()
	}
	for _, i := range ordinals {
		<-s.pods[i].exited
		if state := s.pods[i].cmd.ProcessState; !state.Success() {
			s.t.Errorf("%s ended with %v", s.pods[i].name, state)
		}
		s.disconnect(s.pods[i].link)
		s.dns.set(s.dnsName(s.pods[i].name), "")
		s.forget(i)
	}
}

// failHost ends the pods of a host without notice. Their names keep resolving.
func (s *statefulSet) failHost(host string) {
	s.logf("host %s fails", host)
	for i, p := range s.pods {
		if p.host == host {
			s.disconnect(p.link)
			p.kill()
			s.forget(i)
		}
	}
}

func (s *statefulSet) forget(ordinal int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.pods, ordinal)
}

// apply replaces the objects, and then each outdated pod from the last down to the ordinal partition. Like Kubernetes, it
// waits only for readiness. It returns the number of pods that it has replaced.
func (s *statefulSet) apply(m *manifest, partition int) (replaced int) {
	checkEqual(s.t, "immutable fields", m.set.Spec, s.set.Spec, cmpopts.IgnoreFields(apps.StatefulSetSpec{}, "Replicas", "Template"))
	checkEqual(s.t, "Services", m.services, s.services)
	s.manifest = m
	count := int(*m.set.Spec.Replicas)
	s.scale(count)
	for i := count - 1; i >= partition; i-- {
		if !reflect.DeepEqual(s.pods[i].template, m.set.Spec.Template) {
			s.logf("replace pod %d", i)
			s.deletePods(i)
			s.startPods(i)
			replaced++
		}
		s.waitReady(s.pods[i])
	}
	return replaced
}

func (s *statefulSet) waitReady(pods ...*pod) {
	s.t.Helper()
	for _, p := range pods {
		poll.Until(s.t, p.name+" is ready", p.ready.Load)
	}
}

// waitHealthy waits until all pods are ready and "kvnode status" succeeds.
func (s *statefulSet) waitHealthy() {
	s.t.Helper()
	s.waitReady(s.running()...)
	s.waitStatus(func(_ string, err error) bool { return err == nil })
}

// waitStatus runs "kvnode status" once a second until its result is accepted.
func (s *statefulSet) waitStatus(accept func(output string, err error) bool) {
	s.t.Helper()
	ticks := time.Tick(time.Second)
	poll.UntilNil(s.t, "the expected status", func() error {
		output, err := s.exec("status")
		if !accept(output, err) {
			<-ticks
			return fmt.Errorf("kvnode status printed:\n%s", output)
		}
		s.logf("kvnode status\n%s", output)
		return nil
	})
}

// exec is "kubectl exec" of kvnode in the first pod.
func (s *statefulSet) exec(arguments string) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*poll.Timeout)
	defer cancel()
	output, err := s.pods[0].command(ctx, strings.Fields(arguments)...).CombinedOutput()
	return string(output), err
}

// kvnode is like exec for a command that must succeed.
func (s *statefulSet) kvnode(arguments string) string {
	s.t.Helper()
	output, err := s.exec(arguments)
	s.logf("kvnode %s\n%s", arguments, output)
	must(s.t, err)
	return output
}

// serve is the clients' Service. It passes each connection to any ready pod.
func (s *statefulSet) serve(listener net.Listener) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			defer client.Close()
			for _, p := range s.running() {
				if p.ready.Load() {
					forward(client, p.address())
					return
				}
			}
		}()
	}
}

func forward(client net.Conn, address string) {
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client) // the client reports errors
	}()
	_, _ = io.Copy(client, server)
}
