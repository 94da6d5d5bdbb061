package mixed

// Deadlines is the name of the modifier in which clients state deadlines, release their idempotency records, and send
// late copies of their writes.
const Deadlines = "deadlines"

// DeadlineTime implements workload.Cluster.
func (r *run) DeadlineTime(node int) (millis int64) {
	if m := r.Servers[node].Machine; m != nil && r.IsRunning(node) {
		millis, _ = m.DeadlineTime()
	}
	return millis
}
