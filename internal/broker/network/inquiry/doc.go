// Package inquiry carries the questions that a core asks another about the messages that it has
// (network.Inquiry). They concern forwards that are in doubt, the resends of clients that have
// failed over, and the ids of duplicateWindow. An Exchange owns this broker's open questions, and
// answers those of other brokers. It also keeps the ids that a neighbour leaves when it stops:
// those of its clients' last sends, and those of duplicateWindow. Finally, it asks what a
// neighbour's virtual destinations would do with the messages of hopwire move.
//
// A broker that passes a question on only waits for the answer, which names its own way back. An
// answer can delete a message, so only trusted links take part in inquiries.
package inquiry
