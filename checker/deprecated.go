package checker

// Agreement is the former name of AgreementResult.
//
// Deprecated: use AgreementResult.
type Agreement = AgreementResult

// Cause is the former name of LossCause.
//
// Deprecated: use LossCause.
type Cause = LossCause

// Difference is the former name of ReplicaDifference.
//
// Deprecated: use ReplicaDifference.
type Difference = ReplicaDifference

// Holding is the former name of ReplicaGroup.
//
// Deprecated: use ReplicaGroup.
type Holding = ReplicaGroup

// Losses is the former name of LostWritesResult.
//
// Deprecated: use LostWritesResult.
type Losses = LostWritesResult

// End is the former name of EndSession.
//
// Deprecated: use EndSession.
func (s *Stream) End(session int) { s.EndSession(session) }

// Look is the former name of CheckNow.
//
// Deprecated: use CheckNow.
func (s *Stream) Look() bool { return s.CheckNow() }

// Name is the former name of SetSessionName.
//
// Deprecated: use SetSessionName.
func (s *Stream) Name(session int, name string) { s.SetSessionName(session, name) }
