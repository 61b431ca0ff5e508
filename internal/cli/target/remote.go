package target

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"hopwire/internal/cli/command"
	"hopwire/internal/config/startscript"
	"hopwire/internal/manage/control"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// Remote are the options that select brokers by the URL of their HTTP port.
type Remote struct {
	URLs         []string `name:"url" sep:"none" placeholder:"URL" help:"@urlFlag"`
	User         string   `placeholder:"USER" help:"The user for --url. Default: $HOPWIRE_USER."`
	PasswordFile string   `placeholder:"FILE" help:"@passwordFileFlag"`
	CA           string   `name:"ca" aliases:"trustStore" placeholder:"FILE" help:"@caFlag"`
	// Password is hidden because ps shows it. It is there for the habit from hopwire producer.
	Password string `hidden:""`
}

// isURL distinguishes a URL from a broker's name, which has no slash.
func isURL(text string) bool { return strings.Contains(text, "://") }

// dial returns the brokers at some URLs, and pings each.
func (f Remote) dial(ctx context.Context, urls []string) ([]*Broker, error) {
	out, err := f.brokersAt(urls)
	if len(out) == 0 {
		return nil, err
	}
	Concurrently(ctx, out, func(ctx context.Context, a *Broker) {
		a.Presence, a.Err = a.Identify(ctx)
	})
	return out, ctx.Err()
}

// otherMembersWait is how long DialCluster waits for further answers after that of a member.
const otherMembersWait = 2 * time.Second

// DialCluster is dial for the hosts of one cluster. Any member of a group can stand for the
// others, so a lost site does not hold the command up.
func (f Remote) DialCluster(ctx context.Context, urls []string) ([]*Broker, error) {
	out, err := f.brokersAt(urls)
	if err != nil {
		return nil, err
	}
	pings, cancel := context.WithCancel(ctx)
	defer cancel()
	Concurrently(pings, out, func(ctx context.Context, a *Broker) {
		a.Presence, a.Err = a.Identify(ctx)
		if a.Err == nil && a.Presence.Group != nil {
			time.AfterFunc(otherMembersWait, cancel)
		}
	})
	return out, ctx.Err()
}

// brokersAt returns the brokers at some URLs, and connects to none.
func (f Remote) brokersAt(urls []string) (out []*Broker, err error) {
	if len(urls) == 0 {
		if f.User+f.Password+f.PasswordFile+f.CA != "" {
			err = command.UsageError("a login and --ca are for a remote broker; add --url URL")
		}
		return nil, err
	}
	password, err := f.password()
	if err != nil {
		return nil, err
	}
	for _, text := range urls {
		u, err := f.parse(text, password)
		if err != nil {
			return nil, err
		}
		config, err := f.tlsFor(u)
		if err != nil {
			return nil, err
		}
		c := control.DialURL(u, config)
		if !slices.ContainsFunc(out, func(a *Broker) bool { return a.URL == c.URL }) {
			out = append(out, &Broker{Client: c, named: true})
		}
	}
	return out, nil
}

func (f Remote) password() (string, error) {
	if f.PasswordFile == "" {
		return cmp.Or(f.Password, os.Getenv("HOPWIRE_PASSWORD")), nil
	}
	return command.ReadPassword(f.PasswordFile)
}

// parse returns a URL with its login. An error does not repeat the text, which may have a password.
func (f Remote) parse(text, password string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
		strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
		return nil, command.UsageError("a broker's URL is that of its HTTP port, such as" +
			" http://HOST:8161 or https://USER@HOST:8161; put the password in HOPWIRE_PASSWORD")
	}
	if own, has := u.User.Password(); has {
		password = own
	}
	if user := cmp.Or(u.User.Username(), f.User, os.Getenv("HOPWIRE_USER")); user != "" {
		u.User = url.UserPassword(user, password)
	}
	return u, nil
}

// tlsFor returns the TLS configuration for a URL. As for the other commands, the javax.net.ssl
// properties in the environment supply what no flag does.
func (f Remote) tlsFor(u *url.URL) (*tls.Config, error) {
	if u.Scheme != "https" {
		if f.CA != "" {
			return nil, command.UsageError("--ca needs a URL with https://; this one is not encrypted")
		}
		return nil, nil
	}
	property := func(name string) string {
		return startscript.Property("javax.net.ssl." + name)
	}
	trusted := cmp.Or(f.CA, os.Getenv(adminCAVariable), property("trustStore"))
	keys, err := keystore.Open(keystore.Files{TrustStore: trusted,
		TrustStorePassword: property("trustStorePassword"), KeyStore: property("keyStore"),
		KeyStorePassword: property("keyStorePassword")})
	if err != nil {
		return nil, command.FileError{Err: err}
	}
	c := keys.Credentials()
	return &tls.Config{RootCAs: c.Trusted, Certificates: c.Certificates}, nil
}

// Find returns the selected brokers, at least one, and pings each. missing reports the named
// brokers that are not running. With a URL, brokers on this machine must be named to be selected.
func (f Flags) Find(ctx context.Context) (out []*Broker, missing, err error) {
	defer func() { assignMasters(out) }()
	if f.usesAdminURL() {
		out, err = f.findAtAdminURL(ctx)
		return out, nil, err
	}
	urls := slices.Concat(f.URLs, slices.DeleteFunc(slices.Clone(f.Broker),
		func(name string) bool { return !isURL(name) }))
	f.Broker = slices.DeleteFunc(slices.Clone(f.Broker), isURL)
	remote, err := f.dial(ctx, urls)
	if err != nil || len(urls) > 0 && len(f.Broker) == 0 && f.PID == 0 && f.DataDir == nil {
		return remote, nil, err
	}
	out, missing, err = f.findLocal(ctx)
	if len(remote) > 0 && len(out) == 0 {
		missing, err = errors.Join(missing, err), nil
	}
	return append(out, remote...), missing, err
}

// Named reports whether brokers were selected by name or URL.
func (f Flags) Named() bool { return len(f.Broker)+len(f.URLs) > 0 }
