package poll

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// recorder records the failure of a test instead of ending it.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatal(args ...any) { r.failure = fmt.Sprint(args...) }

func TestUntilReturnsSoonAfterTheCondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		due := time.Now().Add(time.Second)
		Until(t, "a second", func() bool { return !time.Now().Before(due) })
		if late := time.Since(due); late < 0 || late > maxPause {
			t.Errorf("Until returned %v after the condition became true", late)
		}
	})
}

func TestTimeoutReportsTheLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{TB: t}
		UntilNil(r, "a line", func() error { return io.EOF })
		if want := "waited 2m0s for a line: EOF"; r.failure != want {
			t.Errorf("got %q, want %q", r.failure, want)
		}
	})
}
