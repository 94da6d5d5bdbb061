//go:build !unix

package disk

import "os"

// lockShared does nothing. On Windows a node opens its lock file exclusively, so having the file open is the lock.
func lockShared(*os.File) error { return nil }
