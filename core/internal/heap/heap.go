// Package heap is a binary heap whose elements store their own index, so that any of them can be removed without a
// search.
package heap

import "fmt"

// Heap is a min-heap. Create one with New.
type Heap[T any] struct {
	items []T
	less  func(a, b T) bool
	index func(T) *int
}

// New returns an empty heap. index returns a pointer to the field in which an element stores its index. By
// convention, that field is -1 for an element that is in no heap.
func New[T any](less func(a, b T) bool, index func(T) *int) Heap[T] {
	return Heap[T]{less: less, index: index}
}

// Items returns the elements, with the least one first. The order of the others depends only on the earlier calls.
// The caller must not modify the slice.
func (h *Heap[T]) Items() []T { return h.items }

// Push adds an element.
func (h *Heap[T]) Push(item T) {
	h.items = append(h.items, item)
	*h.index(item) = len(h.items) - 1
	h.siftUp(len(h.items) - 1)
}

// Remove removes and returns the element at the given index, and sets its index to -1.
func (h *Heap[T]) Remove(i int) T {
	last := len(h.items) - 1
	h.swap(i, last)
	item := h.items[last]
	clear(h.items[last:])
	h.items = h.items[:last]
	if i < last {
		h.Fix(i)
	}
	*h.index(item) = -1
	return item
}

// Fix restores the heap order after the element at the given index has changed.
func (h *Heap[T]) Fix(i int) {
	h.siftDown(i)
	h.siftUp(i)
}

// Check returns an error if an element is out of order or stores the wrong index. It is meant for tests.
func (h *Heap[T]) Check() error {
	for i, item := range h.items {
		switch place := *h.index(item); {
		case place != i:
			return fmt.Errorf("heap element at index %d records its own index as %d", i, place)
		case i > 0 && h.less(item, h.items[(i-1)/2]):
			return fmt.Errorf("heap element %d sorts before its parent", i)
		}
	}
	return nil
}

func (h *Heap[T]) swap(i, j int) {
	h.items[i], h.items[j] = h.items[j], h.items[i]
	*h.index(h.items[i]), *h.index(h.items[j]) = i, j
}

// siftUp moves the element at index i toward the root until the heap order holds.
func (h *Heap[T]) siftUp(i int) {
	for i > 0 && h.less(h.items[i], h.items[(i-1)/2]) {
		h.swap(i, (i-1)/2)
		i = (i - 1) / 2
	}
}

// siftDown moves the element at index i toward the leaves until the heap order holds.
func (h *Heap[T]) siftDown(i int) {
	for {
		least := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(h.items); child++ {
			if h.less(h.items[child], h.items[least]) {
				least = child
			}
		}
		if least == i {
			return
		}
		h.swap(i, least)
		i = least
	}
}
