package config

import "hopwire/internal/config/finding"

// The reader's findings; package finding documents them.
type (
	// Pos is a position in a file.
	Pos = finding.Pos
	// Notice is something to know about a configuration that can be used.
	Notice = finding.Notice
	// Impact says how much a notice matters.
	Impact = finding.Impact
	// Problem is a mistake that keeps a configuration from being used.
	Problem = finding.Problem
	// Problems are all the mistakes of one configuration, in file order.
	Problems = finding.Problems
)

// The kinds of notices.
const (
	NotSupported  = finding.NotSupported
	Warning       = finding.Warning
	Restricting   = finding.Restricting
	UnknownPlugin = finding.UnknownPlugin
)

// The impacts of notices, from the least to the most serious.
const (
	Harmless = finding.Harmless
	Risk     = finding.Risk
	Differs  = finding.Differs
	Unserved = finding.Unserved
)
