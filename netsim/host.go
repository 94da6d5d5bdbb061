package netsim

// Host carries out the actions of a node that runs outside a World. Package serve has one for real processes. The
// methods are those of Outbox.
type Host[M any] interface {
	Send(to NodeID, m M, after Position)
	Append(record []byte) Position
	ForgetRecords(upTo Position)
	DiskFull() bool
	WakeAt(t Time)
	Exit()
	Log(line string)
}

// NewOutbox returns an outbox that passes a node's actions to host. It injects no faults, and ignores probes.
func NewOutbox[M any](host Host[M]) *Outbox[M] { return &Outbox[M]{host: host} }
