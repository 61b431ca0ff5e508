// Package options holds the settings of a network connector: their defaults and validation, their
// attribute names in activemq.xml, and the properties text in which the initiator of a duplex
// bridge sends them to its peer. [Rules] applies the connector's include and exclude lists. The
// package has no state.
package options
