package core

// Listeners is the list of functions that are called when an event of type T occurs. They run on
// the loop, in the order of their registration, and must not block. The zero value is ready to use.
type Listeners[T any] struct{ list []func(T) }

// Add registers a listener for the lifetime of the broker.
func (l *Listeners[T]) Add(f func(T)) { l.list = append(l.list, f) }

// Notify calls all listeners.
func (l *Listeners[T]) Notify(e T) {
	for _, f := range l.list {
		f(e)
	}
}
