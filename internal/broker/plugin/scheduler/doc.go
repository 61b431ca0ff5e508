// Package scheduler implements schedulerSupport: messages with AMQ_SCHEDULED_* properties, and the
// management destination.
//
// Package ingress passes such a message through authorization, flow control and duplicate
// detection, and then to Scheduler.Schedule, which stores it as a job in the send's write group.
// Jobs live in the store only. For each destination with jobs, memory holds their total
// (journal.JobList), the position of the earliest, and a timer.
//
// # Rounds
//
// All work on stored jobs is done in rounds, one at a time. A round reads some pages, changes the
// jobs in them, and ends when those changes are durable. So no read returns a job that an earlier
// round has fired or removed. A round either fires the due jobs of some destinations (fire.go) or
// serves management requests (manage.go), and the two kinds take turns.
//
// With roamingClients, a request is also executed by the other brokers (network.go). A hand-over
// moves the jobs to another broker (move.go).
//
// # Firing exactly once
//
// One write group deletes or advances a job and enqueues its message. As with a transaction, nobody
// gets the message before that group is durable. A destination without space is left out of the
// rounds until it has some, so it delays only its own jobs.
package scheduler
