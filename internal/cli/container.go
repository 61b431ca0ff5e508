package cli

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"hopwire"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/container"
	"hopwire/internal/cli/handover"
	"hopwire/internal/cli/kubernetes"
	"hopwire/internal/manage/control"
)

// containerCommand is hopwire container, the entry point of the container image.
type containerCommand struct {
	Start startCommand `embed:""`

	Routing       bool          `help:"Do not pass --one-hop."`
	HandOver      time.Duration `placeholder:"TIME" help:"@containerHandOver"`
	PeerConnector []string      `placeholder:"NAME" help:"@peerConnector"`
	RoleLabel     string        `placeholder:"NAME" help:"@containerRoleLabel"`
	GuardUpdate   int           `placeholder:"PODS" help:"@containerGuardUpdate"`
}

// unwrapContainer lets `docker run IMAGE hopwire COMMAND` run any command. `hopwire start` is
// mapped to the container command, because the broker would otherwise ignore the passwords in the
// environment variables.
func unwrapContainer(args []string) []string {
	switch {
	case len(args) < 2 || args[0] != "container" || args[1] != "hopwire":
		return args
	case len(args) > 2 && args[2] == "start":
		return append([]string{"container", "--routing"}, args[3:]...)
	}
	return args[2:]
}

// Run starts a broker as ActiveMQ's image would.
func (c *containerCommand) Run(ctx context.Context, s *command.Streams) error {
	if c.GuardUpdate > 0 {
		return c.guardUpdate(ctx, s)
	}
	if err := c.configure(s); err != nil {
		return err
	}
	if c.Start.Check || c.HandOver == 0 && c.RoleLabel == "" {
		return c.Start.Run(ctx, s)
	}
	pod, err := kubernetes.Find(os.Getenv, kubernetes.AccountDir)
	if err != nil {
		return command.UsageError("--hand-over and --role-label need Kubernetes: " + err.Error())
	}
	g := rungroup.New(ctx)
	if c.RoleLabel != "" {
		isMaster := func() bool { return c.Start.masters.Load() > 0 }
		g.Go("role label", func(ctx context.Context) error {
			pod.KeepRole(ctx, c.RoleLabel, isMaster, func(role string, err error) {
				if err != nil {
					terminal.Fprintf(s.Err, "pod %s cannot be labelled as %s: %v\n", pod.Name, role, err)
					return
				}
				terminal.Fprintf(s.Out, "pod %s is labelled as %s\n", pod.Name, role)
			})
			return nil
		})
	}
	err = c.Start.Run(ctx, s)
	g.Stop()
	_ = g.Wait() // it returns no error
	if c.HandOver == 0 || ctx.Err() == nil {
		return err
	}
	if err != nil { // hand over the messages even after an unclean stop
		terminal.Fprintln(s.Err, "hopwire:", err)
	}
	return c.handOverIfScaledIn(context.WithoutCancel(ctx), s, pod)
}

// guardUpdate fails unless the StatefulSet of the pod POD_NAME can be updated now.
func (c *containerCommand) guardUpdate(ctx context.Context, s *command.Streams) error {
	pod, err := kubernetes.Find(os.Getenv, kubernetes.AccountDir)
	if err != nil {
		return command.UsageError("--guard-update needs Kubernetes: " + err.Error())
	}
	if err := pod.GuardUpdate(ctx, c.GuardUpdate); err != nil {
		return err
	}
	terminal.Fprintf(s.Out, "%s can be updated\n", pod.Set)
	return nil
}

// configure turns the container's variables and mounts into the flags of hopwire start.
func (c *containerCommand) configure(s *command.Streams) error {
	e, err := container.Read(os.LookupEnv)
	if err != nil {
		return command.UsageError(err.Error())
	}
	start := &c.Start
	if len(start.Files) > 0 && strings.HasSuffix("/"+start.Files[0], "/activemq") {
		if len(start.Files) > 1 && start.Files[1] != "console" {
			return command.UsageError(fmt.Sprintf("activemq %s is not supported; the container runs"+
				" activemq console, or hopwire COMMAND", start.Files[1]))
		}
		start.Files = start.Files[min(2, len(start.Files)):]
	}
	switch {
	case len(start.Files) > 1:
		return command.UsageError("a container runs one broker; name one file, or run hopwire COMMAND")
	case c.HandOver < 0:
		return command.UsageError("--hand-over must not be negative")
	case len(start.Files) == 1:
	case e.Mounted:
		start.Files = []string{e.File}
	default:
		if err := e.UseDefaultBroker(); err != nil {
			return command.UsageError(err.Error())
		}
	}
	start.OneHop = start.OneHop || !c.Routing
	start.implied = slices.Collect(maps.Keys(e.Defines))
	maps.Copy(e.Defines, start.Define)
	start.Define, start.user, start.password = e.Defines, e.User, e.Password
	start.builtIn, start.afterReady = container.DefaultBroker, container.Started+"\n"
	start.afterSetup = func(setup *hopwire.Setup) {
		file := ""
		if len(start.Files) > 0 {
			file = setup.File()
		}
		for _, line := range e.Ignored(file, setup.Folder()) {
			terminal.Fprintln(s.Out, "warning:", line)
		}
	}
	if err := c.configureHTTP(e); err != nil {
		return err
	}
	if err := c.configureJMX(e); err != nil {
		return err
	}
	for _, line := range e.Notes {
		terminal.Fprintln(s.Out, line)
	}
	return nil
}

// configureHTTP makes the web console reachable from other hosts. It never sets a default password.
func (c *containerCommand) configureHTTP(e *container.Environment) error {
	f := &c.Start.httpFlags
	ownServer := e.HasJetty && len(c.Start.Files) > 0
	if f.HTTP == nil && !ownServer {
		f.HTTP = new(container.HTTPAddress)
	}
	switch {
	case f.isHTTPOff(), ownServer && !e.HasWebUsers():
		return nil
	case f.Users != "":
		if e.HasWebUsers() {
			e.Notes = append(e.Notes, "the console's users are those of "+f.Users+", and not those of"+
				" the variables")
		}
		return nil
	case e.StockWebLogin:
		f.Stock = true
		e.Notes = append(e.Notes, "warning: ACTIVEMQ_WEB_PASSWORD is a password that everybody knows,"+
			" so anyone who reaches the console can read and delete messages; choose another")
	case e.WebUser == "":
		e.Notes = append(e.Notes, "the console has no administrator, because there is no default"+
			" password; set ACTIVEMQ_WEB_PASSWORD")
	}
	dir, err := control.PrivateDir("container")
	if err == nil {
		f.Users, err = e.WriteWebUsers(dir)
	}
	return err
}

// configureJMX gives the JMX port the user of the variables. They alone open no port.
func (c *containerCommand) configureJMX(e *container.Environment) error {
	const noEffect = "ACTIVEMQ_JMX_USER and ACTIVEMQ_JMX_PASSWORD have no effect: "
	switch f := &c.Start.jmxFlags; {
	case !e.HasJMXUser():
	case !f.servesJMX():
		e.Notes = append(e.Notes, noEffect+"there is no JMX port; set HOPWIRE_JMX=0.0.0.0:1099")
	case f.JMXPassword != "":
		e.Notes = append(e.Notes, noEffect+"the JMX port's users are those of "+f.JMXPassword)
	default:
		dir, err := control.PrivateDir("container")
		if err == nil {
			f.JMXPassword, f.JMXAccess, err = e.WriteJMXUser(dir)
		}
		return err
	}
	return nil
}

// handOverIfScaledIn empties the stopped broker if its pod will not come back.
func (c *containerCommand) handOverIfScaledIn(ctx context.Context, s *command.Streams,
	pod *kubernetes.Pod) error {
	to, err := pod.Successors(ctx)
	if err != nil {
		terminal.Fprintf(s.Err, "cannot tell whether pod %s is scaled in: %v\n", pod.Name, err)
	}
	if len(to) == 0 {
		terminal.Fprintf(s.Out, "pod %s keeps its messages for its next start\n", pod.Name)
		return nil
	}
	terminal.Fprintf(s.Out, "pod %s is scaled in, and hands over its messages\n", pod.Name)
	return c.Start.handOver(ctx, s, handover.Options{To: to, Connectors: c.PeerConnector,
		Timeout: c.HandOver, Wait: defaultHandOverWait})
}
