package api

import (
	"context"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

type locateQuery struct {
	Destination string `query:"destination" required:"true"`
}

type attentionQuery struct {
	Local      bool `query:"local" doc:"Do not ask the other brokers."`
	OnlyCounts bool `query:"onlyCounts" doc:"With local, count destinations but do not list them."`
}

type traceQuery struct {
	MessageID     string `query:"messageId"`
	CorrelationID string `query:"correlationId"`
}

// Sampling says how many messages a broker traces.
type Sampling struct {
	OneIn int `json:"oneIn" minimum:"0" maximum:"1000000000" doc:"1 is all, and 0 is none."`
}

// Peers lists a broker's peers.
type Peers struct {
	Items manage.List[manage.KnownPeer] `json:"items"`
}

func (s *service) addNetwork() {
	query(s, route{"/network", "getNetwork", "The brokers and bridges of the network"},
		func(ctx context.Context, ops operations, _ *struct{}) (*operate.Map, error) {
			return ops.Map(ctx)
		})
	query(s, route{"/attention", "getAttention", "What needs attention in the network, worst first"},
		func(ctx context.Context, ops operations, q *attentionQuery) (*operate.NetworkAttention, error) {
			return ops.Attention(ctx, operate.AttentionQuery{Local: q.Local, OnlyCounts: q.OnlyCounts})
		})
	query(s, route{"/locate", "locate", "Where a destination has messages and consumers"},
		func(ctx context.Context, ops operations, q *locateQuery) (*operate.Location, error) {
			return ops.Locate(ctx, q.Destination, "")
		})
	query(s, route{"/backlog", "getBacklog", "A queue's messages on all brokers, for a scaler"},
		getBacklog)
	query(s, route{"/trace", "trace", "What the brokers have recorded about a message"},
		func(ctx context.Context, ops operations, q *traceQuery) (*operate.Trace, error) {
			return ops.Trace(ctx, operate.TraceQuery{MessageID: q.MessageID,
				CorrelationID: q.CorrelationID})
		})
	change(s, route{"/tracing", "setTracing", "Turn tracing on or off for this broker"},
		func(ctx context.Context, ops operations, t Sampling) (Done, error) {
			return Done{}, ops.SetTracing(ctx, t.OneIn)
		})
	query(s, route{"/peers", "listPeers", "Whether each Hopwire peer is linked, away or retired"},
		func(ctx context.Context, ops operations, _ *struct{}) (*Peers, error) {
			all, err := ops.KnownPeers(ctx)
			return &Peers{all}, err
		})
	change(s, route{"/peers/retire", "retirePeer", "Retire a peer that is gone, on all brokers"},
		func(ctx context.Context, ops operations, p Named) (*manage.RetiredPeer, error) {
			return ops.RetirePeer(ctx, p.Name)
		})
	changeConnector := func(action string) func(context.Context, operations, Named) (Done, error) {
		return func(ctx context.Context, ops operations, c Named) (Done, error) {
			_, err := ops.ChangeConnector(ctx, action, c.Name)
			return Done{}, err
		}
	}
	change(s, route{"/connectors/start", "startConnector", "Start a network connector"},
		changeConnector(manage.StartConnector))
	change(s, route{"/connectors/stop", "stopConnector", "Stop a network connector"},
		changeConnector(manage.StopConnector))
}
