package httpnode

// Doors configures TLS and authentication.
//
// Deprecated: use [Security].
type Doors = Security

// ErrRecorded is the same error as ErrRecordingEnded.
//
// Deprecated: use [ErrRecordingEnded].
var ErrRecorded = ErrRecordingEnded

// Obstacle returns the reason why the node is not serving, or "" if it is.
//
// Deprecated: use [Node.NotServingReason].
func (n *Node) Obstacle() string { return n.NotServingReason() }
