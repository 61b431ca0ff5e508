// Package policy describes per-destination behaviour as plain values: destination patterns, policy
// entries with their strategies, the map that selects an entry for a destination, and virtual
// destination rules. Package config fills these values from a file, and the broker reads them.
// Field names follow ActiveMQ's attributes, and the New functions return ActiveMQ's defaults.
//
// A field's comment gives the meaning of the attribute, which does not imply that Hopwire supports
// it. Support is recorded in internal/config/schema, from which docs/reference/configuration.md is
// generated.
package policy
