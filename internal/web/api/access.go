package api

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// maxListedGroups limits UserPage.Groups. A fleet may have a group for each device.
const maxListedGroups = 200

// UserPage is one page of a broker's users. Sources and Groups cover all pages.
type UserPage struct {
	Broker  string                          `json:"broker"`
	Total   int                             `json:"total"`
	Items   manage.List[operate.User]       `json:"items"`
	Sources manage.List[operate.UserSource] `json:"sources"`
	// Groups has the largest groups of the clients' users, and MoreGroups counts the others.
	Groups     manage.List[UserGroup] `json:"groups"`
	MoreGroups int                    `json:"moreGroups"`
}

// UserGroup is a group with the number of its listed users.
type UserGroup struct {
	Name  string `json:"name"`
	Users int    `json:"users"`
}

// PermissionStamp tells a page when to drop what it has read.
type PermissionStamp struct {
	Stamp string `json:"stamp" doc:"It changes when the login's role or permissions do."`
}

type usersQuery struct {
	Paging
	Group string `query:"group" maxLength:"1000" doc:"Only the clients' users in this group."`
}

func (s *service) addAccess() {
	query(s, route{"/destination/settings", "getDestinationSettings",
		"The effective policy and the permissions of a queue or topic"},
		func(ctx context.Context, ops operations, q *nameQuery) (*operate.DestinationSettings, error) {
			return ops.DestinationSettings(ctx, q.Name)
		})
	query(s, route{"/permissions", "getPermissions", "A stamp of this login's permissions"},
		func(ctx context.Context, ops operations, _ *struct{}) (PermissionStamp, error) {
			stamp, err := ops.PermissionStamp(ctx)
			return PermissionStamp{stamp}, err
		})
	query(s, route{"/users", "listUsers", "One page of the users and groups; needs the admin role"},
		listUsers)
}

func listUsers(ctx context.Context, ops operations, q *usersQuery) (*UserPage, error) {
	all, err := ops.Users(ctx)
	if err != nil {
		return nil, err
	}
	page := pageOf(all.Items, q.Paging, func(u *operate.User) []string {
		if q.Group != "" && (u.For != operate.ForClients || !slices.Contains(u.Groups, q.Group)) {
			return nil
		}
		return append([]string{u.Name}, u.Groups...)
	})
	groups := groupsOf(all.Items)
	listed := min(len(groups), maxListedGroups)
	return &UserPage{Broker: all.Broker, Total: page.Total, Items: page.Items, Sources: all.Sources,
		Groups: groups[:listed], MoreGroups: len(groups) - listed}, nil
}

// groupsOf returns the groups of the clients' users, largest first.
func groupsOf(users []operate.User) []UserGroup {
	byName := map[string]UserGroup{}
	for i := range users {
		if users[i].For != operate.ForClients {
			continue
		}
		for _, name := range users[i].Groups {
			byName[name] = UserGroup{Name: name, Users: byName[name].Users + 1}
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(x, y UserGroup) int {
		return cmp.Or(cmp.Compare(y.Users, x.Users), cmp.Compare(x.Name, y.Name))
	})
}
