package messaging

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// The variables that name some brokers, and say how to reach them. The applications' folder of
// hopwire init --hosts has a script that sets them.
const (
	urlVariable      = "HOPWIRE_BROKER_URL"
	userVariable     = "HOPWIRE_BROKER_USER"
	passwordVariable = "HOPWIRE_BROKER_PASSWORD"
	trustVariable    = "HOPWIRE_BROKER_CA"
)

// LocalURL is the address of a broker with the default settings on this machine.
const LocalURL = "tcp://localhost:61616"

// ResolveURL is a kong.ResolverFunc that puts urlVariable in place of the default of a client's
// URL. As a default itself, the value would be shown by --help, with any password in it, and kong
// would expand it for every command.
func ResolveURL(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
	isClientURL := flag.HasDefault && (flag.Name == "brokerUrl" || flag.Name == "amqurl")
	if url := os.Getenv(urlVariable); isClientURL && url != "" {
		return url, nil
	}
	return nil, nil
}

// variableFor returns a variable's value if all addresses of url are among those of urlVariable,
// and otherwise "". So the password reaches no other broker, and no port without TLS by mistake.
func variableFor(url, variable string) string {
	known := addressesIn(os.Getenv(urlVariable))
	dialled := addressesIn(url)
	isOther := func(address string) bool { return !slices.Contains(known, address) }
	if len(dialled) == 0 || slices.ContainsFunc(dialled, isOther) {
		return ""
	}
	return os.Getenv(variable)
}

// addressesIn returns the addresses of some URLs, without their options. Whatever else stands
// between the separators counts as an address too.
func addressesIn(urls string) []string {
	rest := regexp.MustCompile(`failover:|\?[^,()\s]*`).ReplaceAllString(strings.ToLower(urls), " ")
	return strings.FieldsFunc(rest, func(r rune) bool { return strings.ContainsRune(",() ", r) })
}

// loginFor returns the login for url: that of the flags, or else that of the variables.
func loginFor(url, user, password string) (string, string) {
	if user == "" {
		user = variableFor(url, userVariable)
	}
	if password == "" && user == variableFor(url, userVariable) {
		password = variableFor(url, passwordVariable)
	}
	return user, password
}

// variablesHint explains why the trust store of the variables was not used for url, or returns "".
func (f *tlsFlags) variablesHint(url string) string {
	isLeftOut := os.Getenv(trustVariable) != "" && variableFor(url, trustVariable) == ""
	if !isLeftOut || f.keys == nil || f.TrustStore != "" {
		return ""
	}
	return " ($" + trustVariable + " and the login are only for the addresses in $" + urlVariable +
		"; give --ca, --user and --password)"
}
