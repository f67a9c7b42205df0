// Package planted switches the defects that mutate has planted in a test program.
// Each function behaves like the code that it replaces, unless its defect is the active one.
//
// The switch is a file beside the program, because some tests start the program again with an empty environment.
package planted

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
)

// These suffixes are added to the path of the test program.
const (
	ActiveSuffix  = ".active"  // the id of the active defect, or None
	ReachedSuffix = ".reached" // with None, the ids of the defects that would have made a difference
)

// None is the id of no defect.
const None = 0

var (
	program, _ = os.Executable()
	active     = readActive()
	isReached  [1 << 17]atomic.Bool
)

func readActive() int {
	text, _ := os.ReadFile(program + ActiveSuffix)
	id, _ := strconv.Atoi(string(text))
	return id
}

// IsActive reports whether a defect is switched on. Call it only where the defect can make a difference.
//
//go:noinline
func IsActive(id int) bool {
	if active == None && !isReached[id].Load() {
		isReached[id].Store(true)
		record(id)
	}
	return id == active
}

func record(id int) {
	file, err := os.OpenFile(program+ReachedSuffix, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		panic(err)
	}
	defer file.Close()
	fmt.Fprintln(file, id)
}

// Condition is c, or !c with the defect.
func Condition(id int, c bool) bool {
	return c != IsActive(id)
}

// Less is a < b, or a <= b with the defect.
func Less[T cmp.Ordered](id int, a, b T) bool {
	return a < b || a == b && IsActive(id)
}

// Greater is a > b, or a >= b with the defect.
func Greater[T cmp.Ordered](id int, a, b T) bool {
	return Less(id, b, a)
}

// AtMost is a <= b, or a < b with the defect.
func AtMost[T cmp.Ordered](id int, a, b T) bool {
	return !Less(id, b, a)
}

// AtLeast is a >= b, or a > b with the defect.
func AtLeast[T cmp.Ordered](id int, a, b T) bool {
	return !Less(id, a, b)
}

// And is a && b(), or a || b() with the defect.
func And(id int, a bool, b func() bool) bool {
	if a {
		return id == active || b() || IsActive(id)
	}
	return IsActive(id) && b()
}

// Or is a || b(), or a && b() with the defect.
func Or(id int, a bool, b func() bool) bool {
	if a {
		return !IsActive(id) || b()
	}
	return id != active && b() && !IsActive(id)
}

type number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~float32 | ~float64
}

// Plus is a + b, or a - b with the defect.
func Plus[T number](id int, a, b T) T {
	if b != 0 && IsActive(id) {
		return a - b
	}
	return a + b
}

// Minus is a - b, or a + b with the defect.
func Minus[T number](id int, a, b T) T {
	return Plus(id, a, -b)
}
