//go:build !js && !wasip1

package servers

// Named is the former name of Lookup.
//
// Deprecated: use Lookup.
func Named(name string) (Server, bool) {
	return Lookup(name)
}
