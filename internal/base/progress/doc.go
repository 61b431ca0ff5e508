// Package progress judges a machine by whether its work advances. A machine that answers heartbeats
// can still be unable to write, to read or to move large packets.
//
// A [Meter] watches one kind of work, and a [Record] holds the meters of one machine. Work is
// stalled if it waits and nothing advances, and failing if it ends with an error again and again.
// Idle work is sound, and so is slow work that still advances.
//
// After a fault the work is recovering for a time, which doubles with each relapse. Act against a
// machine while [Health.IsStuck], and give it new duties only when [Health.IsSound]. A machine
// whose fault comes and goes then does not flap.
//
// The package reads no clock, does no I/O and takes no lock. Its caller passes the monotonic time,
// which must not go back.
package progress
