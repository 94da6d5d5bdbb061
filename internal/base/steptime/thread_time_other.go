//go:build !linux

package steptime

import "time"

func threadTime() (_ time.Duration, ok bool) { return 0, false }
