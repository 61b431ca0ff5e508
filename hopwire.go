package hopwire

import (
	"context"
	"log/slog"
	"runtime"

	"hopwire/internal/server"
)

// Version is Hopwire's version.
const Version = server.Version

// About returns one line with the version, the Go version and the platform.
func About() string {
	return "hopwire " + Version + " (" + runtime.Version() + " " + runtime.GOOS + "/" +
		runtime.GOARCH + ")"
}

// ErrRefused is wrapped by the error for a configuration that would be unsafe to run, for example
// because a security setting is not supported.
var ErrRefused = server.ErrRefused

// ErrStopped is wrapped by the error of Open if hopwire stop ended the broker while it waited as a
// slave.
var ErrStopped = server.ErrStopped

// ErrLeaseLost is wrapped by the error of Wait if the store is in a database or replicated, and
// another broker has taken it over or may have. The master of a group also ends with it after
// hopwire members transfer, without a majority, and if its disk is damaged, full or stalled. Open
// the Setup again to wait as a slave. Open can return it too. After Stop or hopwire stop, the error
// does not wrap it.
var ErrLeaseLost = server.ErrLeaseLost

// Options control how a configuration is read and run. The zero value is valid.
type Options struct {
	// Compat selects the defaults of ActiveMQ 5 (up to 5.17) or 6 (5.18 and later). 0 means 5, with a
	// warning about settings that only newer versions have.
	Compat int
	// Defines are values for ${name} placeholders. Property files take precedence.
	Defines map[string]string

	// OneHop makes a network connector without a TTL reach its neighbour only, as in ActiveMQ.
	// By default such a connector reaches any distance between Hopwire brokers.
	OneHop bool
	// Clients says which brokers of a network a client may use. "any-broker" is the attribute
	// roamingClients="true". With "own-broker", a client id on another broker is another client's.
	// The default is the variable HOPWIRE_CLIENTS, and an attribute in the file wins over both.
	Clients string

	// NoControl opens no control socket, so hopwire status, explain and stop do not find the broker.
	NoControl            bool
	NoWait               bool // fail if the store is in use, instead of waiting as a slave
	IgnoreSecurity       bool // start even if settings that restrict access are not supported
	IgnoreUnknownPlugins bool // start without plugins of unknown classes
	StrictListeners      bool // refuse to listen beyond this machine without authentication
	AllowNewConnectors   bool // allow hopwire connector add; Broker.AddConnector always works

	// OptionalConnectors skips a transport connector other than OpenWire's if its port is taken, with
	// a warning. By default the broker starts without it too, but is not healthy.
	OptionalConnectors bool

	// NoSharing keeps the broker's state from its Hopwire peers, whose map, explain and trace then end
	// at this broker. It can still ask them.
	NoSharing bool
	// NoHistory keeps no samples and incidents for hopwire history and the console's charts. Otherwise
	// a broker with a store writes them to the file hopwire-history.
	NoHistory bool
	// TraceOneIn makes the broker record one message in that many for hopwire trace. 0 records none.
	TraceOneIn int
	// OpenTelemetry makes the broker send spans as the OTEL_* variables of the environment say.
	OpenTelemetry bool

	// User and Password are a login that is added to the file's simpleAuthenticationPlugin, in place
	// of ActiveMQ's stock user system/manager. If the file has no authentication, it is the only one.
	User, Password string

	// HTTP serves the console, the API and the metrics. By default no HTTP port is opened, even if the
	// file imports jetty.xml.
	HTTP HTTPOptions
	// JMX serves ActiveMQ's MBeans over RMI. By default no JMX port is opened, whatever the file says.
	JMX JMXOptions

	// Position is the broker's index among those of its process. Status reports it.
	Position int

	// Log receives the log lines. The default is slog.Default(), which Embed limits to warnings and
	// errors.
	Log *slog.Logger
	// OnWait is called when the store is in use, with a line that names its holder. The line is also
	// logged.
	OnWait func(line string)
}

// HTTPOptions say where and to whom a broker serves HTTP. Its fields are the --http flags of
// hopwire start. For example, HTTPOptions{Address: "127.0.0.1:0"} opens a free local port.
type HTTPOptions = server.HTTPOptions

// JMXOptions say where and to whom a broker serves JMX. Its fields are the --jmx flags of hopwire
// start.
type JMXOptions = server.JMXOptions

// Embed starts a broker without a configuration file, for a program or a test. It keeps its
// messages in memory and has ActiveMQ's default settings and a scheduler, but no bridge, port or
// control socket: connect with Broker.Dial. Without Options.Log, only warnings and errors go to the
// default logger.
//
// As in a file's brokerName, characters that ActiveMQ does not allow in a name become "_".
func Embed(ctx context.Context, name string, o Options) (*Broker, error) {
	return wrapBroker(server.Embed(ctx, name, server.Options(o)))
}

// Load reads a configuration file. The error has one line for each mistake. If it wraps ErrRefused,
// it lists the settings that would have to be ignored.
func Load(path string, o Options) (*Setup, error) {
	return wrapSetup(server.Load(path, server.Options(o)))
}

// Parse is like Load for a text. path names the text in messages. Its directory is the base of
// relative property files, and determines ${activemq.conf}, ${activemq.base} and ${activemq.data}.
// A relative dataDirectory is resolved against the working directory; see Setup.Folder. A text is
// never reloaded, even with a runtimeConfigurationPlugin.
func Parse(path, text string, o Options) (*Setup, error) {
	return wrapSetup(server.Parse(path, text, server.Options(o)))
}
