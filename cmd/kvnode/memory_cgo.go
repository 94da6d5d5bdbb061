//go:build cgo

package main

/*
#include <stdlib.h>

#ifdef __GLIBC__
#include <malloc.h>

// glibc gives each thread an arena, and keeps freed memory there. Pebble's allocations move between threads, so the
// arenas together can take a node beyond its memory limit. This must run before the Go runtime starts any thread.
__attribute__((constructor)) static void use_one_arena(void) {
	if (getenv("MALLOC_ARENA_MAX") == NULL) {
		mallopt(M_ARENA_MAX, 1);
	}
}
#endif
*/
import "C"

// pebbleUsesGoHeap is whether the garbage collector knows about Pebble's memtables and block cache.
const pebbleUsesGoHeap = false
