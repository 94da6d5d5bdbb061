//go:build !js && !wasip1

package compile

// Explain is the former name of BuildFailureHint.
//
// Deprecated: use BuildFailureHint.
func Explain(output string) string {
	return BuildFailureHint(output)
}
