// Package poll waits for conditions that announce no change. It also works in a bubble of testing/synctest.
package poll

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// Timeout is how long a test waits for a condition. It is far more than any condition needs, so that only a defect
// exceeds it, even on a busy machine.
const Timeout = 2 * time.Minute

// The pause between two checks doubles from firstPause to maxPause.
const (
	firstPause = time.Millisecond
	maxPause   = 20 * time.Millisecond
)

// Wait calls check until it returns nil. If ctx ends first, Wait returns the cause together with check's last error.
func Wait(ctx context.Context, check func() error) error {
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

// UntilNil calls check until it returns nil. After [Timeout], it ends the test with check's last error.
func UntilNil(t testing.TB, what string, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(context.Background(), Timeout, fmt.Errorf("waited %v for %s", Timeout, what))
	defer cancel()
	if err := Wait(ctx, check); err != nil {
		t.Fatal(err)
	}
}

// Until is like [UntilNil], for a condition that has no details to report.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	UntilNil(t, what, Condition(holds))
}

// Condition returns a check that succeeds once holds returns true.
func Condition(holds func() bool) func() error {
	return func() error {
		if holds() {
			return nil
		}
		return errors.New("the condition is still false")
	}
}
