// Package must ends a test at an error that the test does not expect.
package must

import "testing"

// OK fails the test at once if err is not nil. Call it from the test's own goroutine.
func OK(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Get is OK for a call that also returns a value. The test comes last, because Go allows no other
// argument beside such a call:
//
//	text := must.Get(os.ReadFile(name))(t)
func Get[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		OK(t, err)
		return value
	}
}

// Value returns value, or panics with err. It is for code that has no test at hand, and for calls
// that fail only through a mistake in that code.
func Value[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
