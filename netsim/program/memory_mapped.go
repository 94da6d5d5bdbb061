//go:build linux || darwin

package program

import (
	"fmt"
	"os"
	"runtime"
	"sync"
	"unsafe"

	"github.com/tetratelabs/wazero/experimental"
	"golang.org/x/sys/unix"
)

// residentSpareBytes limits the memory that stays resident when a new process reuses the memory of an exited one: the
// initial memory image plus this many bytes. The limit keeps a small process from inheriting the memory usage of a
// large one.
const residentSpareBytes = 4 << 20

// memoryImage is the initial memory of a module, in an unlinked file that all processes map copy-on-write.
type memoryImage struct {
	data []byte // padded to whole pages
	file *os.File
	// free holds the memory of exited processes, reset for reuse, because resetting a page is much faster than a page
	// fault. Memory that stays unused for a while is returned to the operating system.
	free sync.Pool
}

func newMemoryImage(data []byte) (*memoryImage, error) {
	file, err := os.CreateTemp("", "netsim-image-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, err
	}
	data = append(data, make([]byte, -len(data)&(os.Getpagesize()-1))...)
	_, err = file.Write(data)
	return &memoryImage{data: data, file: file}, err
}

// mappedMemory is process memory obtained with mmap, so that it can grow without being copied.
type mappedMemory struct {
	image        *memoryImage
	base         unsafe.Pointer
	used         uint64          // the largest size that the process requested
	unmapCleanup runtime.Cleanup // unmaps the memory once the pool drops it
}

func (i *memoryImage) newProcessMemory() experimental.LinearMemory {
	if m, found := i.free.Get().(*mappedMemory); found {
		return m
	}
	const access = unix.PROT_READ | unix.PROT_WRITE
	base, err := unix.MmapPtr(-1, 0, nil, memoryLimit, access, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err == nil && len(i.data) > 0 {
		_, err = unix.MmapPtr(int(i.file.Fd()), 0, base, uintptr(len(i.data)), access, unix.MAP_PRIVATE|unix.MAP_FIXED)
	}
	if err != nil {
		panic(fmt.Errorf("program: cannot reserve address space for a process: %w", err))
	}
	m := &mappedMemory{image: i, base: base}
	m.unmapCleanup = runtime.AddCleanup(m, unmap, base)
	return m
}

func unmap(base unsafe.Pointer) { _ = unix.MunmapPtr(base, memoryLimit) }

// Reallocate implements experimental.LinearMemory.
func (m *mappedMemory) Reallocate(size uint64) []byte {
	if size > memoryLimit {
		return nil
	}
	m.used = max(m.used, size)
	return unsafe.Slice((*byte)(m.base), memoryLimit)[:size:size]
}

// Free implements experimental.LinearMemory.
func (m *mappedMemory) Free() {
	if m.resetModifiedPages() != nil {
		m.unmapCleanup.Stop()
		unmap(m.base)
		return
	}
	m.image.free.Put(m)
}

// resetModifiedPages resets the pages that the process modified. It finds them in Linux's pagemap, which has 8 bytes
// per page. On other systems it returns an error.
func (m *mappedMemory) resetModifiedPages() error {
	pages, err := os.Open("/proc/self/pagemap")
	if err != nil {
		return err
	}
	defer func() { _ = pages.Close() }()
	memory, page := unsafe.Slice((*byte)(m.base), m.used), os.Getpagesize()
	if most := len(m.image.data) + residentSpareBytes; most < len(memory) {
		if err := unix.Madvise(memory[most:], unix.MADV_DONTNEED); err != nil {
			return err
		}
		memory = memory[:most]
	}
	states := make([]byte, len(memory)/page*8)
	if _, err := pages.ReadAt(states, int64(uintptr(m.base)/uintptr(page)*8)); err != nil {
		return err
	}
	for at := 0; at < len(memory); at += page {
		const ofFile, swapped, present = 1 << 5, 1 << 6, 1 << 7 // in the last byte
		switch state := states[at/page*8+7]; {
		case state&(present|swapped) == 0 || state&ofFile != 0: // unmodified
		case at < len(m.image.data):
			copy(memory[at:at+page], m.image.data[at:])
		default:
			clear(memory[at : at+page])
		}
	}
	m.used = 0
	return nil
}
