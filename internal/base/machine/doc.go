// Package machine measures how much of its processors, memory and disk a machine is using.
//
// A [Meter] reads the figures in the background, so that asking for them never waits, even for a
// disk that hangs. The use of processors and memory comes from /proc, and is known only on Linux.
package machine
