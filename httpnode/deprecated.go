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

// Bounded is the former name of SpaceLimitedLog.
//
// Deprecated: use [SpaceLimitedLog].
type Bounded = SpaceLimitedLog

// Lazy is the former name of DelayedSyncLog.
//
// Deprecated: use [DelayedSyncLog].
type Lazy = DelayedSyncLog

// Replaceable is the former name of ReplaceableLog.
//
// Deprecated: use [ReplaceableLog].
type Replaceable = ReplaceableLog

// Recording is the former name of RecordingConfig.
//
// Deprecated: use [RecordingConfig].
type Recording = RecordingConfig

// Stop is the former name of ShutdownConfig.
//
// Deprecated: use [ShutdownConfig].
type Stop = ShutdownConfig

// OnLoopback is the former name of IsLoopbackAddress.
//
// Deprecated: use [IsLoopbackAddress].
func OnLoopback(address string) bool { return IsLoopbackAddress(address) }
