package configcheck

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/config"
)

// Level says how much a finding matters. The values are those of `hopwire check --json`.
type Level string

// The levels.
const (
	Error     Level = "error"      // the broker does not start
	NotServed Level = "not served" // the broker starts without a feature that the file asks for
	Differs   Level = "differs"    // the broker behaves differently from ActiveMQ
	Risk      Level = "risk"       // the file works as written, and is probably not what you want
	Harmless  Level = "harmless"   // a setting without effect that nobody will miss
)

// Levels are all levels, the most serious first.
var Levels = []Level{Error, NotServed, Differs, Risk, Harmless}

// LevelOf returns the level of a notice that does not stop the start.
func LevelOf(n config.Notice) Level {
	switch n.Impact {
	case config.Unserved:
		return NotServed
	case config.Differs:
		return Differs
	case config.Risk:
		return Risk
	}
	return Harmless
}

// Rule names a check of this package, so that programs can select its findings.
type Rule string

// The rules about one broker.
const (
	NoListener     Rule = "no-listener"
	ListenerOption Rule = "listener-option"
	OpenListener   Rule = "open-listener"
	OpenWebSocket  Rule = "open-websocket"
	PortClash      Rule = "port-clash"
	SelfBridge     Rule = "self-bridge"
	UnknownUser    Rule = "unknown-user"
	DefaultTTL     Rule = "default-ttl"
	StoreEmptied   Rule = "store-emptied"
	StoreReadOnly  Rule = "store-not-writable"
	StoreRenamed   Rule = "store-renamed"
	StoreRelative  Rule = "store-relative"
	StoreGuessed   Rule = "base-guessed"
	KahaDBData     Rule = "kahadb-data"
	KahaDBStranded Rule = "kahadb-stranded"
	NeverConnects  Rule = "never-connects"
	NoRetries      Rule = "no-retries"
	JavaHeap       Rule = "java-heap"
	NeverAnnounced Rule = "never-announced"

	LoginFile           Rule = "login-file"
	LoginFileUnreadable Rule = "login-file-unreadable"
	TokenEndpoint       Rule = "token-endpoint"
	WebServer           Rule = "web-server"
	HTTPPeers           Rule = "http-peers"
	JolokiaPolicy       Rule = "jolokia-policy"
	JMXPort             Rule = "jmx-port"
	KeyStoreInvalid     Rule = "key-store-invalid"
	KeyStoreUnreadable  Rule = "key-store-unreadable"
	TrustedCertificate  Rule = "trusted-certificate"
	Expiry              Rule = "expiry"
)

// The rules about a network.
const (
	UnknownPeer     Rule = "unknown-peer"
	NotLinked       Rule = "not-linked"
	NameClash       Rule = "name-clash"
	LoginRefused    Rule = "login-refused"
	HandshakeFails  Rule = "handshake-fails"
	OneWay          Rule = "one-way"
	DuplexBothSides Rule = "duplex-both-sides"
	VirtualDestSubs Rule = "virtual-dest-subs"
	AdvisoriesOff   Rule = "advisories-off"
	ListsContradict Rule = "lists-contradict"
	LowTTL          Rule = "low-ttl"
	OneHopDevices   Rule = "one-hop-devices"
	ClientsStay     Rule = "clients-stay"
	ClientsUnknown  Rule = "clients-unknown"
	RepeatsMissed   Rule = "repeats-missed"
	UsersDiffer     Rule = "users-differ"
	NoReplay        Rule = "no-replay"
	Strands         Rule = "strands-messages"
	NewReach        Rule = "new-reach"
	RulesDiffer     Rule = "rules-differ"
	CopiedTwice     Rule = "copied-twice"
	MembersDiffer   Rule = "members-differ"
)

// Finding is one thing to know about a file.
type Finding struct {
	Level Level
	Rule  Rule // "" for findings of the reader
	Pos   config.Pos
	// Text says what was found, Consequence what follows from it, and Fix what to do. A harmless
	// finding may lack the last two.
	Text, Consequence, Fix string
	// Err is the cause, for a key store that cannot be used.
	Err error
	// StrictOnly marks a risk or a missing feature with which files have passed in some release.
	// Scripts depend on that exit code, so the finding fails only the strict checklist.
	StrictOnly bool
}

// Line returns the finding in one line, without its level, as the log has it.
func (f Finding) Line() string {
	line := f.Pos.String() + ": " + f.Text
	if f.Consequence != "" {
		line += ": " + f.Consequence
	}
	if f.Fix != "" {
		line += "; " + f.Fix
	}
	return line
}

// Verdict sums up the findings.
type Verdict string

// The verdicts. Differences, risks and StrictOnly findings do not lower a verdict.
const (
	Served       Verdict = "served"
	PartlyServed Verdict = "partly served"
	Refused      Verdict = "refused"
)

// VerdictOf returns the verdict on a list of findings.
func VerdictOf(findings []Finding) Verdict {
	verdict := Served
	for _, f := range findings {
		switch {
		case f.Level == Error:
			return Refused
		case f.Level == NotServed && !f.StrictOnly:
			verdict = PartlyServed
		}
	}
	return verdict
}

// sortFindings orders by level, then by the order of the files, then by line.
func sortFindings(findings []Finding, files []*File) {
	order := map[string]int{}
	for i, f := range files {
		order[f.Path] = i - len(files) // imported files, which have 0, come last
	}
	slices.SortStableFunc(findings, func(a, b Finding) int {
		return cmp.Or(slices.Index(Levels, a.Level)-slices.Index(Levels, b.Level),
			order[a.Pos.File]-order[b.Pos.File], strings.Compare(a.Pos.File, b.Pos.File),
			a.Pos.Line-b.Pos.Line)
	})
}
