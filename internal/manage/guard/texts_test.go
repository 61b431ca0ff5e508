package guard

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
)

// redOnly is a broker whose map gives every user the queues red.>, and whose findings are fixed.
// Most findings need minutes to arise, so the tests of the whole server do not have them.
type redOnly struct {
	operate.Operations
	found *operate.Attention
}

var redQueues = message.Destination{Kind: message.Queue, Name: "red.>"}

func (b redOnly) AuthorizationMap() Map { return b }

func (redOnly) DeadLetterTargets(context.Context) (*inspect.DeadLetterTargets, error) {
	return &inspect.DeadLetterTargets{}, nil
}

func (redOnly) May(_ *message.Principal, _ access.Permission, d message.Destination) bool {
	return policy.Matches(redQueues, d)
}

func (redOnly) Granted(*message.Principal, access.Permission) []message.Destination {
	return []message.Destination{redQueues}
}

func (b redOnly) Attention(context.Context, operate.AttentionQuery,
) (*operate.NetworkAttention, error) {
	a := &operate.NetworkAttention{Attention: *b.found, Brokers: []string{"a"}}
	a.MergeCauses(false)
	return a, nil
}

func (b redOnly) Map(context.Context) (*operate.Map, error) {
	return &operate.Map{Brokers: []operate.MapBroker{{Name: "absent"},
		{Name: "a", Report: &operate.MapReport{Attention: b.found}}}}, nil
}

func TestAFindingQuotesOnlyTheMessagesThatItsReaderMayRead(t *testing.T) {
	b := redOnly{found: &operate.Attention{}}
	for _, team := range []string{"red", "blue"} {
		quoted := `it owns the message group "` + team + `-secret"`
		for _, f := range []operate.Finding{
			{Text: quoted}, {Fix: quoted}, {Summary: quoted}, {Why: quoted},
			{Backlog: &operate.Cause{Text: quoted}},
			{Reason: string(message.Poisoned), Text: "cannot parse " + team + "-secret"},
			{Reason: string(message.Disconnected), Text: "a client was dropped: " + team + "-secret",
				Details: team + "-secret"},
			{Text: team + " has no consumer", Fix: `set roamingClients="true"`},
		} {
			f.Severity, f.Broker = manage.Warning, "a"
			f.Part, f.Subject = operate.DestinationPart, "queue://"+team+".orders"
			b.found.Add(f)
		}
	}
	b.found.Add(operate.Finding{Severity: manage.Warning, Broker: "a", Part: "broker",
		Reason: string(message.Poisoned), Text: "on several destinations, last blue-secret"})
	b.found.Add(operate.Finding{Severity: manage.Warning, Broker: "a", Part: "clients",
		Reason: string(message.Disconnected), Text: "3 times: Unknown STOMP action: blue-secret",
		Details: "Unknown STOMP action: blue-secret"})
	ops := New(b, b)
	answers := func(ctx context.Context) (texts []string) {
		for _, answer := range []any{must.Get(ops.Attention(ctx, operate.AttentionQuery{}))(t),
			must.Get(ops.Map(ctx))(t)} {
			texts = append(texts, string(must.Get(json.Marshal(answer))(t)))
		}
		return texts
	}
	for _, text := range answers(manage.WithLimits(t.Context(), &manage.OperatorLimits{})) {
		if strings.Contains(text, "blue-secret") || strings.Count(text, "red-secret") < 7 ||
			!strings.Contains(text, "blue has no consumer") {
			t.Errorf("the operator gets %s", text)
		}
	}
	for _, text := range answers(t.Context()) { // the operator's copy was its own
		if strings.Count(text, "blue-secret") < 9 {
			t.Errorf("an administrator gets %s", text)
		}
	}
}

func (redOnly) PartialStatus(context.Context, operate.StatusQuery) (*manage.Status, error) {
	return &manage.Status{Bridges: manage.List[manage.Bridge]{{Parked: manage.List[manage.Parked]{
		{Destination: "queue://red.orders", Text: "red-secret is invalid"},
		{Destination: "queue://blue.orders", Text: "blue-secret is invalid"}}}}}, nil
}

func TestAPeersRefusalIsShownOnlyToAReaderOfItsDestination(t *testing.T) {
	ctx := manage.WithLimits(t.Context(), &manage.OperatorLimits{})
	s := must.Get(New(redOnly{}, redOnly{}).PartialStatus(ctx, operate.StatusQuery{}))(t)
	if p := s.Bridges[0].Parked; p[0].Text != "red-secret is invalid" || p[1].Text != withheld {
		t.Errorf("the operator gets %+v", p)
	}
}
