package operate

import (
	"slices"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// FailureView says how the findings about a broker's failures are worded.
type FailureView struct {
	Broker  string
	Reloads bool // the broker applies changed permissions without a restart
	Details bool // the reader may see users and hosts
	// OneWay has the peers whose bridges bring messages, while no bridge leads back to them.
	OneWay []manage.ExplanationOfWay
}

// Findings converts the core's findings. It leaves out those that a limit among ofState explains.
func (v FailureView) Findings(failing []inspect.Failing, ofState []Finding) (all []Finding) {
	for i := range failing {
		f := v.finding(&failing[i])
		isCovered := slices.ContainsFunc(ofState, func(limit Finding) bool {
			return limit.Limit != "" && limit.Reason == f.Reason &&
				severityRank(limit.Severity) >= severityRank(f.Severity)
		})
		if !isCovered {
			all = append(all, f)
		}
	}
	return all
}

func (v FailureView) finding(x *inspect.Failing) Finding {
	f := Finding{Severity: manage.SeverityName(x.Severity), Broker: v.Broker, Part: partOf(x.Reason),
		Reason: string(x.Reason), Text: x.Text, Fix: x.Fix, Subscription: x.Subscription,
		Covers: x.Covers, Commands: x.Commands, WaitsFor: waitOfFailure(x),
		DeniesConsumer: x.DeniesConsumer, Abridged: !v.Details && x.Details != ""}
	if v.Details {
		f.Text = x.Sentence()
		f.Details = x.Details
	}
	if x.Reason == message.HandshakeFailed {
		f.Expired = expiredIn(x.Details)
	}
	if !x.Dest.IsZero() {
		f.Part = DestinationPart
		f.Subject = x.Dest.String()
	}
	if x.Reason == message.LoginRefused && x.Peer != "" {
		f.Text = "the bridge from " + x.Peer + " is down, because " + f.Text
		f.Fix = "correct the login of the network connector on " + x.Peer + ", or that user on " +
			v.Broker
	}
	for i := range v.OneWay {
		if way := &v.OneWay[i]; x.Reason == message.TempGone && way.Peer == x.Peer {
			text, _, fix := describeWay(v.Broker, way)
			f.Reason = way.Reason
			f.Summary = "replies cannot reach their requesters, because " + text
			f.Text = f.Summary
			if v.Details {
				f.Text = joinClauses(f.Summary, ": ", x.Details)
			}
			f.Fix = fix
			f.WaitsFor = Wait{}
		}
	}
	neverReloaded := x.Reason == message.NotScheduled || x.Reason == message.FrameTooBig
	if neverReloaded || (x.Reason == message.AccessDenied && !v.Reloads) {
		f.Fix += "; a change in the file takes effect when you " + manage.RestartAdvice(v.Broker)
	}
	return f
}

func waitOfFailure(x *inspect.Failing) Wait {
	switch {
	case x.Reason.IsShortage():
		return Wait{For: ForLimit, Subject: x.Dest.String()}
	case x.Reason == message.NoConsumer && x.Severity == inspect.Notice && x.Dest.IsTopic():
		return Wait{For: ForDestination, Subject: x.Dest.String()} // A list may hide its subscriber.
	case x.Peer == "":
	case partOf(x.Reason) == "login", x.Reason == message.RemoteDenied, x.Reason == message.TempGone:
		return Wait{For: ForBridge, Subject: x.Peer}
	}
	return Wait{}
}

// partOf returns the part that a failure concerns unless it has a destination.
func partOf(r message.Reason) string {
	switch r {
	case message.LoginRefused, message.AccessDenied, message.LinkStolen, message.PasswordChanged,
		message.UserConnectionLimit, message.LoginUnavailable, message.LoginThrottled:
		return "login"
	case message.FrameTooBig, message.FrameSlow, message.HandshakeFailed, message.AddressDenied,
		message.ConnectionLimit, message.Disconnected:
		return "listener"
	}
	return "broker"
}
