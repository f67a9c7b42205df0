package howto

import "slices"

// list is an immutable list that == compares by its elements. Released structs that hold a remedy are comparable, and a
// slice would end that.
type list[T comparable] struct {
	head any // a cell[T], or nil
}

type cell[T comparable] struct {
	item T
	rest list[T]
}

func listOf[T comparable](items []T) list[T] {
	var l list[T]
	for _, item := range slices.Backward(items) {
		l = list[T]{cell[T]{item, l}}
	}
	return l
}

func (l list[T]) slice() []T {
	var items []T
	for c, ok := l.head.(cell[T]); ok; c, ok = c.rest.head.(cell[T]) {
		items = append(items, c.item)
	}
	return items
}
