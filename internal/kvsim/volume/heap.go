package volume

import (
	"reflect"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
)

// heapWalk adds up the memory that is reachable from a value. Unlike the statistics of the runtime, the sum is
// deterministic and concerns one node. It omits unused capacity, and whatever only a closure refers to.
type heapWalk struct {
	begin, end uintptr // of the value itself, whose parts may point to each other
	excluded   []reflect.Type
	seen       map[allocation]int // the number of elements
	bytes      int
}

type allocation struct {
	address uintptr
	of      reflect.Type
}

// sizeBeyondStore returns the memory of a machine without that of its keys, which are in its store, and without the
// output of its last step, which belongs to the shell.
func sizeBeyondStore(m *core.Machine) int {
	return sizeOf(m, reflect.TypeFor[store.Store](), reflect.TypeFor[core.Output]())
}

// sizeOf returns the memory that is reachable from a pointer, without following pointers to the excluded types.
func sizeOf(pointer any, excluded ...reflect.Type) int {
	v := reflect.ValueOf(pointer)
	size := v.Type().Elem().Size()
	w := heapWalk{begin: v.Pointer(), end: v.Pointer() + size, excluded: excluded, seen: make(map[allocation]int), bytes: int(size)}
	w.follow(v.Elem())
	return w.bytes
}

// add counts length elements at the address of v, and returns how many of them were counted before.
func (w *heapWalk) add(v reflect.Value, length int, elementBytes uintptr) (counted int) {
	key := allocation{v.Pointer(), v.Type()}
	if key.address >= w.begin && key.address < w.end {
		return length
	}
	if counted = w.seen[key]; counted < length {
		w.seen[key], w.bytes = length, w.bytes+(length-counted)*int(elementBytes)
	}
	return counted
}

// follow counts the memory that v refers to.
func (w *heapWalk) follow(v reflect.Value) {
	switch t := v.Type(); v.Kind() {
	case reflect.String:
		w.bytes += v.Len()
	case reflect.Pointer:
		if !v.IsNil() && !slices.Contains(w.excluded, t.Elem()) && w.add(v, 1, t.Elem().Size()) == 0 {
			w.follow(v.Elem())
		}
	case reflect.Interface:
		if !v.IsNil() {
			w.follow(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			w.follow(v.Field(i))
		}
	case reflect.Array:
		w.followElements(v, 0)
	case reflect.Slice:
		if v.Len() > 0 {
			w.followElements(v, w.add(v, v.Len(), t.Elem().Size()))
		}
	case reflect.Map:
		if v.Len() > 0 && w.add(v, v.Len(), t.Key().Size()+t.Elem().Size()) == 0 {
			for entry := v.MapRange(); entry.Next(); {
				w.follow(entry.Key())
				w.follow(entry.Value())
			}
		}
	default:
	}
}

func (w *heapWalk) followElements(v reflect.Value, first int) {
	if v.Type().Elem().Kind() <= reflect.Complex128 { // numbers refer to nothing
		return
	}
	for i := first; i < v.Len(); i++ {
		w.follow(v.Index(i))
	}
}
