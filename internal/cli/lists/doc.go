// Package lists has the commands that list what brokers have: hopwire list and hopwire
// dead-letters. Each prints one table for each selected broker, or with --all-brokers one for the
// whole network.
package lists
