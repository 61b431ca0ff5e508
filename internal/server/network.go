package server

import (
	"context"
	"math"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/survey"
)

// onSurvey implements network.SurveyReceiver.
func (mg *management) onSurvey(from *network.Channel, text string) {
	if strings.HasPrefix(text, farewellPrefix) {
		mg.onFarewell(from, text)
		return
	}
	mg.surveyor.Receive(from, text)
}

// setUpSurveys is called when the core exists.
func (mg *management) setUpSurveys() {
	self := mg.b.core.Info()
	mg.findings.costly = true
	mg.findings.brief = true
	mg.attention.costly = true
	mg.surveyor = survey.New(surveyHost{mg.b}, survey.Broker{ID: self.ID, Name: self.Name},
		mg.b.options.NoSharing)
}

// Map implements operate.Network. Callers share the result, and must not modify it.
func (mg *management) Map(ctx context.Context) (*operate.Map, error) {
	return mg.maps.get(ctx, mg.b, mg.surveyMap)
}

func (mg *management) surveyMap(ctx context.Context) (*operate.Map, error) {
	result, err := mg.surveyor.Ask(ctx, survey.Question{Kind: survey.Map})
	if err != nil {
		return nil, err
	}
	return result.Map(), nil
}

// Locate implements operate.Network.
func (mg *management) Locate(ctx context.Context, destination,
	id string) (*operate.Location, error) {
	return mg.locate(ctx, destination, survey.Question{MessageID: id})
}

// Count implements operate.Network.
func (mg *management) Count(ctx context.Context, destination string) (*operate.Location, error) {
	return mg.locate(ctx, destination, survey.Question{OnlyCount: true})
}

func (mg *management) locate(ctx context.Context, destination string, q survey.Question,
) (*operate.Location, error) {
	name, err := parseSingleName(destination)
	if err != nil {
		return nil, err
	}
	q.Kind = survey.Locate
	q.Destination = name.String()
	result, err := mg.surveyor.Ask(ctx, q)
	if err != nil {
		return nil, err
	}
	l := result.Location(name.String())
	if len(l.Brokers)+len(l.Unanswered) == 0 {
		return nil, mg.errAbsent(name, q.MessageID)
	}
	return l, nil
}

// Trace implements operate.Network.
func (mg *management) Trace(ctx context.Context, q operate.TraceQuery) (*operate.Trace, error) {
	if (q.MessageID == "") == (q.CorrelationID == "") {
		return nil, message.Errorf(message.IllegalState, "give either a message id or a correlation id")
	}
	result, err := mg.surveyor.Ask(ctx, survey.Question{Kind: survey.Trace, TraceQuery: q})
	if err != nil {
		return nil, err
	}
	return result.Trace(), nil
}

// SetTracing implements operate.Network.
func (mg *management) SetTracing(ctx context.Context, oneIn int) error {
	return mg.changeNow(ctx, func(by string) error {
		err := checkSampling(oneIn)
		if err == nil {
			mg.b.core.SetTracing(uint32(oneIn), by)
		}
		return err
	})
}

func checkSampling(oneIn int) error {
	if oneIn < 0 || oneIn > math.MaxInt32 {
		return message.Errorf(message.IllegalState, "cannot trace one message in %d; give a number"+
			" from 1 to %d, or 0 for none", oneIn, math.MaxInt32)
	}
	return nil
}

// surveyHost implements survey.Host. Its Report is in network_report.go.
type surveyHost struct{ *Broker }

func (h surveyHost) Post(f func()) { h.loop.Post(f) }

func (h surveyHost) Call(ctx context.Context, f func()) error {
	_, err := readLoop(ctx, h.Broker, func() struct{} { f(); return struct{}{} })
	return err
}

func (h surveyHost) Go(f func(context.Context)) {
	h.group.Go("survey", func(ctx context.Context) error { f(ctx); return nil })
}

func (h surveyHost) Channels() []*network.Channel {
	return append(h.bridgeManager.Channels(), h.core.Channels()...)
}

func (h surveyHost) Reader(as *message.Principal) func(message.Destination) bool {
	return h.core.Reader(as)
}
