package members

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/config/uri"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// addressesWhere returns the addresses of the members that pass a test.
func addressesWhere(g *manage.Group, test func(*manage.Member) bool) (list []string) {
	for i := range g.Members {
		if test(&g.Members[i]) {
			list = append(list, g.Members[i].Address)
		}
	}
	return list
}

func isVoter(m *manage.Member) bool { return m.Role != manage.RoleLearner }

// switchSites gives the votes to the site of a member, and waits until that site has the master.
func switchSites(ctx context.Context, out io.Writer, b Broker, target string) error {
	address, err := uri.MemberAddress(target)
	if err != nil {
		return err
	}
	// Without a master there is nobody to ask, as in the middle of an earlier switch.
	if b.Presence.Group.Switching && b.Presence.Group.Master == "" {
		return message.Errorf(message.Unavailable, "broker %s: a switch is under way, and the group has"+
			" no master at the moment; repeat the command when it has one", b.Name)
	}
	if err := b.master().ChangeMember(ctx, operate.SwitchSites, address); err != nil {
		return err
	}
	g := await(ctx, b, func(g *manage.Group) bool {
		return !g.Switching && slices.Contains(addressesWhere(g, isVoter), address)
	})
	if g == nil {
		return message.Errorf(message.Unavailable, "broker %s: the switch has begun, and goes on as soon"+
			" as all members of the new site are up to date; hopwire members shows them", b.Name)
	}
	terminal.Fprintf(out, "broker %s: the voters are %s, and %s is the master\n", b.Name,
		strings.Join(addressesWhere(g, isVoter), ", "), g.Master)
	return nil
}

// surveyTimeout is how long the members may need to agree that they have no master.
const surveyTimeout = 10 * time.Second

const surveyPoll = 500 * time.Millisecond

// survey is a member's view, and a time before it was asked for.
type survey struct {
	*manage.Group
	at time.Time
}

// bestCopy returns a view that has a BestCopy. It asks anew, because the ages in an earlier answer
// would make the copy seem more recent than it is.
func bestCopy(ctx context.Context, b Broker) (g *survey, err error) {
	for begun := time.Now(); time.Since(begun) < surveyTimeout; {
		// The member renews its view ten times a second.
		g = &survey{at: time.Now().Add(-time.Second / 10)}
		p, err := b.Ping(ctx)
		if err != nil {
			return nil, err
		}
		g.Group = cmp.Or(p.Group, &manage.Group{NoRecovery: "it is starting; try again"})
		// A master that has just been lost is still listed for a moment.
		hasMaster := time.Since(begun) > surveyPoll && hearsMaster(g.Group)
		if g.BestCopy != "" || hasMaster {
			break
		}
		if err := rungroup.Sleep(ctx, surveyPoll); err != nil {
			return nil, err
		}
	}
	switch {
	case g.BestCopy != "":
		return g, nil
	case g.Master != "":
		return nil, message.Errorf(message.IllegalState, "broker %s: %s is the master, so there is"+
			" nothing to recover; to change sites, use hopwire members switch", b.Name, g.Master)
	case g.NoRecovery == "":
		return nil, message.Errorf(message.IllegalState, "broker %s runs a version that must be stopped"+
			" for a recovery; see hopwire help recover", b.Name)
	}
	return nil, message.Errorf(message.IllegalState, "broker %s: %s", b.Name, g.NoRecovery)
}

func hearsMaster(g *manage.Group) bool {
	const recentMs = 300
	return slices.ContainsFunc(g.Members,
		func(m manage.Member) bool { return m.Address == g.Master && m.SilentMs < recentMs })
}

// recoverGroup describes the best copy, and with accepted founds a new group on it.
func recoverGroup(ctx context.Context, out io.Writer, b Broker, accepted bool) error {
	g, err := bestCopy(ctx, b)
	if err != nil {
		return err
	}
	describeLoss(out, b.Name, g)
	if !accepted {
		terminal.Fprintf(out, `
If a majority of the voters can be started with their data, do that instead: it loses nothing.
Members that are only cut off may still be serving. After a recovery they stop as soon as they hear
of the new group.

nothing was changed; to found a new group on %s, add --accept-loss
`, g.BestCopy)
		return command.ExitStatus(1)
	}
	if err := b.Recover(ctx, g.BestCopy); err != nil {
		return err
	}
	if await(ctx, b, func(now *manage.Group) bool { return now.Master == g.BestCopy }) == nil {
		return message.Errorf(message.Unavailable, "broker %s: %s has not become the master; see its"+
			" log, and run hopwire members there", b.Name, g.BestCopy)
	}
	terminal.Fprintf(out, "\nrecovered: %s is the master of a new group\nIt has the only copy until"+
		" hopwire members shows the others as ok.\n", g.BestCopy)
	return nil
}

func describeLoss(out io.Writer, broker string, g *survey) {
	terminal.Fprintf(out, "broker %s has lost its majority\n", broker)
	printTable(out, g.Group)
	terminal.Fprintf(out, "\nThe best copy is that of %s.\n", g.BestCopy)
	i := slices.IndexFunc(g.Members, func(m manage.Member) bool { return m.Address == g.BestCopy })
	if i < 0 || g.Members[i].BehindMs == nil {
		terminal.Fprintf(out, "Its age is unknown. What was confirmed without it is lost:")
	} else {
		age := time.Duration(*g.Members[i].BehindMs) * time.Millisecond
		terminal.Fprintf(out, "It has all that was confirmed until %s.\nWhat was confirmed later may be"+
			" lost:", DescribeAge(g.at.Add(-age)))
	}
	terminal.Fprintf(out, " sent messages are missing, and consumed ones come again.\n")
}

// DescribeAge returns a time in the past, with its distance from now.
func DescribeAge(at time.Time) string {
	return at.Local().Format("2006-01-02 15:04:05 MST") + ", " +
		time.Since(at).Round(time.Second).String() + " ago"
}
