//go:build !js && !wasip1

package program

// descriptor is an open file, socket or output stream of a process.
type descriptor interface {
	// read and write never block; they return eAgain instead.
	read(buf []byte) (int, errno)
	write(buf []byte) (int, errno)
	// readable and writable report whether read and write would return something other than eAgain.
	readable() bool
	writable() bool
	close()
}

// noopDescriptor is a file descriptor that never becomes readable and discards writes. Other descriptor types embed it
// for its default methods.
type noopDescriptor struct{}

func (noopDescriptor) read([]byte) (int, errno)      { return 0, eAgain }
func (noopDescriptor) write(buf []byte) (int, errno) { return len(buf), ok }
func (noopDescriptor) readable() bool                { return false }
func (noopDescriptor) writable() bool                { return true }
func (noopDescriptor) close()                        {}

// devNull is /dev/null: reads return EOF and writes are discarded.
type devNull struct{ noopDescriptor }

func (devNull) read([]byte) (int, errno) { return 0, ok }
func (devNull) readable() bool           { return true }

// devRandom is /dev/urandom.
type devRandom struct {
	devNull
	process *process
}

func (e devRandom) read(buf []byte) (int, errno) {
	e.process.inputs().vary(VariesAtRandom)
	_, _ = e.process.random.Read(buf) // never fails
	return len(buf), ok
}

// pendingSignals is the descriptor that package os/signal waits on. It yields a byte for each call of Node.Terminate.
type pendingSignals struct {
	noopDescriptor
	count int
}

func (s *pendingSignals) readable() bool { return s.count > 0 }

func (s *pendingSignals) read(buf []byte) (int, errno) {
	if s.count == 0 {
		return 0, eAgain
	}
	n := min(s.count, len(buf))
	s.count -= n
	return n, ok
}

// pendingSync is a descriptor that stands for an fsync in progress, so that a goroutine can wait for it by polling. It
// becomes readable, yielding one byte, when the data is durable.
type pendingSync struct {
	noopDescriptor
	durable func() bool
}

func (s *pendingSync) readable() bool { return s.durable() }

func (s *pendingSync) read(buf []byte) (int, errno) {
	if !s.durable() {
		return 0, eAgain
	}
	return min(1, len(buf)), ok
}
