package config

import (
	"cmp"
	"slices"
	"strconv"

	"hopwire/internal/config/finding"
	"hopwire/internal/config/jettyxml"
	"hopwire/internal/config/spring"
)

// Web is ActiveMQ's web server, as jetty.xml describes it.
type Web struct {
	Pos   Pos
	Ports []WebPort
	// At most one of Users, the path of a jetty-realm.properties, and JAAS is set. With neither, the
	// file asks for no login.
	Users string
	JAAS  *JAAS
	// Admins are the roles that may change the broker, and Readers those that may only read. "*" is
	// any user.
	Admins, Readers []string
	Clients         WebClients
	HasAPI          bool      // the file serves ActiveMQ's /api/message
	Files           *WebFiles // nil without a file server
	PublicURL       string    // as --http-public-url, which replaces it
}

// NetworkConsoleVariable is the environment variable with the address of the network console. That
// is a second HTTP port, which hopwire deploy adds without an edit to the configuration file.
const NetworkConsoleVariable = "HOPWIRE_NETWORK_CONSOLE"

// The files of the network console, which lie beside the configuration file.
const (
	NetworkConsoleKey   = "network-console.pem" // the host's certificate and its key
	NetworkConsoleTrust = "network-console-ca.pem"
	NetworkConsoleUsers = "network-console-users.properties"
	NetworkConsolePeers = "network-console-peers.txt"
)

// WebFiles is the file server for blob messages.
type WebFiles = jettyxml.FileServer

// WebPort is a connector of the web server.
type WebPort = jettyxml.Port

// WebClients restricts the addresses of the web server's clients.
type WebClients = jettyxml.Clients

// HasLogin reports whether users must log in.
func (w *Web) HasLogin() bool { return w.Users != "" || w.JAAS != nil }

// IsLoopback reports whether only this machine can reach the ports.
func (w *Web) IsLoopback() bool {
	return !slices.ContainsFunc(w.Ports, func(p WebPort) bool { return !p.IsLoopback() })
}

// ServedPorts returns the ports as Hopwire opens them: without a login, on loopback only.
func (w *Web) ServedPorts() []WebPort {
	ports := slices.Clone(w.Ports)
	for i, p := range ports {
		if !p.IsLoopback() && !w.HasLogin() {
			ports[i].Host = "127.0.0.1"
		}
	}
	return ports
}

// WebPortClosed is the Consequence of every notice about a web server that cannot be served.
const WebPortClosed = "the web server's port is not opened"

// web binds the web server, whose first import or bean is n. It returns nil, and never a problem,
// for one that cannot be served.
func (b *builder) web(n *spring.Node, broker *Broker) *Web {
	unserved := func(at Pos, text, fix string) *Web {
		b.Unserved(at, "%s", text).So(WebPortClosed).
			Fix("%s, or start with --http ADDRESS", fix)
		return nil
	}
	s, mistake := jettyxml.Read(b.doc, n.Pos)
	if mistake != nil {
		return unserved(mistake.Pos, mistake.Text, cmp.Or(mistake.Fix, "correct it"))
	}
	for _, p := range s.Ports {
		if p.Port != 0 && slices.ContainsFunc(broker.Transports, func(t *Transport) bool {
			return t.URI.Port == strconv.Itoa(p.Port)
		}) {
			return unserved(n.Pos, "a transport connector has the web server's port "+
				strconv.Itoa(p.Port), "change one of them")
		}
	}
	for _, a := range s.Applications {
		b.Unserved(a.Pos, "the web application %s is not supported", a.Path).
			So("Hopwire cannot run Java code, so its pages are missing").
			Fix("use Hopwire's console, or run the application elsewhere against /api/jolokia")
	}
	w := &Web{Pos: n.Pos, Ports: s.Ports, Admins: s.Admins, Readers: s.Readers, Clients: s.Clients,
		Files: s.Files, PublicURL: s.PublicURL, HasAPI: s.HasAPI}
	if s.Files != nil {
		users := "the realm"
		if !s.Authenticates && (w.IsLoopback() || s.Users == "" && s.Realm == "") {
			users = "a file for --http-users"
		}
		b.Notice(s.Files.Pos, Warning, Differs, "/fileserver needs a login").
			So("the blob messages of Java clients fail until their uploadUrl has one").
			Fix("add a user whose only role is fileserver to %s, and end the uploadUrl with"+
				" /fileserver/login/USER/PASSWORD/", users)
	}
	if !s.Authenticates && w.IsLoopback() {
		return w
	}
	w.Users = s.Users
	if s.Realm != "" {
		apart := &builder{Log: new(finding.Log), doc: b.doc, opts: b.opts}
		w.JAAS = apart.loginConfig(n.Pos)
		if len(apart.Problems) > 0 {
			return unserved(n.Pos, apart.Problems[0].Text, apart.Problems[0].Fix)
		}
		w.JAAS.PasswordRealm = s.Realm
	}
	if !s.Authenticates && w.HasLogin() {
		b.Notice(n.Pos, Warning, Differs, "the web server is open to the network without a login").
			So("Hopwire asks for a user of its realm all the same").
			Fix("give your scripts a login, or set its host to 127.0.0.1")
	}
	return w
}
