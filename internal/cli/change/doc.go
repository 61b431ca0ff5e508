// Package change has the commands that change queues, messages, subscriptions and connections, such
// as hopwire purge, move, retry and pause. Each prints one line for each broker that it has
// changed, and with --all-brokers a total.
package change
