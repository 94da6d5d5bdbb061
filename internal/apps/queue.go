package apps

import (
	"context"
	"errors"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// Queue has jobs for workers. A job passes to another worker if its worker dies, and is finished exactly once.
type Queue struct {
	Store *client.Store
	Lease time.Duration // for how long a dead worker keeps its job
}

// Work does a job, and returns the writes that are its result. Its context ends when another worker may take the job.
type Work func(ctx context.Context, job string) ([]client.Part, error)

// Submit adds a job, unless it waits already.
func (q Queue) Submit(ctx context.Context, job string) error {
	return q.Store.Put(ctx, "job/"+job, "waiting", client.IfAbsent())
}

// Drain goes through the jobs once, and works on those that no other worker has.
func (q Queue) Drain(ctx context.Context, worker string, work Work) error {
	for key, err := range q.Store.Keys(ctx, "job/") {
		if err == nil {
			err = q.do(ctx, key, worker, work)
		}
		if err != nil && !errors.Is(err, client.NotMet) { // another worker has the job, or has finished it
			return err
		}
	}
	return nil
}

func (q Queue) do(ctx context.Context, key, worker string, work Work) error {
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
