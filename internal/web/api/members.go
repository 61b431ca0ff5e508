package api

import (
	"context"

	"hopwire/internal/manage/operate"
)

// MemberChange changes one member of a replicated store.
type MemberChange struct {
	Action  operate.MemberAction `json:"action" enum:"add,add-learner,promote,remove,switch"`
	Address string               `json:"address" doc:"HOST:PORT"`
}

// Transfer names the next master.
type Transfer struct {
	Address string `json:"address,omitempty" doc:"HOST:PORT. Without it, the master chooses."`
}

// addMembers adds the changes of a group. The overview has its members.
func (s *service) addMembers() {
	change(s, route{"/members/change", "changeMember", "Change a member, or switch to its site"},
		func(ctx context.Context, ops operations, c MemberChange) (Done, error) {
			return Done{}, ops.ChangeMember(ctx, c.Action, c.Address)
		})
	change(s, route{"/members/transfer", "transfer", "Begin to hand the master's role over"},
		func(ctx context.Context, ops operations, t Transfer) (*operate.Successor, error) {
			return ops.Transfer(ctx, t.Address)
		})
}
