package cli

import (
	"context"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
)

// createCluster is hopwire init --hosts. One host is a mesh that can grow.
func (c *initCommand) createCluster(out io.Writer) error {
	kind := cluster.Mesh
	if c.Replicated {
		kind = cluster.Replicated
	}
	now := time.Now()
	created, result, err := cluster.Create(c.Dir, kind, c.Hosts, c.SecondSite, c.Alias, c.Balancer,
		now)
	if err != nil {
		return err
	}
	for _, host := range created.Hosts {
		printHostFolder(out, created, host)
	}
	terminal.Fprintf(out, "created %s: edit users, permissions and limits here\n",
		filepath.Join(c.Dir, cluster.SharedFolder))
	applications := filepath.Join(c.Dir, "applications")
	terminal.Fprintf(out, "created %s: give it to your applications; see its README.md\n",
		applications)
	terminal.Fprintf(out, "created %s: keep it private, because it has the CA's key\n",
		filepath.Join(c.Dir, "admin"))
	if list := filepath.Join(c.Dir, ".gitignore"); !slices.Contains(result.Created, list) {
		terminal.Fprintf(out, "warning: %s exists, and was left as it is; before you commit, make it"+
			" ignore the secrets, as that of a new directory does\n", list)
	}
	terminal.Fprintln(out)
	printHowToStart(out, created)
	if created.Entrance != "" {
		terminal.Fprintf(out, "Point %s at a load balancer in front of all hosts. A DNS record for each"+
			" host works too, but Java clients try only the first.\n", created.Entrance)
	}
	if len(c.Balancer) > 0 {
		terminal.Fprintln(out, "Make the load balancer send the PROXY protocol to all ports except 8161;"+
			" in HAProxy, with send-proxy-v2.")
	}
	terminal.Fprintln(out, "Then try the brokers:")
	terminal.Fprintf(out, "  . %s && hopwire verify\n",
		shellQuote(filepath.Join(applications, "env.sh")))
	printURL(out, created.ClientURL())
	terminal.Fprintf(out, "The console is %s, for the user %s with the password in %s\n",
		cluster.ConsoleURL(created.Hosts[0]), cluster.ConsoleUser,
		filepath.Join(c.Dir, cluster.ConsolePasswordFile))
	terminal.Fprintf(out, "Before %s, renew the certificates: hopwire init --renew %s\n",
		cluster.Expiry(now).Format(time.DateOnly), shellQuote(c.Dir))
	return nil
}

func printHostFolder(out io.Writer, c *cluster.Cluster, host string) {
	folder := filepath.Dir(filepath.Dir(c.ConfigFile(host)))
	terminal.Fprintf(out, "created %s: the files of %s\n", folder, host)
}

func printHowToStart(out io.Writer, c *cluster.Cluster) {
	for _, host := range c.ClientHosts() {
		if strings.Contains(host, ":") {
			terminal.Fprintf(out, "warning: ActiveMQ's Java client cannot use TLS with an IPv6 address"+
				" such as %s; for Java applications, give the hosts by their DNS names\n", host)
			break
		}
	}
	printHowToDeploy(out, c)
	terminal.Fprintln(out, "To run a new host without the package, in its directory:")
	terminal.Fprintln(out, "  hopwire start conf/activemq.xml")
}

func printHowToDeploy(out io.Writer, c *cluster.Cluster) {
	if !c.IsTrial() {
		terminal.Fprintln(out, "To install the files on hosts with the Debian package or the RPM:")
		terminal.Fprintln(out, "  hopwire deploy", shellQuote(c.Dir))
	}
}

func warnOfEvenSite(out io.Writer, c *cluster.Cluster) {
	if len(c.FirstSite())%2 == 0 {
		terminal.Fprintln(out, "An even number of voters survives no more failures than one"+
			" less; add another host, or remove one.")
	}
}

func printChanges(out io.Writer, r cluster.Result) {
	for _, path := range r.Created {
		terminal.Fprintln(out, "created", path)
	}
	printReplaced(out, r)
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
func (c *initCommand) renewCertificates(out io.Writer, existing *cluster.Cluster) error {
	now := time.Now()
	result, err := existing.Renew(c.Alias, now)
	if err != nil {
		return err
	}
	printChanges(out, result)
	terminal.Fprintf(out, "A running broker uses its new %s within seconds.\n", existing.KeyFile())
	printHowToDeploy(out, existing)
	terminal.Fprintf(out, "The new certificates last until %s. Applications need no change.\n",
		cluster.Expiry(now).Format(time.DateOnly))
	return nil
}

// replaceAuthority is hopwire init --new-authority.
func (c *initCommand) replaceAuthority(out io.Writer, existing *cluster.Cluster) error {
	result, err := existing.NewAuthority(time.Now())
	if err != nil {
		return err
	}
	printChanges(out, result)
	terminal.Fprintln(out, "The hosts keep their certificates, so applications go on working.")
	printHowToDeploy(out, existing)
	if existing.IsMigrated() { // only the console uses its authority
		return nil
	}
	terminal.Fprintf(out, "BEFORE you renew a certificate or add a host, give all applications the"+
		" new ca.pem or truststore.p12 from %s, and repeat hopwire init --link for each cluster that"+
		" dials this one.\n", filepath.Join(c.Dir, "applications"))
	return nil
}

// linkClusters is hopwire init --link.
func (c *initCommand) linkClusters(out io.Writer, spoke *cluster.Cluster) error {
	hub, err := cluster.Open(*c.Link)
	if err == nil {
		err = hub.RefuseMigrated()
	}
	if err != nil {
		return err
	}
	link, err := spoke.Link(hub, time.Now())
	if err != nil {
		return err
	}
	for _, result := range []cluster.Result{link.Spoke, link.Hub} {
		printChanges(out, result)
	}
	terminal.Fprintln(out)
	if link.Renamed != "" {
		terminal.Fprintf(out, "The name of %s was taken in that network, so its brokerName is now %s."+
			" Its brokers will restart, and keep their messages.\n", c.Dir, link.Renamed)
	}
	if link.SharesClients {
		terminal.Fprintln(out, "warning: both clusters have roamingClients, so they share their client"+
			" ids and durable subscriptions; give both the same users, or remove that setting from one")
	}
	terminal.Fprintf(out, "%s dials port 61617 of %s, as the user %s. All queues and topics cross in"+
		" both directions.\n", c.Dir, strings.Join(hub.Hosts, ", "), link.User)
	printHowToDeploy(out, hub)
	if !spoke.IsTrial() {
		terminal.Fprintln(out, "  hopwire deploy", shellQuote(c.Dir))
	}
	terminal.Fprintln(out, "Then try both clusters together:")
	// A durable subscription does not follow its client to the other cluster.
	terminal.Fprintf(out, "  . %s && hopwire verify --only"+
		" queue,transactions,groups,requests,virtual-topic,scheduled\n", shellQuote(link.Script))
	return nil
}

// addHosts is hopwire init --add, and --second-site for a group that exists.
func (c *initCommand) addHosts(ctx context.Context, out io.Writer,
	existing *cluster.Cluster) error {
	older := slices.Clone(existing.Hosts)
	var result cluster.Result
	var err error
	if len(c.SecondSite) > 0 {
		result, err = existing.AddSecondSite(c.SecondSite, time.Now())
	} else {
		result, err = existing.Add(c.Add, time.Now())
	}
	if err != nil {
		return err
	}
	added := existing.Hosts[len(older):]
	for _, host := range added {
		printHostFolder(out, existing, host)
	}
	printReplaced(out, result)
	terminal.Fprintln(out)
	advice := "Clients use the new hosts once they have their new URL. The old one goes on working."
	if existing.Kind == cluster.Replicated {
		addMembers(ctx, out, existing, added)
		warnOfEvenSite(out, existing)
	}
	switch {
	case existing.Entrance != "":
		advice = "Once the new hosts run, add them to the load balancer or the DNS records of " +
			existing.Entrance + ". Clients keep their URL."
	case existing.Kind == cluster.Replicated && !existing.RelayClients:
		advice = "BEFORE you start a new host, give all clients their new URL, because that host can" +
			" become the master."
	}
	terminal.Fprintln(out, advice)
	printURL(out, existing.ClientURL())
	printHowToStart(out, existing)
	return nil
}

// removeHosts is hopwire init --remove. The group comes first, because it may refuse.
func (c *initCommand) removeHosts(ctx context.Context, out io.Writer,
	existing *cluster.Cluster) error {
	leaving, err := existing.Removable(c.Remove)
	if err != nil {
		return initError(err)
	}
	if existing.Kind == cluster.Replicated {
		err = removeMembers(ctx, out, existing, leaving)
	}
	if err != nil {
		return err
	}
	result, err := existing.Remove(leaving, time.Now())
	if err != nil {
		return initError(err)
	}
	printReplaced(out, result)
	terminal.Fprintln(out)
	terminal.Fprintf(out, "Unless you have done so, run this on %s:\n", strings.Join(leaving, ", "))
	terminal.Fprintln(out, "  sudo systemctl disable --now hopwire")
	if existing.Kind == cluster.Replicated {
		warnOfEvenSite(out, existing)
	} else {
		terminal.Fprintln(out, "  sudo hopwire hand-over --peer-connector mesh /etc/hopwire/activemq.xml")
		terminal.Fprintln(out, "Keep the disk until its store is empty. For a dead host, use hopwire"+
			" retire.")
	}
	printHowToDeploy(out, existing)
	printURL(out, existing.ClientURL())
	return nil
}

// updateFolders is hopwire init --update.
func (c *initCommand) updateFolders(out io.Writer, existing *cluster.Cluster) error {
	result, err := existing.Update(time.Now())
	if err != nil {
		return err
	}
	printChanges(out, result)
	terminal.Fprintln(out, "The hosts' directories have the files of",
		filepath.Join(c.Dir, cluster.SharedFolder))
	return nil
}
