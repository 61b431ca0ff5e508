// Package history keeps a broker's last 24 hours: samples of its destinations, bridges and limits,
// and a timeline of incidents.
//
// A [Recorder] works on a goroutine of its own. Every two seconds it does one round:
//
//  1. The sampler gets the broker's figures from a [Source], slice by slice. It turns counters into
//     differences, and decides which destinations and bridges have a series if there are too many.
//  2. The table adds the round to each series, at three resolutions. A series stores a point only
//     when its values change.
//  3. The file gets the round and the new incidents appended, and is rewritten from time to time.
//
// Sending a message never involves this package, unless that causes an incident. The loop then
// takes the timeline's lock, which nobody holds during I/O. No failure here reaches the broker: the
// history goes on in memory.
//
// In a replicated group, the master also sends each round to its slaves ([Recorder.Feed]). A slave
// keeps them in a second file ([Copy]), which its Recorder continues if it becomes the master.
//
// [Lapses] counts the broker's own crashes, pauses, elections and broken links, and makes findings
// of those that repeat. It has a small file of its own, because a slave has no Recorder.
//
// # Time
//
// The table has its own clock, which never goes back: the wall clock plus a skew. When the wall
// clock goes back, the skew grows, so that the past keeps its distance from now. A jump forward
// leaves a gap, because it cannot be told from a machine that was suspended.
package history
