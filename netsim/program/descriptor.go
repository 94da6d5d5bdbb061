//go:build !js && !wasip1

package program

// descriptor is what a process has open: a file, a socket, a stream of text.
type descriptor interface {
	// read and write do what can be done now, or return eAgain.
	read(buf []byte) (int, errno)
	write(buf []byte) (int, errno)
	// readable and writable tell whether read and write have something to say.
	readable() bool
	writable() bool
	close()
}

// idleDescriptor is a descriptor that nothing ever comes from.
type idleDescriptor struct{}

func (idleDescriptor) read([]byte) (int, errno)      { return 0, eAgain }
func (idleDescriptor) write(buf []byte) (int, errno) { return len(buf), ok }
func (idleDescriptor) readable() bool                { return false }
func (idleDescriptor) writable() bool                { return true }
func (idleDescriptor) close()                        {}

// devNull is /dev/null: it ends where it begins, and takes everything.
type devNull struct{ idleDescriptor }

func (devNull) read([]byte) (int, errno) { return 0, ok }
func (devNull) readable() bool           { return true }

// devRandom is /dev/urandom.
type devRandom struct {
	devNull
	process *process
}

func (e devRandom) read(buf []byte) (int, errno) {
	_, _ = e.process.random.Read(buf) // it never fails
	return len(buf), ok
}

// pendingSync is a sync under way: it has a byte to read when the disk has all of it.
type pendingSync struct {
	idleDescriptor
	durable func() bool
}

func (s *pendingSync) readable() bool { return s.durable() }

func (s *pendingSync) read(buf []byte) (int, errno) {
	if !s.durable() {
		return 0, eAgain
	}
	return min(1, len(buf)), ok
}
