// Package membership starts replicated groups for tests, and asks their members about them.
// Package broker cannot ask: the control socket's client imports package client, whose tests import
// broker.
package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/test/interop/broker"
)

// View returns a member's view of its group. It starts no process, so a test can poll it.
func View(ctx context.Context, b *broker.Broker) (manage.Group, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	found, err := control.InDirectory(ctx, b.Dir())
	if len(found) == 0 {
		return manage.Group{}, errors.Join(err, errors.New("it has no control socket"))
	}
	p, err := found[0].Ping(ctx)
	if err != nil || p.Group == nil {
		return manage.Group{}, errors.Join(err, errors.New("it reports no group"))
	}
	return *p.Group, nil
}

// SeesWhole reports whether a member knows of a master, and of exactly so many members, each
// with a copy and a vote. It also describes what the member sees.
func SeesWhole(ctx context.Context, b *broker.Broker, size int) (saw string, whole bool) {
	g, err := View(ctx, b)
	lacking := slices.ContainsFunc(g.Members, func(m manage.Member) bool {
		return m.Condition != manage.MemberOK || m.Role != manage.RoleMaster && m.Role != manage.RoleSlave
	})
	return fmt.Sprintf("%+v %v %v", g, g.Advice, err),
		g.Master != "" && g.Problem == "" && len(g.Members) == size && !lacking
}
