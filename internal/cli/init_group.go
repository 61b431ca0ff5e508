package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/members"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// runningGroup is the replicated group of a cluster's directory, behind its hosts' HTTP ports.
type runningGroup struct{ target.Remote }

func groupAt(c *cluster.Cluster, hosts []string) runningGroup {
	remote := target.Remote{User: cluster.ConsoleUser,
		CA:           filepath.Join(filepath.Dir(c.ConfigFile(hosts[0])), cluster.TrustFile),
		PasswordFile: filepath.Join(c.Dir, cluster.ConsolePasswordFile)}
	for _, host := range hosts {
		remote.URLs = append(remote.URLs, cluster.ConsoleURL(host))
	}
	return runningGroup{remote}
}

// member returns the member that knows most about the group.
func (g runningGroup) member(ctx context.Context) (members.Broker, error) {
	brokers, err := g.DialCluster(ctx, g.URLs)
	if err != nil {
		return members.Broker{}, err
	}
	best := target.BestMember(brokers)
	if best == nil {
		return members.Broker{}, cmp.Or(brokers[0].Err, errors.New("no host has opened its store"))
	}
	return members.Broker{Client: best.Client, Presence: best.Presence}, nil
}

// roleOf returns a host's role in a group, or "" if it is no member.
func roleOf(g *manage.Group, host string) string {
	for _, m := range g.Members {
		if m.Address == cluster.MemberAddress(host) {
			return m.Role
		}
	}
	return ""
}

// addMembers adds hosts of one site to a running group. A failure is no error of the command,
// because the group may never have been started.
func addMembers(ctx context.Context, out io.Writer, c *cluster.Cluster, added []string) {
	site := c.FirstSite()
	asLearner := slices.Contains(c.SecondSite, added[0])
	if asLearner {
		site = c.SecondSite
	}
	member, err := groupAt(c, cluster.Without(c.Hosts, added)).member(ctx)
	if err == nil && len(c.SecondSite) > 0 { // the voters may have moved to the other site
		asLearner = !slices.ContainsFunc(site, func(host string) bool {
			role := roleOf(member.Presence.Group, host)
			return role == manage.RoleMaster || role == manage.RoleSlave
		})
	}
	outcome := ", which votes once it has caught up"
	if asLearner {
		outcome = " as a learner"
	}
	for i, host := range added {
		if err == nil {
			add := members.Request{Action: string(operate.AddMember), Learner: asLearner,
				Address: cluster.MemberAddress(host)}
			err = add.Change(ctx, io.Discard, []members.Broker{member})
		}
		if err != nil {
			printNotTold(out, "add"+command.TextIf(asLearner, " --learner"), added[i:], err)
			return
		}
		terminal.Fprintf(out, "The running group has added %s%s.\n", host, outcome)
	}
}

func printNotTold(out io.Writer, action string, hosts []string, err error) {
	terminal.Fprintf(out, "The group was NOT told of %s: %v\n", hosts[0], err)
	terminal.Fprintln(out, "Unless the group has never been started, run this on a member:")
	for _, host := range hosts {
		terminal.Fprintln(out, "  hopwire members", action, shellQuote(cluster.MemberAddress(host)))
	}
}

// A new master takes no requests until it has opened its store.
const (
	newMasterWait = time.Minute
	newMasterPoll = 200 * time.Millisecond
)

// removeMembers takes hosts out of a running group. It fails if the group answers and refuses.
func removeMembers(ctx context.Context, out io.Writer, c *cluster.Cluster, leaving []string) error {
	staying := cluster.Without(c.Hosts, leaving)
	group := groupAt(c, staying)
	asked, err := group.member(ctx)
	if err != nil {
		printNotTold(out, string(operate.RemoveMember), leaving, err)
		return ctx.Err()
	}
	votes := func(host string) bool {
		role := roleOf(asked.Presence.Group, host)
		return role == manage.RoleMaster || role == manage.RoleSlave
	}
	if slices.ContainsFunc(leaving, votes) && !slices.ContainsFunc(staying, votes) {
		return errors.New("nothing was changed, because the group would have no voter left; first run" +
			" hopwire members switch with a member that stays")
	}
	for _, host := range leaving {
		err := group.remove(ctx, host, staying)
		if err != nil {
			return fmt.Errorf("the group has not removed %s, so no file was changed: %w", host, err)
		}
		terminal.Fprintf(out, "%s is no longer a member of the running group.\n", host)
	}
	return nil
}

// remove takes a host out of the group. If it is the master, it first hands over to one of staying.
func (g runningGroup) remove(ctx context.Context, host string, staying []string) error {
	member, err := g.member(ctx)
	if err != nil {
		return err
	}
	via := []members.Broker{member}
	deadline := time.Now()
	switch roleOf(member.Presence.Group, host) {
	case "":
		return nil
	case manage.RoleMaster:
		err = transferToOneOf(ctx, member, staying)
		deadline = time.Now().Add(newMasterWait)
	}
	remove := members.Request{Action: string(operate.RemoveMember),
		Address: cluster.MemberAddress(host)}
	for err == nil {
		err = remove.Change(ctx, io.Discard, via)
		if message.KindOf(err) != message.Unavailable || time.Now().After(deadline) {
			return err
		}
		err = rungroup.Sleep(ctx, newMasterPoll)
	}
	return err
}

func transferToOneOf(ctx context.Context, via members.Broker, hosts []string) error {
	for _, m := range via.Presence.Group.Members {
		isListed := slices.ContainsFunc(hosts,
			func(host string) bool { return cluster.MemberAddress(host) == m.Address })
		if isListed && m.Role == manage.RoleSlave && m.Condition == manage.MemberOK {
			transfer := members.Request{Action: "transfer", Address: m.Address}
			return transfer.Change(ctx, io.Discard, []members.Broker{via})
		}
	}
	return errors.New("it is the master, and no voter that stays can take over; see hopwire members")
}
