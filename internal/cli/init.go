package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/alecthomas/kong"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/scaffold"
)

// initCommand is hopwire init.
type initCommand struct {
	Dir string `arg:"" name:"dir" help:"The directory for the files. It is created if needed."`

	Replicated bool     `xor:"task" help:"Write the files of members that replicate one store."`
	Mesh       bool     `xor:"task" help:"Write the files of brokers that are bridged. Needs --hosts."`
	Hosts      nameList `placeholder:"HOST,..." help:"@initHosts"`
	SecondSite nameList `placeholder:"HOST,..." help:"@initSecondSite"`
	Alias      nameList `placeholder:"NAME,..." help:"@initAlias"`
	Balancer   nameList `placeholder:"IP,..." help:"@initBalancer"`
	Add        nameList `xor:"task" placeholder:"HOST,..." help:"Add hosts to the cluster."`
	Remove     nameList `xor:"task" placeholder:"HOST,..." help:"Remove hosts from the cluster."`
	Renew      bool     `xor:"task" help:"Renew the certificates of the cluster in DIR."`
	Update     bool     `xor:"task" help:"Copy the files of DIR/shared into the hosts' directories."`

	Link         *string `xor:"task" placeholder:"HUB" help:"@initLink"`
	NewAuthority bool    `xor:"task" help:"Replace the certificate authority, if its key is lost."`
}

// nameList is the names of a flag that can be repeated, and takes several between commas.
type nameList []string

// Decode implements kong.MapperValue. It refuses an empty list, as from an unset variable, which
// would select another task.
func (l *nameList) Decode(ctx *kong.DecodeContext) error {
	var text string
	if err := ctx.Scan.PopValueInto("value", &text); err != nil {
		return err
	}
	names := strings.Fields(strings.ReplaceAll(text, ",", " "))
	if len(names) == 0 {
		return errors.New("the list is empty; write it as mq1,mq2,mq3")
	}
	*l = append(*l, names...)
	return nil
}

// Run writes a new configuration, or changes that of a cluster.
func (c *initCommand) Run(ctx context.Context, s *command.Streams) error {
	hasHosts := len(c.Hosts) > 0
	hasSite := len(c.SecondSite) > 0
	changes := len(c.Add) > 0 || len(c.Remove) > 0 || c.Renew || c.Update || c.Link != nil ||
		c.NewAuthority
	switch {
	case c.Dir == "":
		return command.UsageError("the directory name is empty; use . for the current directory")
	case hasHosts && changes:
		return command.UsageError("--hosts is for a new cluster; an existing one knows its hosts")
	case hasSite && changes:
		return command.UsageError("--second-site adds hosts by itself; make one change at a time")
	case len(c.Alias) > 0 && !hasHosts && !c.Renew:
		return command.UsageError("--alias needs --hosts or --renew")
	case len(c.Balancer) > 0 && !hasHosts:
		return command.UsageError("--balancer needs --hosts; in an existing cluster, add" +
			" proxyProtocolFrom to the transport connectors in shared/activemq.xml")
	case c.Mesh && !hasHosts:
		return command.UsageError("--mesh needs the machines' names, as in --hosts mq1,mq2,mq3")
	case len(c.Hosts) > 1 && !c.Mesh && !c.Replicated:
		return command.UsageError("say how the hosts work together: --replicated, so that messages" +
			" survive the loss of a host, or --mesh, so that the hosts share the load")
	case hasHosts:
		return initError(c.createCluster(s.Out))
	case !changes && !hasSite:
		return initError(c.writeLocal(s.Out))
	}
	existing, err := cluster.Open(c.Dir)
	if err == nil && !c.Update && !c.Renew && !c.NewAuthority {
		err = existing.RefuseMigrated()
	}
	switch {
	case err != nil:
	case len(c.Add) > 0 || hasSite:
		err = c.addHosts(ctx, s.Out, existing)
	case len(c.Remove) > 0:
		return c.removeHosts(ctx, s.Out, existing)
	case c.Link != nil:
		err = c.linkClusters(s.Out, existing)
	case c.NewAuthority:
		err = c.replaceAuthority(s.Out, existing)
	case c.Update:
		err = c.updateFolders(s.Out, existing)
	case c.Renew:
		err = c.renewCertificates(s.Out, existing)
	}
	return initError(err)
}

// initError gives an error its kind, and so its exit code.
func initError(err error) error {
	if at, ok := errors.AsType[*os.PathError](err); ok && errors.Is(err, os.ErrExist) {
		return command.UsageError(at.Path + " already exists, so nothing was written; choose another" +
			" directory, or move that away")
	}
	if _, ok := errors.AsType[cluster.InputError](err); ok {
		return command.UsageError(err.Error())
	}
	if err != nil {
		return command.FileError{Err: fmt.Errorf("cannot write the configuration: %w", err)}
	}
	return nil
}

// writeLocal writes the files of brokers that listen on loopback only.
func (c *initCommand) writeLocal(out io.Writer) error {
	write := scaffold.Write
	if c.Replicated {
		write = scaffold.WriteGroup
	}
	paths, err := write(c.Dir)
	if err != nil {
		return err
	}
	for _, path := range paths {
		terminal.Fprintln(out, "created", path)
	}
	if !c.Replicated {
		terminal.Fprintln(out, "To run the broker: hopwire start", paths[0])
		return nil
	}
	terminal.Fprintln(out, "To run the group, start each member in a process of its own:")
	for _, path := range paths {
		terminal.Fprintln(out, "  hopwire start", shellQuote(path))
	}
	printURL(out, scaffold.GroupURL())
	terminal.Fprintln(out, "This group is a trial on one machine. For real machines, add --hosts.")
	return nil
}

func printURL(out io.Writer, url string) {
	terminal.Fprintln(out, "Clients connect to", url)
}
