package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hopwire"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/members"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
)

const (
	groupName = "demo"
	groupSize = 3
	// groupTimeout limits the whole of --replicated, which takes a few seconds on an idle machine.
	groupTimeout = 3 * time.Minute
	// stepMessages are confirmed between two steps, so that each happens under load.
	stepMessages = 1000
)

// node is a member of the demo's group. It is a process, so that it can be killed.
type node struct {
	address, url string
	file, data   string
	process      *exec.Cmd
	ended        *rungroup.Group // stops when the process has ended
	control      *control.Client // nil until it has answered
}

// group is the members, and the application that uses them.
type group struct {
	out    io.Writer
	nodes  []*node
	sender *sender
}

func memberFile(dir string, i int) string {
	return filepath.Join(dir, fmt.Sprintf("member-%d.xml", i+1))
}

// loseMaster runs a group under load, destroys its master with its disk, and checks every message.
func loseMaster(ctx context.Context, out io.Writer, dir string) error {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	g := &group{out: out}
	if err := g.configure(dir); err != nil {
		return err
	}
	g.say("%s: three brokers that keep one replicated store", hopwire.About())
	var urls []string
	for _, n := range g.nodes {
		if err := n.start(); err != nil {
			return err
		}
		defer n.kill()
		urls = append(urls, n.url)
		g.say("  member %s  clients %s  (%s)", n.address, n.url, n.file)
	}
	g.say("\n1. The members elect a master.")
	if err := g.showWhenComplete(ctx); err != nil {
		return err
	}
	url := "failover:(" + strings.Join(urls, ",") + ")?maxReconnectDelay=100"
	g.say("\n2. A client sends numbered persistent messages to\n   %s", url)
	var err error
	if g.sender, err = openSender(ctx, url); err != nil {
		return err
	}
	defer g.sender.close(ctx)
	return g.play(ctx)
}

func (g *group) say(format string, args ...any) { terminal.Fprintf(g.out, format+"\n", args...) }

// play runs the steps that happen under load.
func (g *group) play(ctx context.Context) error {
	if err := g.sender.await(ctx, stepMessages); err != nil {
		return err
	}
	victim, err := g.master(ctx)
	if err != nil {
		return err
	}
	g.say("\n3. The master %s is killed, and its disk is deleted.", victim.address)
	if err := g.destroy(ctx, victim); err != nil {
		return err
	}
	g.say("\n4. It starts again with an empty disk, and rebuilds itself from the others.")
	if err := victim.start(); err != nil {
		return err
	}
	if err := g.showWhenComplete(ctx); err != nil {
		return err
	}
	g.say("\n5. It gets the master's role back, so that the messages are read from its new copy.")
	if err := g.transfer(ctx, victim); err != nil {
		return err
	}
	if err := g.sender.await(ctx, stepMessages); err != nil {
		return err
	}
	g.say("\n6. The client stops sending, and receives everything.")
	if err := g.sender.finish(ctx); err != nil {
		return err
	}
	return reportCounts(g.out, g.sender.ledger.Counts())
}

// destroy kills the master, deletes its disk, and waits until sends are confirmed again.
func (g *group) destroy(ctx context.Context, victim *node) error {
	victim.kill()
	if err := os.RemoveAll(victim.data); err != nil {
		return err
	}
	if err := g.sender.await(ctx, stepMessages); err != nil {
		return err
	}
	next, err := g.master(ctx)
	if err != nil {
		return err
	}
	g.say("   %s has taken over. The client waited %s for a confirmation.", next.address,
		g.sender.longestWait().Round(10*time.Millisecond))
	return g.showWhen(ctx, "the master to miss "+victim.address,
		func(view *manage.Group) bool { return view.SpareVoters == 0 })
}

// transfer makes a member the master. On a busy machine it may lag, or lose the election.
func (g *group) transfer(ctx context.Context, to *node) error {
	err := until(ctx, to.address+" to take over", func() (bool, error) {
		master, err := g.master(ctx)
		if err == nil && master != to {
			_, _ = master.control.Transfer(ctx, to.address) // it is asked again
		}
		return master == to, err
	})
	if err != nil {
		return err
	}
	return g.showWhenComplete(ctx)
}

// showWhenComplete waits until all members vote, and prints them.
func (g *group) showWhenComplete(ctx context.Context) error {
	return g.showWhen(ctx, "all members to vote",
		func(view *manage.Group) bool { return view.SpareVoters == groupSize/2 })
}

// showWhen waits until the master's view of the group meets a condition, and prints it.
func (g *group) showWhen(ctx context.Context, what string, holds func(*manage.Group) bool) error {
	return until(ctx, what, func() (bool, error) {
		master, err := g.master(ctx)
		if err != nil {
			return false, err
		}
		p := master.ping(ctx)
		if p == nil || !holds(p.Group) {
			return false, nil
		}
		members.Print(g.out, []members.Broker{{Client: master.control, Presence: p}})
		return true, nil
	})
}

// master waits for a member that serves clients.
func (g *group) master(ctx context.Context) (master *node, err error) {
	err = until(ctx, "a master", func() (bool, error) {
		for _, n := range g.nodes {
			if n.process != nil && n.ended.Context().Err() != nil {
				return false, fmt.Errorf("member %s has ended; see %s", n.address, n.logFile())
			}
			if p := n.ping(ctx); p != nil && p.Waits == "" && p.NotReady == "" {
				master = n
			}
		}
		return master != nil, nil
	})
	return master, err
}

// configure writes the members' files.
func (g *group) configure(dir string) error {
	ports, err := freePorts(2 * groupSize)
	if err != nil {
		return err
	}
	var all []string
	for _, port := range ports[groupSize:] {
		all = append(all, fmt.Sprintf("tcp://127.0.0.1:%d", port))
	}
	token := rand.Text()
	for i, bind := range all {
		n := &node{address: strings.TrimPrefix(bind, "tcp://"), file: memberFile(dir, i),
			url:  fmt.Sprintf("tcp://127.0.0.1:%d", ports[i]),
			data: filepath.Join(dir, "data", fmt.Sprint("member-", i+1))}
		adapter := fmt.Sprintf(`    <persistenceAdapter>
      <replicatedStore directory="%s" bind="%s"
                       members="%s"
                       securityToken="%s"/>
    </persistenceAdapter>
`, n.data, bind, strings.Join(all, ","), token)
		text := brokerFile(dir, groupName, ports[i], "", adapter, "")
		if err := os.WriteFile(n.file, text, 0o600); err != nil {
			return err
		}
		g.nodes = append(g.nodes, n)
	}
	return nil
}

func (n *node) logFile() string { return strings.TrimSuffix(n.file, ".xml") + ".log" }

// start runs the member as another process of this program.
func (n *node) start() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	log, err := os.OpenFile(n.logFile(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	process := exec.Command(program, "start", "--http", "off", n.file)
	process.Stdout, process.Stderr = log, log
	process.Env = slices.DeleteFunc(os.Environ(),
		func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") })
	if err := errors.Join(process.Start(), log.Close()); err != nil {
		return err
	}
	ended := rungroup.New(context.Background())
	ended.Go("member", func(context.Context) error {
		defer ended.Stop()
		return process.Wait()
	})
	n.process, n.ended = process, ended
	return nil
}

// kill ends the member's process at once, as a power failure would.
func (n *node) kill() {
	if n.process != nil {
		_ = n.process.Process.Kill() // it may have ended
		_ = n.ended.Wait()           // its error is the kill
		n.process, n.control = nil, nil
	}
}

// ping returns the member's answer with its view of the group, or nil.
func (n *node) ping(ctx context.Context) *manage.Presence {
	if n.control == nil {
		found, _ := control.InDirectory(ctx, n.data) // the directory may not exist yet
		if len(found) == 0 {
			return nil
		}
		n.control, found[0].Name = found[0], groupName
	}
	p, err := n.control.Ping(ctx)
	if err != nil || p.Group == nil {
		return nil
	}
	return p
}
