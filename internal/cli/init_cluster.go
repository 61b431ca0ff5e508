package cli

import (
	"context"
	"io"
	"path/filepath"
	"slices"
	"time"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/members"
	"hopwire/internal/manage/operate"
)

// createCluster is hopwire init --hosts. One host is a mesh that can grow.
func (c *initCommand) createCluster(out io.Writer) error {
	kind := cluster.Mesh
	if c.Replicated {
		kind = cluster.Replicated
	}
	now := time.Now()
	created, _, err := cluster.Create(c.Dir, kind, c.Hosts, c.Alias, now)
	if err != nil {
		return err
	}
	for _, host := range created.Hosts {
		printHostFolder(out, created, host)
	}
	applications := filepath.Join(c.Dir, "applications")
	terminal.Fprintf(out, "created %s: give it to your applications; see its README.md\n",
		applications)
	terminal.Fprintf(out, "created %s: keep it private, because it has the authority's key\n",
		filepath.Join(c.Dir, "admin"))
	terminal.Fprintln(out)
	printHowToStart(out)
	if created.Entrance != "" {
		terminal.Fprintf(out, "Point %s at a load balancer in front of all hosts. A DNS record for each"+
			" host works too, but Java clients try only the first.\n", created.Entrance)
	}
	terminal.Fprintln(out, "Then try the brokers:")
	terminal.Fprintf(out, "  . %s && hopwire verify\n",
		shellQuote(filepath.Join(applications, "env.sh")))
	terminal.Fprintln(out, "Clients connect to", created.ClientURL())
	terminal.Fprintf(out, "The console is %s, for the user %s with the password in %s\n",
		cluster.ConsoleURL(created.Hosts[0]), cluster.ConsoleUser,
		filepath.Join(c.Dir, cluster.ConsolePasswordFile))
	terminal.Fprintf(out, "Before %s, renew the certificates: hopwire init --renew %s\n",
		cluster.Expiry(now).Format(time.DateOnly), shellQuote(c.Dir))
	return nil
}

func printHostFolder(out io.Writer, c *cluster.Cluster, host string) {
	folder := filepath.Dir(filepath.Dir(c.ConfigFile(host)))
	terminal.Fprintf(out, "created %s: copy it to %s\n", folder, host)
}

func printHowToStart(out io.Writer) {
	terminal.Fprintln(out, "On each new host, in its folder:")
	terminal.Fprintln(out, "  hopwire start conf/activemq.xml")
	terminal.Fprintln(out, "or, with the Debian package or the RPM:")
	terminal.Fprintln(out, "  sudo install -o hopwire -m 600 conf/* /etc/hopwire/ &&"+
		" sudo systemctl enable --now hopwire")
}

func printReplaced(out io.Writer, r cluster.Result) {
	for _, path := range r.Replaced {
		terminal.Fprintln(out, "updated", path)
	}
	if r.Saved != "" {
		terminal.Fprintln(out, "The earlier files are in", r.Saved)
	}
}

// renewCertificates is hopwire init --renew.
func (c *initCommand) renewCertificates(out io.Writer) error {
	existing, err := cluster.Open(c.Dir)
	if err != nil {
		return err
	}
	now := time.Now()
	result, err := existing.Renew(c.Alias, now)
	if err != nil {
		return err
	}
	for _, path := range result.Created {
		terminal.Fprintln(out, "created", path)
	}
	printReplaced(out, result)
	terminal.Fprintln(out, "Copy each host.pem over the one on its host. A running broker uses it"+
		" within seconds.")
	terminal.Fprintf(out, "The new certificates last until %s. Applications need no change.\n",
		cluster.Expiry(now).Format(time.DateOnly))
	return nil
}

// addHosts is hopwire init --add.
func (c *initCommand) addHosts(ctx context.Context, out io.Writer) error {
	existing, err := cluster.Open(c.Dir)
	if err != nil {
		return err
	}
	older := slices.Clone(existing.Hosts)
	result, err := existing.Add(c.Add, time.Now())
	if err != nil {
		return err
	}
	added := existing.Hosts[len(older):]
	for _, host := range added {
		printHostFolder(out, existing, host)
	}
	printReplaced(out, result)
	terminal.Fprintln(out)
	advice := "Clients use the new hosts once they have this URL, and the old one goes on working:"
	if existing.Kind == cluster.Replicated {
		c.tellGroup(ctx, out, older, added)
		terminal.Fprintln(out, "Copy members.properties to the other hosts too. They need no restart.")
		if len(existing.Hosts)%2 == 0 {
			terminal.Fprintln(out, "An even number of members survives no more failures than one"+
				" less; add another host, or remove one.")
		}
	}
	switch {
	case existing.Entrance != "":
		advice = "Once the new hosts run, add them to the load balancer or the DNS records of " +
			existing.Entrance + ". Clients keep their URL:"
	case existing.Kind == cluster.Replicated && !existing.RelayClients:
		advice = "BEFORE you start a new host, give all clients this URL, because that host can" +
			" become the master:"
	}
	terminal.Fprintln(out, advice)
	terminal.Fprintln(out, " ", existing.ClientURL())
	printHowToStart(out)
	return nil
}

// tellGroup adds members to a running group, through the HTTP ports of its hosts. A failure is no
// error of the command, because the group may never have been started.
func (c *initCommand) tellGroup(ctx context.Context, out io.Writer, running, added []string) {
	remote := remoteFlags{User: cluster.ConsoleUser, CA: filepath.Join(c.Dir, cluster.CAFile),
		PasswordFile: filepath.Join(c.Dir, cluster.ConsolePasswordFile)}
	for _, host := range running {
		remote.URLs = append(remote.URLs, cluster.ConsoleURL(host))
	}
	for i, host := range added {
		add := membersCommand{brokerFlag: brokerFlag{remoteFlags: remote},
			Request: members.Request{Action: string(operate.AddMember),
				Address: cluster.MemberAddress(host)}}
		if err := add.Run(ctx, &command.Streams{Out: io.Discard, Err: io.Discard}); err != nil {
			terminal.Fprintf(out, "The group was NOT told of %s: %v\n", host, err)
			terminal.Fprintln(out, "Unless the group has never been started, run this on a member:")
			for _, host := range added[i:] {
				terminal.Fprintln(out, "  hopwire members add", shellQuote(cluster.MemberAddress(host)))
			}
			return
		}
		terminal.Fprintf(out, "The running group has added %s, which votes once it has caught up.\n",
			host)
	}
}
