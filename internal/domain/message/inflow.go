package message

// Inflow is the state of a connection's input at one moment. It lets the broker tell a connection
// whose last commands are still to be executed from a connection that is dead.
type Inflow struct {
	// Bytes is the amount of input that has been read so far.
	Bytes uint64
	// Pending means that input has arrived and has not been executed yet.
	Pending bool
	// Ended means that the client has closed or reset the connection. The connection will end in the
	// broker too, as soon as the remaining input has been executed.
	Ended bool
	// Paused means that the broker is deliberately not reading, for example because a queue is full.
	Paused bool
}
