package server

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/manage/operate"
	"hopwire/internal/netio/address"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/web"
)

// HTTPOptions say where and to whom a broker serves its console, API and metrics. The zero value
// opens no port.
type HTTPOptions struct {
	// Address is PORT (on loopback), HOST, HOST:PORT or https://HOST:PORT. Port 0 is any free one; to
	// any other, Options.Position is added. It replaces the ports of a jetty.xml. If it cannot be
	// served, the broker does not start.
	Address string
	// AnyPort chooses a free port if that of Address is taken.
	AnyPort bool
	// FromFile uses the ports, key store and users of the jetty.xml that the configuration imports.
	// If they cannot be served, the broker logs a warning and runs without HTTP.
	FromFile bool

	// Users is the path of a file with lines NAME: PASSWORD, ROLE. Users with the role admin may
	// change the broker. Other roles are groups of the authorization map, and hopwire-operator lets a
	// user act on its destinations. An address other than loopback needs users.
	Users string
	// Realm names a realm of login.config that checks the logins in place of Users. Its groups admin
	// and admins may change the broker, and viewer and viewers may read.
	Realm string
	// StockPasswords accepts ActiveMQ's well-known passwords, such as admin, from other machines.
	StockPasswords bool
	// KeyStore is the path of a JKS, PKCS#12 or PEM file, and turns on TLS. KeyFile has the private
	// key if a PEM file has only certificates.
	KeyStore, KeyStorePassword, KeyFile string
	// Hosts are further names by which browsers reach the broker, such as that of a proxy.
	Hosts []string
	// PublicURL is the address by which the consoles of other brokers link to this one's. The default
	// is that of the port, with the machine's name if it listens on all addresses.
	PublicURL string
	// Peers is the path of a file with the HTTP addresses of the other brokers, one on each line. To
	// manage all brokers at once, this broker passes an operator's login to those addresses only. The
	// default is http-peers.txt beside the configuration file.
	Peers string
	// Messages serves /api/message, which sends and consumes messages.
	Messages bool
	// MessageSessions lets a cookie keep a topic's consumer between the requests to /api/message, as
	// in ActiveMQ. Without it, only the parameter clientId does. It implies Messages.
	MessageSessions bool
	// FileServer is the folder of /fileserver, which keeps the bodies of blob messages and needs a
	// login. It replaces that of a jetty.xml. FileServerLimit is the size of the largest file in
	// bytes; 0 means 1 GiB.
	FileServer      string
	FileServerLimit int64

	// NetworkConsole is the address of a second port, written as Address is. That port has TLS, users
	// and peers of its own, in the files network-console* beside the configuration file. None of the
	// other options applies to it. If it cannot be served, the broker does not start.
	NetworkConsole string
}

const (
	defaultHTTPPort = 8161
	loopback        = "127.0.0.1"
)

// correctNotices rewrites the notice about an unusable jetty.xml if Address opens a port anyway.
func (o HTTPOptions) correctNotices(c *config.Config) {
	for i := range c.Notices {
		n := &c.Notices[i]
		if o.Address != "" && n.Consequence == config.WebPortClosed {
			n.Impact, n.Fix = config.Differs, ""
			n.Consequence = "the web server has the address " + address.Shown(o.Address) +
				", and none of that file's settings or users"
		}
	}
}

// httpPlan joins the options with the file's web server. It returns nil if there is nothing to
// serve. An error is a mistake in the options.
func (s *Setup) httpPlan() (plan *config.Web, warnings []string, err error) {
	o := &s.options.HTTP
	if _, err := operate.ParseConsoleURL(o.PublicURL); err != nil && o.PublicURL != "" {
		return nil, nil, fmt.Errorf("%w: --http-public-url: %w", ErrRefused, err)
	}
	plan = s.httpUsers()
	if o.FileServer != "" {
		files := *cmp.Or(plan.Files, &config.WebFiles{})
		files.Dir, plan.Files = o.FileServer, &files
		if !plan.HasLogin() {
			return nil, nil, fmt.Errorf("%w: --http-fileserver needs a login; add --http-users FILE",
				ErrRefused)
		}
		for _, file := range []string{s.File(), plan.Users, o.KeyStore, o.KeyFile, o.Peers} {
			if isIn(files.Dir, file) {
				return nil, nil, fmt.Errorf("%w: --http-fileserver %s: an upload could replace %s;"+
					" name a directory of its own", ErrRefused, files.Dir, filepath.Base(file))
			}
		}
	}
	if o.Address != "" {
		port, err := s.httpPort(plan)
		if err != nil {
			return nil, nil, fmt.Errorf("%w: --http %s: %w", ErrRefused, address.Shown(o.Address), err)
		}
		plan.Ports, plan.Clients = []config.WebPort{port}, config.WebClients{}
		plan.PublicURL = "" // the file's names the file's port
	}
	plan.PublicURL = cmp.Or(o.PublicURL, plan.PublicURL)
	if len(plan.Ports) == 0 {
		return nil, nil, nil
	}
	if !plan.IsLoopback() && !plan.HasLogin() {
		warnings = append(warnings, fmt.Sprintf("%s: the web server has no login, so it listens on %s"+
			" only; add --http-users FILE to serve other machines", plan.Pos, loopback))
	}
	// Any user of the machine can pose as the proxy that Hosts names.
	isOpen := !s.config.Broker().DemandsLogins() || len(o.Hosts) > 0
	if !plan.HasLogin() && s.config.Broker().Authenticates() && isOpen {
		warnings = append(warnings, "clients must log in, but the HTTP port has no login, so any user of"+
			" this machine can read and delete messages; add --http-users FILE")
	}
	plan.Ports = plan.ServedPorts()
	for i := range plan.Ports {
		if o.KeyStore != "" {
			plan.Ports[i].Keys = &keystore.Files{KeyStore: o.KeyStore,
				KeyStorePassword: o.KeyStorePassword, KeyFile: o.KeyFile}
		}
	}
	return plan, warnings, nil
}

// httpUsers returns a copy of the file's web server, with the users that the options name.
func (s *Setup) httpUsers() *config.Web {
	o := &s.options.HTTP
	plan := &config.Web{}
	if file := s.config.Web; o.FromFile && file != nil {
		*plan = *file
	}
	if o.Users != "" {
		plan.Users, plan.JAAS = o.Users, nil
		plan.Admins, plan.Readers = []string{"admin", "admins"}, []string{web.AnyRole}
	}
	if o.Realm != "" {
		plan.Users, plan.JAAS = "", s.config.WebRealm
		plan.Admins, plan.Readers = []string{"admin", "admins"}, []string{"viewer", "viewers"}
	}
	return plan
}

// isIn reports whether a file exists directly in dir, by whichever path.
func isIn(dir, file string) bool {
	inDir, errInDir := os.Stat(filepath.Join(dir, filepath.Base(file)))
	named, errNamed := os.Stat(file)
	return errInDir == nil && errNamed == nil && os.SameFile(inDir, named)
}

// httpPort returns the port of HTTPOptions.Address.
func (s *Setup) httpPort(plan *config.Web) (config.WebPort, error) {
	p, secure, err := parseHTTPAddress(s.options.HTTP.Address)
	if p.Port != 0 {
		p.Port += s.options.Position
	}
	switch {
	case err != nil:
		return p, err
	case p.Port > math.MaxUint16:
		return p, fmt.Errorf("the port must be at most %d", math.MaxUint16)
	case !p.IsLoopback() && !plan.HasLogin():
		return p, errors.New("an address that other machines can reach needs a login; add --http-users" +
			" FILE, or use " + loopback)
	case !secure || s.options.HTTP.KeyStore != "":
		return p, nil
	}
	for _, other := range plan.Ports {
		if other.Keys != nil {
			p.Keys, p.TLS = other.Keys, other.TLS
			return p, nil
		}
	}
	if p.Keys = &s.config.Broker().TLS; p.Keys.KeyStore == "" {
		return p, errors.New("there is no key store; add --http-key-store FILE")
	}
	return p, nil
}

func parseHTTPAddress(text string) (p config.WebPort, secure bool, err error) {
	p, scheme, ok := parseAddress(text, defaultHTTPPort)
	if !ok || scheme != "" && scheme != "http" && scheme != "https" {
		return p, false, errors.New("write PORT, HOST:PORT, https://HOST:PORT or off")
	}
	return p, scheme == "https", nil
}

// parseAddress parses PORT, which is on loopback, or [SCHEME://]HOST[:PORT].
func parseAddress(text string, defaultPort int) (p config.WebPort, scheme string, ok bool) {
	if strings.Trim(text, "0123456789") == "" {
		text = loopback + ":" + text
	} else if ip, err := netip.ParseAddr(text); err == nil && ip.Is6() {
		text = "[" + text + "]"
	}
	if !strings.Contains(text, "://") {
		text = "//" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil || len(u.RequestURI()) > 1 {
		return p, "", false
	}
	p.Host = u.Hostname()
	p.Port, err = strconv.Atoi(cmp.Or(u.Port(), strconv.Itoa(defaultPort)))
	return p, u.Scheme, err == nil
}

// servedHTTP returns the plan, or nil if it has a mistake. Check reports that.
func (s *Setup) servedHTTP() *config.Web {
	if plan, _, _ := s.httpPlan(); plan != nil {
		if _, err := configcheck.WebFiles(plan, true); err == nil {
			return plan
		}
	}
	return nil
}

// HTTPURLs returns the addresses at which the broker will serve HTTP.
func (s *Setup) HTTPURLs() (urls []string) {
	console, _ := s.networkConsolePlan() // Check reports a mistake
	for _, plan := range []*config.Web{s.servedHTTP(), console} {
		if plan == nil {
			continue
		}
		for _, p := range plan.Ports {
			urls = append(urls, p.URL())
		}
	}
	return urls
}
