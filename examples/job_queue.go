package examples

import (
	"context"
	"errors"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// Queue is a job queue. If a worker dies, its job passes to another worker. Each job is finished exactly once.
type Queue struct {
	Store *client.Store
	Lease time.Duration // time to live of a job's lease: how long a dead worker keeps its job
}

// Work performs a job and returns the writes that store its result. Its context is canceled when the worker's lease on
// the job ends, after which another worker may take the job.
type Work func(ctx context.Context, job string) ([]client.Part, error)

// Submit adds a job, unless it is already queued.
func (q Queue) Submit(ctx context.Context, job string) error {
	return q.Store.Put(ctx, "job/"+job, "waiting", client.IfAbsent())
}

// Drain makes one pass over the queued jobs, and performs each job that no other worker has leased.
func (q Queue) Drain(ctx context.Context, worker string, work Work) error {
	for key, err := range q.Store.Keys(ctx, "job/") {
		if err == nil {
			err = q.runJob(ctx, key, worker, work)
		}
		if err != nil && !errors.Is(err, client.NotMet) { // NotMet: another worker holds or has finished the job
			return err
		}
	}
	return nil
}

// runJob acquires the lease of the job at key and calls work. It then writes the result, deletes the job and releases
// the lease, all in one transaction.
func (q Queue) runJob(ctx context.Context, key, worker string, work Work) error {
	lease, err := q.Store.TryAcquire(ctx, "taken/"+key, worker, q.Lease, client.Check(key, client.IfExists()))
	if err != nil {
		return err
	}
	result, err := work(lease.Context(), key[len("job/"):])
	if err != nil {
		return errors.Join(err, lease.Release(ctx))
	}
	return lease.Release(ctx, append(result, client.Delete(key))...)
}
