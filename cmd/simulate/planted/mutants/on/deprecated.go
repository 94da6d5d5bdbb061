package on

// Watching is the former name of RecordingCoverage.
//
// Deprecated: use RecordingCoverage.
const Watching = RecordingCoverage

// Watch is the former name of RecordCoverage.
//
// Deprecated: use RecordCoverage.
func Watch(mutants int) { RecordCoverage(mutants) }
