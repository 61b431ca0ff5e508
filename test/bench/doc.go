// Package bench puts the same load on Hopwire and on the real ActiveMQ in turn, and prints Markdown
// tables of what it measured. CONTRIBUTING.md has the commands.
//
// A trial is one measurement on one kind of broker and gives figures. A row of the table names a
// trial, and what some of its figures must and should be. Rows come in groups: a group plays its
// trials once unread, as a cold JVM costs up to three times the CPU, then in rounds, the brokers
// alternating. The table has the medians. A lab holds the processes of all that.
//
// Judge by CPU, what the brokers' processes use for each message received: rates also show what
// else the machine does. No figure fails a test.
package bench
