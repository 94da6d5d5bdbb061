//go:build !js && !wasip1

package program

import (
	"github.com/tetratelabs/wazero/experimental"

	"github.com/sequitur-kv/sequitur/netsim/program/rewrite"
)

// reserved is the most memory that a process can have, in bytes. Nothing is taken of it
// before it is used.
const reserved = 1<<30 + rewrite.Slack

// Allocate implements experimental.MemoryAllocator: the memory of a process begins with
// the image of its module.
func (i *image) Allocate(_, _ uint64) experimental.LinearMemory { return i.memory() }
