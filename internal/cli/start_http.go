package cli

import (
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"

	"hopwire"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/config/schema"
)

// httpFlags are the flags of hopwire start for the console, the API and the metrics.
type httpFlags struct {
	// HTTP is a pointer so that an empty value, as from an unset variable, is noticed.
	HTTP     *string  `name:"http" env:"HOPWIRE_HTTP" placeholder:"ADDRESS" help:"@startHTTP"`
	Users    string   `name:"http-users" env:"HOPWIRE_HTTP_USERS" placeholder:"FILE" help:"@httpUsers"`
	Realm    string   `name:"http-realm" env:"HOPWIRE_HTTP_REALM" placeholder:"NAME" help:"@httpRealm"`
	Stock    bool     `name:"http-allow-stock-passwords" help:"@startHTTPStock"`
	KeyStore string   `name:"http-key-store" placeholder:"FILE" help:"@startHTTPKeys"`
	KeyFile  string   `name:"http-key-file" placeholder:"FILE" help:"@startHTTPKeyFile"`
	Hosts    []string `name:"http-host" placeholder:"NAME" help:"@startHTTPHost"`
	Peers    string   `name:"http-peers" env:"HOPWIRE_HTTP_PEERS" placeholder:"FILE" help:"@httpPeers"`
	Messages bool     `name:"http-messages" help:"Serve /api/message, which sends and consumes."`
	Sessions bool     `name:"http-message-sessions" help:"@startHTTPSessions"`

	Files     string `name:"http-fileserver" placeholder:"DIR" help:"@startHTTPFiles"`
	FileLimit string `name:"http-fileserver-limit" placeholder:"SIZE" help:"@startHTTPFileLimit"`

	URL string `name:"http-public-url" env:"HOPWIRE_HTTP_PUBLIC_URL" placeholder:"URL" help:"@httpURL"`

	NetworkConsole string `env:"HOPWIRE_NETWORK_CONSOLE" placeholder:"ADDRESS" help:"@networkConsole"`
}

// keyStorePasswordVariable holds the password of --http-key-store. As a flag, ps would show it.
const keyStorePasswordVariable = "HOPWIRE_HTTP_KEY_STORE_PASSWORD"

// httpOptions converts the flags. The default broker, without files, has a console unasked.
func (f *httpFlags) httpOptions(files int) (hopwire.HTTPOptions, error) {
	o := hopwire.HTTPOptions{FromFile: true, Users: f.Users, Realm: f.Realm, StockPasswords: f.Stock,
		KeyStore: f.KeyStore, KeyStorePassword: os.Getenv(keyStorePasswordVariable),
		KeyFile: f.KeyFile, Hosts: f.Hosts, PublicURL: f.URL, Messages: f.Messages,
		MessageSessions: f.Sessions, FileServer: f.Files, Peers: f.Peers,
		NetworkConsole: f.NetworkConsole}
	if f.FileLimit != "" {
		o.FileServerLimit, _ = schema.ParseSize(f.FileLimit) // 0 if it is invalid
		if o.FileServerLimit == 0 {
			return o, command.UsageError("--http-fileserver-limit takes a size above 0, such as 200mb")
		}
	}
	for _, name := range f.Hosts {
		if _, err := netip.ParseAddr(name); name == "" || err != nil && strings.ContainsAny(name, ":/*") {
			return o, command.UsageError("--http-host takes a host name without scheme, port or wildcard")
		}
	}
	switch {
	case f.URL != "" && files > 1:
		return o, command.UsageError("--http-public-url is the address of one broker; name one file")
	case f.NetworkConsole != "" && files != 1:
		return o, command.UsageError("--network-console needs its files beside the configuration; name" +
			" one file")
	case f.Users != "" && f.Realm != "":
		return o, command.UsageError("--http-users and --http-realm exclude each other; a realm can" +
			" have passwords too")
	case f.KeyFile != "" && f.KeyStore == "":
		return o, command.UsageError("--http-key-file needs the certificate; add --http-key-store FILE")
	case f.HTTP == nil && files == 0:
		o.Address, o.AnyPort = "127.0.0.1:8161", true
	case f.HTTP == nil:
	case *f.HTTP == "":
		return o, command.UsageError("--http is empty; give an address, or off")
	case f.isHTTPOff():
		// No HTTP port opens, but the JMX port may use these.
		return hopwire.HTTPOptions{Users: o.Users, Realm: o.Realm, StockPasswords: o.StockPasswords,
			KeyStore: o.KeyStore, KeyStorePassword: o.KeyStorePassword, KeyFile: o.KeyFile,
			NetworkConsole: o.NetworkConsole}, nil
	default:
		o.Address = *f.HTTP
	}
	return o, nil
}

func (f *httpFlags) isHTTPOff() bool { return f.HTTP != nil && strings.EqualFold(*f.HTTP, "off") }

// printUnusedHTTP reports flags for a port that no broker has.
func (f *httpFlags) printUnusedHTTP(out io.Writer, setups []*hopwire.Setup) {
	given := f.Users != "" || f.Stock || f.KeyStore != "" || len(f.Hosts) > 0 || f.Messages ||
		f.URL != "" || f.Files != "" || f.Realm != "" || f.Sessions
	if given && f.HTTP == nil && !slices.ContainsFunc(setups, func(s *hopwire.Setup) bool {
		return len(s.HTTPURLs()) > 0
	}) {
		terminal.Fprintln(out, "the --http-* flags have no effect without a port; add --http ADDRESS")
	}
}
