package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
)

// This file makes findings of failures. As a rule, a failure is a warning while it repeats,
// and a notice for some time afterwards. A reason needs no entry here to be reported.

// maxPerReason limits the findings about failures that have one reason.
const maxPerReason = 10

// Failing is a finding about a failure.
type Failing struct {
	Severity Severity
	Reason   message.Reason
	Dest     message.Destination // zero unless it is about one destination
	Text     string              // what has failed, and how often
	Details  string              // for whom and why; it names users and hosts, and may be ""
	Fix      string
	// Subscription is the name of abandoned durable subscriptions, and Covers counts those that
	// have a notice of their own.
	Subscription string
	Covers       int
	Commands     []string // see ExplainRow.Commands
	// Peer names the broker whose bridge has failed, or whose requests cannot be answered.
	Peer string
	// DeniesConsumer means that a client may not consume from Dest.
	DeniesConsumer bool
}

// Sentence joins Text and Details.
func (f *Failing) Sentence() string {
	if f.Details == "" {
		return f.Text
	}
	return f.Text + ": " + f.Details
}

// severityOfSeries applies the rule.
func (j *judge) severityOfSeries(s *failure.Series) Severity {
	switch {
	case s.Reason.Releases() == "" && s.Fix == "" && s.Client.Address == "":
		return Fine // the broker has discarded what it was meant to, such as a duplicate
	case s.Reason == message.LoginUnavailable && j.isLastLogin(s):
		return Critical // Nobody can log in, until a check succeeds again.
	case s.Reason == message.IDReused, s.IsLoss:
		return Warning // even once, because the sender believes that its message has been delivered
	case s.GoesOn(j.now) && !j.mayBeRoutine(s):
		return Warning
	case s.HasRepeated() || !isTrivialOnce(s):
		return Notice
	}
	return Fine
}

// isLastLogin reports whether no login has been checked since a failure. The core hears only of the
// failed logins of the HTTP and JMX ports, so those never count.
func (j *judge) isLastLogin(s *failure.Series) bool {
	isOperator := s.Client.Protocol == "HTTP" || s.Client.Protocol == "JMX"
	return s.Last > j.Runtime.Failures.LoginCheckedAt && !isOperator
}

// isTrivialOnce reports whether a failure is not even a notice unless it repeats.
func isTrivialOnce(s *failure.Series) bool {
	switch s.Reason {
	case message.CommandRefused, message.Disconnected, message.HandshakeFailed, message.AddressDenied,
		message.Returned, message.TempGone, message.Uncommitted, message.NoConsumer,
		message.SelectorNoMatch, message.BridgeDown, message.ConnectionLimit, message.NoTarget:
		return true
	case message.Poisoned: // the dead letter queue has its own notice
		return s.Client.Address != ""
	}
	return false
}

// mayBeRoutine reports whether a healthy system can have a series all the time.
func (j *judge) mayBeRoutine(s *failure.Series) bool {
	switch s.Reason {
	case message.Expired, message.PendingLimit, message.OfflineTimeout, message.NoConsumer:
		return true // a time to live or a policy asks for these discards
	case message.SelectorNoMatch:
		// A filter may be meant to discard some messages, but hardly all those of a queue.
		return !s.Dest.IsQueue() || s.HasSucceededLately()
	case message.HandshakeFailed, message.AddressDenied:
		return s.IsScattered // port scanners
	case message.LinkStolen:
		// A device replaces its own dead connection now and then. Two with one id do so at once.
		return s.IsScattered || s.UsualPause() > time.Minute
	case message.Disconnected:
		// In a fleet, each device may lose its network once an hour.
		isDevice := s.Client.Protocol == string(conn.MQTT)
		perHour := s.PerSecond() * time.Hour.Seconds()
		return (isDevice || s.IsScattered) && perHour < float64(len(j.Conns.All()))
	}
	return false
}

// failings returns the worst findings of each reason, except those that isCovered selects.
func (j *judge) failings(isCovered func(*failure.Series) bool) (all []Failing) {
	for _, list := range j.Runtime.Failures.Recent(j.now) {
		list = slices.DeleteFunc(list,
			func(s *failure.Series) bool { return j.severityOfSeries(s) == Fine || isCovered(s) })
		slices.SortStableFunc(list, func(x, y *failure.Series) int {
			return cmp.Or(cmp.Compare(j.severityOfSeries(y), j.severityOfSeries(x)),
				cmp.Compare(y.Count, x.Count))
		})
		for _, s := range list[:min(len(list), maxPerReason)] {
			all = append(all, j.failingOf(s))
		}
		if more := len(list) - maxPerReason; more > 0 {
			all[len(all)-1].Text += " (the list leaves out " + plural.Of(more, "similar finding") + ")"
		}
	}
	return all
}

func (j *judge) failingOf(s *failure.Series) Failing {
	f := Failing{Severity: j.severityOfSeries(s), Reason: s.Reason,
		Text:    cmp.Or(s.Summary, s.Reason.Words()) + ", " + HowOften(s, j.now),
		Details: detailsOf(s),
		Fix:     cmp.Or(s.Fix, s.Reason.Releases(), message.CommandRefused.Releases())}
	f.Commands = s.Commands
	if s.Fix == "" {
		f.Commands = s.Reason.Commands()
	}
	if !s.SeveralDests {
		f.Dest = s.Dest
	}
	f.Peer = s.Peer
	f.DeniesConsumer = s.Reason == message.AccessDenied && slices.ContainsFunc(
		j.Access.Refusals(f.Dest),
		func(r access.Refusal) bool { return r.Permission == access.Read && !r.IsBridge })
	if peer, at := j.Ingress.LastUnknownRequester(); s.Reason == message.TempGone && at > 0 &&
		s.Last-at < time.Minute {
		f.Peer = j.Peers.Name(peer)
	}
	return f
}

// HowOften returns a text such as "3 times, last 5 seconds ago".
func HowOften(s *failure.Series, now time.Duration) string {
	ago := Roughly(now-s.Last) + " ago"
	switch {
	case s.Count == 1:
		return ago
	case s.GoesOn(now):
		return fmt.Sprintf("%d times in %s (%s), last %s", s.Count, Roughly(s.Last-s.First),
			rateText(s.PerSecond()), ago)
	case s.HasRepeated():
		return fmt.Sprintf("%d times, until it stopped %s", s.Count, ago)
	}
	return fmt.Sprintf("%d times, last %s", s.Count, ago)
}

// detailsOf names the client and the cause of a series' latest failure.
func detailsOf(s *failure.Series) string {
	cause := strings.TrimSuffix(s.Text, ".")
	if s.SeveralDests && !s.Dest.IsZero() {
		cause += " (on several destinations, last " + s.Dest.String() + ")"
	}
	c := &s.Client
	if c.Address == "" {
		return cause
	}
	who := strings.TrimSpace(c.Protocol + " " + clientOf(s))
	switch {
	case s.IsScattered:
		who = "different clients, last " + who
	case s.SeveralIDs:
		who += ", and other client ids there"
	}
	if cause == "" {
		return who
	}
	return who + ": " + cause
}

// clientOf names the client of a series' latest failure. It leaves out an id that a library has
// generated, which tells an operator nothing and pushes the cause out of sight.
func clientOf(s *failure.Series) string {
	who := "client"
	if id := s.Client.ID; id != "" && !strings.HasPrefix(id, "ID:") {
		who += " " + id
	}
	if s.Client.User != "" {
		who += " of user " + s.Client.User
	}
	return who + " at " + s.Host()
}

// repeatingAt returns the series that are warnings about one destination.
func (j *judge) repeatingAt(name message.Destination) []*failure.Series {
	if j.repeating == nil {
		j.repeating = map[message.Destination][]*failure.Series{}
		for _, s := range slices.Concat(j.Runtime.Failures.Recent(j.now)...) {
			// A reused id or a past deletion does not explain why the destination's other messages wait.
			isAboutOthers := s.Reason == message.IDReused || s.IsLoss
			if !s.SeveralDests && !isAboutOthers && j.severityOfSeries(s) == Warning {
				j.repeating[s.Dest] = append(j.repeating[s.Dest], new(*s)) // a query outlasts an Add
			}
		}
	}
	return j.repeating[name]
}

// failureHints describes the failures that repeat at a destination.
func (j *judge) failureHints(name message.Destination) (hints []advice.Advice) {
	list := j.repeatingAt(name)
	for _, s := range list[:min(len(list), maxPerReason)] {
		f := j.failingOf(s)
		hints = append(hints, advice.Advice{Text: f.Text + " (" + string(f.Reason) + ")",
			Fix: f.Fix + "; hopwire explain --local has the details"})
	}
	return hints
}

// lastReturn returns the latest series of returns at a destination, or nil.
func (j *judge) lastReturn(name message.Destination) *failure.Series {
	for _, s := range slices.Concat(j.Runtime.Failures.Recent(j.now)...) {
		if s.Reason == message.Returned && s.Dest == name {
			return s
		}
	}
	return nil
}
