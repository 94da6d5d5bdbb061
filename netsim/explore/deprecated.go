package explore

// Trail is the former name of PathTrace.
//
// Deprecated: use PathTrace.
type Trail = PathTrace
