package suite

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// clockError is how far a wrong clock is off: more than the life of the lease, and enough for a node to report it.
// The node then uses the time of the majority (SPEC §17), so the checks of expiry make no allowance for it.
const clockError = 20 * time.Second

const wrongClockFault = "wrong clock"

// Go reads the clock without libc, and Linux has no namespace for the wall clock. The soak test therefore builds a
// kvnode that adds the duration in a file to the wall time of each input of its state machine.
const (
	clockSource  = "httpnode/engine.go"
	clockReading = "now.UnixMilli()"
	clockShifter = `package httpnode

import (
	"os"
	"sync/atomic"
	"time"
)

var soakClockError atomic.Int64

func init() {
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			text, _ := os.ReadFile(%q)
			if d, err := time.ParseDuration(string(text)); err == nil {
				soakClockError.Store(d.Milliseconds())
			}
		}
	}()
}
`
)

// shiftedKvnode is a kvnode whose wall clock can be changed while it runs.
type shiftedKvnode struct{ program, errorFile string }

// editClockSource returns the edited text of clockSource in the source tree at root.
func editClockSource(root string) (string, error) {
	text, err := os.ReadFile(filepath.Join(root, clockSource))
	if err != nil {
		return "", err
	}
	count := strings.Count(string(text), clockReading)
	if count != 1 {
		return "", fmt.Errorf("%s must contain %s once, got %d times", clockSource, clockReading, count)
	}
	return strings.Replace(string(text), clockReading, clockReading+"+soakClockError.Load()", 1), nil
}

// buildShiftedKvnode builds the program from this source tree into dir.
func buildShiftedKvnode(ctx context.Context, dir string) (shiftedKvnode, error) {
	k := shiftedKvnode{program: filepath.Join(dir, "shifted-kvnode"), errorFile: filepath.Join(dir, "clock-error")}
	root, err := moduleRoot(ctx)
	if err != nil {
		return k, err
	}
	edited, err := editClockSource(root)
	if err != nil {
		return k, err
	}
	replace := map[string]string{}
	for name, text := range map[string]string{clockSource: edited, "httpnode/soak_clock.go": fmt.Sprintf(clockShifter, k.errorFile)} {
		path := filepath.Join(dir, filepath.Base(name))
		replace[filepath.Join(root, name)] = path
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return k, err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return k, err
	}
	overlay := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(overlay, text, 0o600); err != nil {
		return k, err
	}
	return k, buildProgram(ctx, root, "./cmd/kvnode", k.program, "-overlay", overlay)
}

// wrongClock makes the clock of a running node jump, and later corrects it.
func (o *soakOperator) wrongClock(i int) (string, func() error) {
	offset := clockError
	if rand.IntN(2) == 0 {
		offset = -clockError
	}
	return fmt.Sprintf(", by %v", offset), func() error {
		c := o.cluster
		if err := c.restart(i, syscall.SIGTERM, 0, o.shifted.program); err != nil {
			return err
		}
		if err := c.waitUntilHealthy(); err != nil {
			return err
		}
		if err := o.setClockError(i, offset); err != nil {
			return err
		}
		load.Sleep(c.ctx, lastingFaultDuration())
		if err := o.setClockError(i, 0); err != nil {
			return err
		}
		return o.restart(i)
	}
}

// setClockError changes the clock of node i, and waits until the node has noticed.
func (o *soakOperator) setClockError(i int, offset time.Duration) error {
	if err := os.WriteFile(o.shifted.errorFile, []byte(offset.String()), 0o600); err != nil {
		return err
	}
	return o.cluster.waitFor(func() error {
		_, status, err := o.cluster.sendRequest(http.MethodGet, o.cluster.Addresses[i], "/sequitur/status", "")
		reported := bytes.Contains(status, []byte(`"wrong-clock"`))
		if err == nil && reported != (offset != 0) {
			return fmt.Errorf("the clock of node %d is off by %v, but its status is %s", i+1, offset, status)
		}
		return err
	})
}
