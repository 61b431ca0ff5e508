package messaging

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// This file lets the commands that connect as a client take --broker NAME, like all others.

// loginFlags are the login of a command that connects as a client.
type loginFlags struct {
	User         string `name:"user" placeholder:"NAME" help:"User name."`
	Password     string `name:"password" placeholder:"PASSWORD" help:"Password."`
	PasswordFile string `placeholder:"FILE" help:"A file with the password, which ps cannot show."`
}

// readPassword puts the content of --password-file into Password.
func (f *loginFlags) readPassword() (err error) {
	switch {
	case f.PasswordFile == "":
		return nil
	case f.Password != "":
		return command.UsageError("--password and --password-file exclude each other")
	}
	f.Password, err = command.ReadPassword(f.PasswordFile)
	f.PasswordFile = ""
	return err
}

// isDefaultURL reports whether a command's URL is the one that it has without --brokerUrl.
func isDefaultURL(url string) bool { return url == cmp.Or(os.Getenv(urlVariable), LocalURL) }

// chooseURL returns the URL of the broker that --broker names, or else that of --brokerUrl.
func chooseURL(ctx context.Context, name *string, url string) (string, error) {
	switch {
	case name == nil:
		return url, nil
	case !isDefaultURL(url):
		return "", command.UsageError("--broker and --brokerUrl exclude each other")
	}
	return urlOfBroker(ctx, *name)
}

// knownHost returns the address of urlVariable that has a name as its host, or "".
func knownHost(name string) string {
	for _, address := range addressesIn(os.Getenv(urlVariable)) {
		if u, err := url.Parse(address); err == nil && strings.EqualFold(u.Hostname(), name) {
			return address
		}
	}
	return ""
}

// isClientURL reports whether the value of --broker is a URL for clients, such as tcp://HOST:61616.
func isClientURL(name string) bool {
	return strings.Contains(name, "://") && !strings.HasPrefix(strings.ToLower(name), "http")
}

// urlOfBroker returns the OpenWire URL of a broker. It finds the broker as hopwire status does, or
// else among the hosts of urlVariable, which is all that an application's environment has.
func urlOfBroker(ctx context.Context, name string) (string, error) {
	switch {
	case name == "": // probably an unset shell variable
		return "", command.UsageError("--broker is empty")
	case isClientURL(name):
		return name, nil
	}
	a, err := target.Flags{Broker: []string{name}}.FindOne(ctx)
	if err != nil && knownHost(name) != "" {
		return knownHost(name), nil
	}
	if err != nil {
		return "", err
	}
	status, err := a.PartialStatus(ctx, operate.StatusQuery{})
	if err != nil {
		return "", err
	}
	urls := openWireURLs(status.Connectors, machineOf(a))
	// The login and the trust store of the environment are only for its own addresses.
	known := addressesIn(os.Getenv(urlVariable))
	i := slices.IndexFunc(urls, func(url string) bool { return slices.Contains(known, url) })
	if len(urls) == 0 {
		return "", message.Errorf(message.Unavailable, "broker %s has no transport connector for"+
			" OpenWire over tcp:// or ssl://", a.Name)
	}
	return urls[max(i, 0)], nil
}

// machineOf returns the host name by which this command can reach a broker's machine.
func machineOf(a *target.Broker) string {
	if a.ThroughSlave {
		if host, _, err := net.SplitHostPort(a.Presence.Group.Master); err == nil {
			return host
		}
	}
	if u, err := url.Parse(a.URL); err == nil && u.Hostname() != "" {
		return u.Hostname()
	}
	return "localhost"
}

// openWireSchemes maps the schemes of the connectors that speak OpenWire to those of a client.
var openWireSchemes = map[string]string{
	"tcp": "tcp", "nio": "tcp", "auto": "tcp", "auto+nio": "tcp",
	"ssl": "ssl", "nio+ssl": "ssl", "auto+ssl": "ssl", "auto+nio+ssl": "ssl",
}

// openWireURLs returns the URLs at which a broker's connectors may be reached, the likeliest first.
func openWireURLs(connectors []manage.Connector, machine string) (urls []string) {
	for _, c := range connectors {
		u, err := url.Parse(c.Address)
		if err != nil || openWireSchemes[u.Scheme] == "" {
			continue
		}
		hosts := []string{u.Hostname(), machine}
		if ip, _ := netip.ParseAddr(u.Hostname()); ip.IsUnspecified() || u.Hostname() == "" {
			hosts = hosts[1:]
		}
		for _, host := range hosts {
			urls = append(urls,
				openWireSchemes[u.Scheme]+"://"+strings.ToLower(net.JoinHostPort(host, u.Port())))
		}
	}
	return urls
}
