//go:build !linux && !darwin && !js && !wasip1

package program

import "github.com/tetratelabs/wazero/experimental"

// memoryImage is the initial memory of a module. It is copied for each process.
type memoryImage struct{ data []byte }

func newMemoryImage(data []byte) (*memoryImage, error) { return &memoryImage{data}, nil }

// copiedMemory is process memory on the Go heap.
type copiedMemory struct {
	image *memoryImage
	all   []byte
}

func (i *memoryImage) newProcessMemory() experimental.LinearMemory { return &copiedMemory{image: i} }

// Reallocate implements experimental.LinearMemory.
func (m *copiedMemory) Reallocate(size uint64) []byte {
	if size > memoryLimit {
		return nil
	}
	if size > uint64(cap(m.all)) {
		begin := m.all
		if begin == nil {
			begin = m.image.data
		}
		m.all = append(make([]byte, 0, max(size, min(memoryLimit, 2*uint64(cap(m.all))))), begin...)
	}
	m.all = m.all[:size]
	return m.all
}

// Free implements experimental.LinearMemory.
func (m *copiedMemory) Free() { m.all = nil }
