// Package bench puts the same load on Hopwire and on a real ActiveMQ in turn, and prints the
// results as Markdown tables. docs/contributing/measuring.md has the commands.
//
// A trial is one measurement on one kind of broker. A row of a table names a trial and the required
// and desired values of its figures. Rows come in groups. A group first runs its trials once as a
// warm-up, because a cold JVM uses up to three times the CPU, and then in rounds that alternate
// between the brokers. The table shows the medians. A lab owns the processes.
//
// A comparison runs the rows that need only one broker on the brokers of other makers too, the
// peers. The rows of the replicated store compare three processes of each kind.
//
// The floor is a program that only reads, writes and syncs. It shows how much of a broker's CPU is
// the machine's.
//
// A pattern is something that JMS applications commonly do. The real JMS client plays it, with its
// default settings, on one broker and over a bridge.
//
// The rows of stored backlogs start a new broker for each measurement.
//
// The capacity of a mesh is derived from the CPU time of its brokers, with and without their links.
//
// Compare the CPU time per message received, because rates also depend on the machine's other load.
// No figure fails a test.
package bench
