package recording

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// TestDiskThatHangs checks that a disk that hangs, from the start or later, never blocks the node for long.
func TestDiskThatHangs(t *testing.T) {
	for _, opens := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			answer := make(chan struct{})
			f := &File{path: t.TempDir() + "/file", maxBytes: 1 << 20, blocks: make(chan []byte, 1), free: make(chan []byte), done: make(chan struct{})}
			if opens { // the file opens, but writes hang
				f.blocks <- nil
				f.Writer = &Writer{emit: f.queueBlockOrWait, block: []byte("first")}
				f.Flush()
			} else if err := f.startWriting(Header{}, make([]core.Record, 1000), func() (*os.File, error) {
				<-answer
				return os.Create(f.path)
			}); err != nil {
				t.Fatal(err)
			}
			if !errors.Is(f.Err(), errDiskTooSlow) {
				t.Error(f.Err())
			}
			begin := time.Now()
			f.RecordInput(&core.Input{Kind: core.InputWake, Mono: time.Hour})
			f.RecordOutput(&core.Output{}, nil)
			if took := time.Since(begin); took != 0 {
				t.Errorf("a step waits for %v", took)
			}
			if err := f.Close(); !errors.Is(err, errDiskTooSlow) || time.Since(begin) != closeTimeout {
				t.Errorf("%v after %v", err, time.Since(begin))
			}
			close(answer)
			if !opens {
				<-f.done
			}
			if _, err := os.Stat(f.path); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("a file without a recording is left: %v", err)
			}
		})
	}
}
