//go:build !linux && !darwin && !js && !wasip1

package program

import "github.com/tetratelabs/wazero/experimental"

// image is the initial memory of a module. It is copied for each process.
type image struct{ data []byte }

func newImage(data []byte) (*image, error) { return &image{data}, nil }

// copied is process memory on the Go heap.
type copied struct {
	image *image
	all   []byte
}

func (i *image) memory() experimental.LinearMemory { return &copied{image: i} }

// Reallocate implements experimental.LinearMemory.
func (m *copied) Reallocate(size uint64) []byte {
	if size > reserved {
		return nil
	}
	if size > uint64(cap(m.all)) {
		begin := m.all
		if begin == nil {
			begin = m.image.data
		}
		m.all = append(make([]byte, 0, max(size, min(reserved, 2*uint64(cap(m.all))))), begin...)
	}
	m.all = m.all[:size]
	return m.all
}

// Free implements experimental.LinearMemory.
func (m *copied) Free() { m.all = nil }
