// Package drains keeps the messages that hopwire drain brings in from crossing a bridge too early.
// Its Table owns the stored list of unfinished drains, which it learns from their producers. A
// bridge's subscription asks Holds for each queue message.
//
// Until hopwire drain has emptied an ActiveMQ queue, a message may be on both brokers. If it went
// back to ActiveMQ by any path, ActiveMQ would drop it as a duplicate of the one that the drain is
// about to acknowledge. No bridge takes such messages until the drain has finished, even across
// interruptions and restarts. There is no timeout, because no time shows that ActiveMQ has let go.
package drains
