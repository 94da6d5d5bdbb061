package kubetest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

const (
	declaredCopies = 3
	keyCount       = 48
)

// repeat calls step in the background until it fails, which fails the test, or until stop is called or the test ends.
func (s *statefulSet) repeat(period time.Duration, step func() error) (progress *load.Client, stop func()) {
	group := load.NewGroup(context.Background(), func(err error) {
		s.logf("FAILED: %v", err)
		s.t.Fail()
	})
	s.t.Cleanup(group.Stop)
	return group.Repeat(period, func(int) error { return step() }), group.Stop
}

// workload is a strong client in another namespace, which knows only the Service. It reads and increments counters in
// turn, so a lost, repeated or stale write shows as a wrong number. Any failed call fails the test.
type workload struct {
	set      *statefulSet
	secret   string
	steps    atomic.Int64
	progress *load.Client // of the latest client
	stop     func()
}

func (s *statefulSet) startWorkload() *workload {
	w := &workload{set: s, secret: string(s.secret.Data["client-secret"])}
	w.start()
	return w
}

// start starts a new client, with TLS if the cluster has it, and waits for a round.
func (w *workload) start() {
	s := w.set
	store, err := client.New(client.Config{
		Nodes:       []string{s.set.Name + "." + namespace + ":8085"},
		Consistency: client.Strong,
		TLS:         s.clientTLS(),
		Secret:      w.secret,
	})
	must(s.t, err)
	progress, stop := s.repeat(40*time.Millisecond, func() error { return w.step(store) })
	w.progress = progress
	w.stop = stop
	s.t.Cleanup(func() {
		stop()
		store.Close()
		s.logf("%d reads and increments; the slowest pair took %v", progress.Completed(), progress.Slowest().Round(time.Millisecond))
	})
	w.waitRound()
}

func (w *workload) step(store *client.Store) error {
	ctx := client.WithSession(context.Background())
	key := fmt.Sprint("counter-", w.steps.Load()%keyCount)
	want := w.steps.Load() / keyCount
	var value int64
	if _, err := store.Get(ctx, key, &value); err != nil {
		return err
	}
	sum, err := store.Add(ctx, key, 1)
	if err != nil {
		return err
	}
	if value != want || sum != want+1 {
		return fmt.Errorf("%s went from %d to %d, want %d to %d", key, value, sum, want, want+1)
	}
	w.steps.Add(1)
	return nil
}

// waitRound waits until the client has checked every key once more. It ends a test that has failed.
func (w *workload) waitRound() {
	w.set.t.Helper()
	load.Await(w.set.t, keyCount+1, w.progress)
}

// nodeStatus is a part of the response of /sequitur/status.
type nodeStatus struct {
	Cluster    string
	Obstacle   string
	Keys       int
	Tombstones int
	Shard      string `json:"shard-id"`
	Shards     int    `json:"shard-count"`
	Members    []memberStatus
}

type memberStatus struct {
	Address string
	State   string
	Shard   string `json:"shard-id"`
}

// statusReader returns a function that requests a pod's status as through a port-forward, which bypasses DNS.
func (m *manifest) statusReader() func(*pod) (nodeStatus, error) {
	scheme := "http://"
	config := m.clientTLS()
	if config != nil {
		scheme = "https://"
		config.ServerName = "localhost"
	}
	web := http.Client{Transport: &http.Transport{TLSClientConfig: config}, Timeout: poll.Timeout}
	return func(p *pod) (status nodeStatus, err error) {
		request, err := http.NewRequest(http.MethodGet, scheme+p.address()+"/sequitur/status", nil)
		if err != nil {
			return status, err
		}
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(m.secret.Data["client-secret"])))
		response, err := web.Do(request)
		if err != nil {
			return status, err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return status, fmt.Errorf("status of %s: %s", p.name, response.Status)
		}
		err = json.NewDecoder(response.Body).Decode(&status)
		return status, err
	}
}

// watchCopies fails the test if the first pod ever reports a shard with too few replicas that serve it and have a pod.
func (s *statefulSet) watchCopies() {
	read := s.statusReader()
	first := s.pods[0]
	s.repeat(20*time.Millisecond, func() error {
		pods := s.running()
		status, err := read(first)
		if err != nil {
			return err
		}
		pods = append(pods, s.running()...) // the status is from some time in between
		copies := map[string]int{}
		for _, member := range status.Members {
			hasPod := slices.ContainsFunc(pods, func(p *pod) bool { return strings.HasPrefix(member.Address, p.name+".") })
			if hasPod && member.State == "serving" {
				copies[member.Shard]++
			}
		}
		for shard := range status.Shards {
			if copies[fmt.Sprint(shard+1)] < declaredCopies {
				return fmt.Errorf("shard %d has too few copies: %+v", shard+1, status)
			}
		}
		return nil
	})
}

// waitShards waits until the pods are ready and are the only members, each of that many shards has the declared number of
// replicas, and the pods hold that many copies of the workload's keys.
func (s *statefulSet) waitShards(shards int) {
	s.t.Helper()
	s.waitReady(s.running()...)
	read := s.statusReader()
	want := map[string]int{}
	for shard := range shards {
		want[fmt.Sprint(shard+1)] = declaredCopies
	}
	poll.UntilNil(s.t, "the declared copies", func() error {
		replicas := map[string]int{}
		keys := 0
		for _, p := range s.pods {
			status, err := read(p)
			if err != nil {
				return err
			}
			if len(status.Members) != len(s.pods) {
				return fmt.Errorf("%s has the members %v", p.name, status.Members)
			}
			replicas[status.Shard]++
			keys += status.Keys
		}
		delete(replicas, "") // spares
		if !maps.Equal(replicas, want) || keys != declaredCopies*keyCount {
			return fmt.Errorf("the shards have %v replicas, with %d keys in all", replicas, keys)
		}
		return nil
	})
}
