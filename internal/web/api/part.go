package api

import (
	"context"
	"net/http"
	"net/url"

	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// This file has what a broker needs from the others to answer the routes of all.go.

type rosterQuery struct {
	Local bool `query:"local" doc:"Do not ask the other brokers."`
	Brief bool `query:"brief" doc:"Return only this broker's name and id."`
}

func (s *service) addPart() {
	query(s, route{allbrokers.RosterPath, "getRoster", "The brokers, as they announce themselves"},
		func(ctx context.Context, ops operations, q *rosterQuery) (*operate.Roster, error) {
			if q.Brief {
				return &operate.Roster{Brokers: []operate.RosterEntry{ops.Identity()}}, nil
			}
			return ops.Roster(ctx, q.Local)
		})
	query(s, route{allbrokers.KeysPath, "listDestinationKeys",
		"The names of the destinations with one column, without filter and paging"},
		func(ctx context.Context, ops operations, q *DestinationsQuery) (*operate.Keys, error) {
			return ops.DestinationKeys(ctx, q.model())
		})
	change(s, route{allbrokers.DescribePath, "describeDestinations",
		"Those of the named destinations that exist; it changes nothing, and needs no admin role"},
		func(ctx context.Context, ops operations, n allbrokers.Names) (*operate.DestinationPage, error) {
			return ops.Describe(ctx, n.Names)
		})
	query(s, route{allbrokers.UsePath, "getDurableUse",
		"When a durable subscription was last used, and hashes of what it has delivered"},
		func(ctx context.Context, ops operations, q *durableQuery) (*operate.DurableUse, error) {
			return ops.DurableUse(ctx, q.ClientID, q.Name)
		})
	change(s, route{allbrokers.ComparePath, "compareDurable",
		"Count a subscription's messages that its namesakes have not consumed; only remove changes it"},
		func(ctx context.Context, ops operations, c operate.DurableComparison,
		) (*operate.DurableCompared, error) {
			return ops.CompareDurable(ctx, c)
		})
}

// checkAddressee refuses a request that another broker has meant for a third one. It reports
// whether the request may go on.
func (s *service) checkAddressee(w http.ResponseWriter, r *http.Request) bool {
	wanted := r.Header.Get(allbrokers.IDHeader)
	if wanted == "" {
		return true
	}
	ops, err := s.subject.Operations()
	if err != nil {
		WriteProblem(w, http.StatusServiceUnavailable, err.Error())
		return false
	}
	if wanted != url.QueryEscape(ops.BrokerID()) {
		WriteProblem(w, http.StatusMisdirectedRequest, "the request is meant for another broker")
		return false
	}
	w.Header().Set(allbrokers.IDHeader, wanted)
	return true
}
