package network

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Endpoint is one end of a link: a bridge, or the receiving end of a peer's one-way bridge.
type Endpoint interface {
	// Open reports whether the link is still up. SendControl does nothing once it is down.
	Open() bool
	SendControl(text string)
	// Wall returns the broker's time in Unix milliseconds.
	Wall() int64
	After(d time.Duration, f func())

	// LookUp, Capacity and MaySkip find the answers to the peer's queries. They may call done later.
	LookUp(ask Control, done func(known []bool, seen bool))
	Capacity(q CapacityQuery, done func(CapacityReport))
	MaySkip(topics []string) SkipVerdict

	// These methods receive the peer's answers. OnInDoubtAnswer receives a Known or a Later. An
	// endpoint that never sends the matching query returns false.
	OnInDoubtAnswer(c Control)
	OnTime(wall int64) (valid bool)
	OnCapacity(r CapacityReport)
	OnSkip(a SkipAnswer) (valid bool)

	// OnInquiry receives an Ask or a Known with an Inquiry, which the broker handles, not the bridge.
	OnInquiry(c Control)

	// These methods receive the commands that other packages decode.
	OnSurvey(text string)
	OnLevel4(text string) (valid bool)
}

// Errors of Dispatch, after which the link can go on.
var (
	ErrForeignCommand = errors.New("the control command is not Hopwire's")
	ErrInvalidCommand = errors.New("the peer sent the invalid control command")
)

var prefixes = [...]struct {
	prefix  string
	receive func(end Endpoint, text string) (valid bool)
}{
	{SurveyPrefix, receiveSurvey},
	{level3Prefix, receiveLevel3},
	{level4Prefix, Endpoint.OnLevel4},
}

// Dispatch handles the text of a ControlCommand from a link with the given level, and answers a
// query. Any error but ErrForeignCommand and ErrInvalidCommand has kind message.Protocol. Such a
// command may have been about messages in doubt, so a bridge must then close its link.
func Dispatch(end Endpoint, level int, text string) error {
	if level == 0 || !strings.HasPrefix(text, controlPrefix) {
		return ErrForeignCommand
	}
	for _, p := range prefixes {
		if !strings.HasPrefix(text, p.prefix) {
			continue
		}
		if !p.receive(end, text) {
			return fmt.Errorf("%w %.60q", ErrInvalidCommand, text)
		}
		return nil
	}
	// receiveLevel1 also refuses a command with an unknown prefix.
	return receiveLevel1(end, text)
}

func receiveLevel1(end Endpoint, text string) error {
	if text == TimeRequest {
		end.SendControl(TimeReply(end.Wall()))
		return nil
	}
	if wall, ok := ParseTimeReply(text); ok && end.OnTime(wall) {
		return nil
	}
	c, err := ParseControl(text)
	if err != nil {
		return err
	}
	switch {
	case c.IsInquiry():
		end.OnInquiry(c)
	case c.Kind == Ask:
		answerAsk(end, c)
	default:
		end.OnInDoubtAnswer(c)
	}
	return nil
}

// answerAsk sends Known as soon as the broker can tell, and until then Later every LaterEvery.
func answerAsk(end Endpoint, ask Control) {
	answered := false
	end.LookUp(ask, func(known []bool, seen bool) {
		answered = true
		end.SendControl(Control{Kind: Known, ID: ask.ID, Known: known, Seen: seen && ask.Seen}.Encode())
	})
	var later func()
	later = func() {
		if !answered && end.Open() {
			end.SendControl(Control{Kind: Later, ID: ask.ID}.Encode())
			end.After(LaterEvery, later)
		}
	}
	if !answered && ask.Seen { // a peer that asks for Seen also understands Later
		end.After(LaterEvery, later)
	}
}

func receiveSurvey(end Endpoint, text string) (valid bool) {
	end.OnSurvey(text)
	return true
}

func receiveLevel3(end Endpoint, text string) (valid bool) {
	if r, ok := ParseCapacityReport(text); ok {
		end.OnCapacity(r)
		return true
	}
	if q, ok := ParseCapacityQuery(text); ok {
		end.Capacity(q, func(r CapacityReport) {
			r.ID = q.ID
			end.SendControl(r.Encode())
		})
		return true
	}
	if q, ok := ParseSkipQuery(text); ok {
		end.SendControl(SkipAnswer{ID: q.ID, Verdict: end.MaySkip(q.Topics)}.Encode())
		return true
	}
	a, ok := ParseSkipAnswer(text)
	return ok && end.OnSkip(a)
}
