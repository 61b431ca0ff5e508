package api

import (
	"context"
	"net/http"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Session describes the login of a request.
type Session struct {
	User     string `json:"user"` // "" without a login
	ReadOnly bool   `json:"readOnly" doc:"It is not an administrator."`
	Login    bool   `json:"login"` // the server asks for one
	Operator bool   `json:"operator,omitempty" doc:"It may change what each destination's may says."`
	Limited  bool   `json:"limited,omitempty" doc:"Some messages may be hidden from it."`
	CanLogIn bool   `json:"canLogIn,omitempty" doc:"It has no login, and would see more with one."`
	// Limits is nil for an administrator.
	Limits *manage.OperatorLimits `json:"-"`
	// SingleSignOn means that the login is a browser's session, which POST /sso/logout ends.
	SingleSignOn bool `json:"singleSignOn,omitempty"`
}

type sessionKey struct{}

// WithSession records the login of a request in its context.
func WithSession(ctx context.Context, s Session) context.Context {
	return context.WithValue(ctx, sessionKey{}, s)
}

// Reason explains a reason code.
type Reason struct {
	Code    string `json:"code"`
	Meaning string `json:"meaning"`
	Fix     string `json:"fix"` // "" if no action is needed
}

type eventsQuery struct {
	After int64 `query:"after" minimum:"0" doc:"The sequence of the last event that is known."`
}

// masterQuery documents a parameter that package web reads.
type masterQuery struct {
	Master bool `query:"master" doc:"On a slave of a replicated store: ask its master."`
}

// sessionQuery documents a parameter that package web reads.
type sessionQuery struct {
	Login bool `query:"login" doc:"Answer with status 401 in place of a session that has canLogIn."`
}

func (s *service) addStatus() {
	register(s, http.MethodGet, route{"/overview", "getOverview", "The state of the broker"},
		func(ctx context.Context, _ *masterQuery) (*operate.Overview, error) { return s.overview(ctx) })
	register(s, http.MethodGet, route{"/session", "getSession", "The user and role of this login"},
		func(ctx context.Context, _ *sessionQuery) (Session, error) {
			session, _ := ctx.Value(sessionKey{}).(Session)
			if limits := manage.LimitsOf(ctx); limits != nil {
				session.ReadOnly, session.Operator, session.Limited = true, limits.Acts, limits.Hides()
			}
			return session, nil
		})
	register(s, http.MethodGet, route{"/reasons", "listReasons", "The reason codes"},
		func(context.Context, *struct{}) (all []Reason, _ error) {
			for _, group := range message.ReasonGroups() {
				for _, t := range group.Texts {
					all = append(all, Reason{string(t.Reason), t.Summary, t.Fix})
				}
			}
			return all, nil
		})
	query(s, route{"/events", "listEvents", "Recent events, oldest first"},
		func(ctx context.Context, ops operations, q *eventsQuery) (manage.List[operate.Event], error) {
			return ops.Events(ctx, q.After)
		})
	register(s, http.MethodGet,
		route{"/events/slave", "listSlaveEvents", "On a slave: its own events about its group"},
		func(context.Context, *struct{}) (manage.List[operate.Event], error) {
			if slave, isSlave := s.subject.(operate.MemberLog); isSlave {
				return slave.MemberEvents(), nil
			}
			return manage.List[operate.Event]{}, nil
		})
}

// overview also answers for a broker that has not started: its status says what it waits for.
func (s *service) overview(ctx context.Context) (*operate.Overview, error) {
	if ops, err := s.subject.Operations(); err == nil {
		return ops.Overview(ctx)
	}
	status, err := s.subject.Status(ctx)
	if err != nil {
		return nil, err
	}
	return &operate.Overview{Status: *status, Health: operate.HealthOf(status),
		NowMs: time.Now().UnixMilli()}, nil
}
