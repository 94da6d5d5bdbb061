//go:build !js && !wasip1

package program

import (
	"github.com/tetratelabs/wazero/experimental"

	"github.com/sequitur-kv/sequitur/netsim/program/internal/rewrite"
)

// memoryLimit is the memory limit of a process, in bytes. Memory is allocated only when it is used.
const memoryLimit = 1<<30 + rewrite.MemoryPadding

// Allocate implements experimental.MemoryAllocator. It returns the memory of a new process, initialized from the image.
func (i *memoryImage) Allocate(_, _ uint64) experimental.LinearMemory { return i.newProcessMemory() }
