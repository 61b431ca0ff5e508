package tlsconfig

import (
	"crypto/tls"
	"slices"
	"strconv"
	"strings"
)

// Options are the TLS options of a URI. The zero value has ActiveMQ's defaults.
type Options struct {
	NeedClientAuth, WantClientAuth bool
	// SkipServerName and CheckClientName are verifyHostName, whose default is true for the side that
	// dials and false for a listener.
	SkipServerName, CheckClientName bool
	// Protocols and CipherSuites are Java's names, separated by commas; "" is the default.
	Protocols, CipherSuites string
}

// OptionNames are the names that Set knows.
var OptionNames = []string{"needClientAuth", "wantClientAuth", "verifyHostName",
	"enabledProtocols", "enabledCipherSuites"}

// Set applies an option, named without a prefix. It reports false if the value is invalid. Client
// authentication stays on once any spelling of the option has turned it on.
func (o *Options) Set(name, value string) (valid bool) {
	on, err := strconv.ParseBool(strings.ToLower(strings.TrimSpace(value)))
	switch name {
	case "needClientAuth":
		o.NeedClientAuth = o.NeedClientAuth || on
	case "wantClientAuth":
		o.WantClientAuth = o.WantClientAuth || on
	case "verifyHostName":
		o.SkipServerName, o.CheckClientName = !on, on
	case "enabledProtocols":
		o.Protocols, err = value, nil
	case "enabledCipherSuites":
		o.CipherSuites, err = value, nil
	}
	return err == nil
}

// Deviation is a part of enabledProtocols or enabledCipherSuites that cannot be followed.
type Deviation struct{ What, Instead string }

// Deviations returns where connections will differ from what the options ask for.
func (o Options) Deviations() []Deviation { return o.apply(&tls.Config{}) }

// apply sets the versions and cipher suites of c. It never allows less than TLS 1.2.
func (o Options) apply(c *tls.Config) []Deviation {
	c.MinVersion = max(c.MinVersion, tls.VersionTLS12)
	return append(o.applyProtocols(c), o.applyCipherSuites(c)...)
}

func (o Options) applyProtocols(c *tls.Config) []Deviation {
	listed := names(o.Protocols)
	v12, v13 := slices.Contains(listed, "TLSv1.2"), slices.Contains(listed, "TLSv1.3")
	instead := "TLS 1.2 and 1.3 are used"
	switch {
	case v12 && !v13:
		c.MaxVersion, instead = tls.VersionTLS12, "only TLS 1.2 is used"
	case v13 && !v12:
		c.MinVersion, instead = tls.VersionTLS13, "only TLS 1.3 is used"
	}
	others := slices.DeleteFunc(listed, func(n string) bool {
		return n == "TLSv1.2" || n == "TLSv1.3"
	})
	if len(others) == 0 {
		return nil
	}
	return []Deviation{{"enabledProtocols has unsupported versions: " + strings.Join(others, ", "),
		instead}}
}

// tls13Suites is the number of TLS 1.3 cipher suites, which crypto/tls enables all or none of.
const tls13Suites = 3

func (o Options) applyCipherSuites(c *tls.Config) (out []Deviation) {
	var v12, v13 []uint16
	var others []string
	listed := names(o.CipherSuites)
	for _, name := range listed {
		switch s := cipherSuite(name); {
		case name == "TLS_EMPTY_RENEGOTIATION_INFO_SCSV": // a signal that Java lists as a suite
		case s == nil:
			others = append(others, name)
		case slices.Contains(s.SupportedVersions, tls.VersionTLS13):
			v13 = append(v13, s.ID)
		default:
			v12 = append(v12, s.ID)
		}
	}
	use12 := len(v12) > 0 && c.MinVersion <= tls.VersionTLS12
	use13 := len(v13) > 0 && c.MaxVersion != tls.VersionTLS12
	switch {
	case len(listed) == 0:
		return nil
	case !use12 && !use13:
		return []Deviation{{"enabledCipherSuites has no supported suite for the enabled versions",
			"the default suites are used"}}
	case !use12:
		c.MinVersion = tls.VersionTLS13
	case !use13:
		c.MaxVersion = tls.VersionTLS12
	}
	c.CipherSuites = v12
	if len(others) > 0 {
		out = append(out, Deviation{"enabledCipherSuites has unsupported suites: " +
			strings.Join(others, ", "), "only the other listed suites are used"})
	}
	if use13 && len(v13) < tls13Suites {
		out = append(out, Deviation{"enabledCipherSuites selects among the suites of TLS 1.3",
			"all three suites of TLS 1.3 are enabled"})
	}
	return out
}

// cipherSuite finds a suite by Java's name, or returns nil. RC4 and 3DES are never used.
func cipherSuite(name string) *tls.CipherSuite {
	if rest, ok := strings.CutPrefix(name, "SSL_"); ok {
		name = "TLS_" + rest
	}
	for _, s := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		if s.Name == name && !strings.Contains(name, "_RC4_") && !strings.Contains(name, "_3DES_") {
			return s
		}
	}
	return nil
}

// names splits a list. Like ActiveMQ, it allows brackets around it.
func names(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(", \t[]", r) })
}

// Encrypted reports whether a transport's scheme, such as ssl, stomp+nio+ssl or wss, has TLS.
func Encrypted(scheme string) bool {
	last := scheme[strings.LastIndexByte(scheme, '+')+1:]
	return last == "ssl" || last == "wss" || last == "https"
}
