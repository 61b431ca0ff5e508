package client

import (
	"cmp"
	"fmt"
	"math"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/netio/address"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
	"hopwire/openwire"
)

// endpoint is one broker's address and connection options.
type endpoint struct {
	addr           string // host:port
	hello          openwire.HelloOptions
	version        int
	connectTimeout time.Duration
	keepAlive      bool // TCP keep-alive
	monitor        bool // run the inactivity monitor
	encrypted      bool
	tls            tlsconfig.Options
}

// failover holds the options of a failover: URI.
type failover struct {
	initialDelay    time.Duration
	maxDelay        time.Duration
	maxAttempts     int // -1 is no limit
	startupAttempts int // -1 is no limit
	randomize       bool
	timeout         time.Duration // how long calls wait for a connection; 0 or less is no limit
	multiplier      float64
	exponential     bool
	updates         bool // accept the addresses that brokers advertise
	redirects       bool // follow a broker's request to reconnect elsewhere
}

// target is a parsed URI.
type target struct {
	endpoints []endpoint
	failover  *failover // nil if a lost connection is not replaced
	settings  settings
}

// setter parses an option's value and stores it.
type setter func(value string) error

func parseURI(uri string) (_ *target, err error) {
	t := &target{settings: defaultSettings()}
	if rest, ok := strings.CutPrefix(uri, "failover:"); ok {
		err = t.parseFailover(rest)
	} else {
		err = t.parseTCP(uri, "")
	}
	if err != nil && t.failover != nil && address.CutsSecret(uri) {
		err = address.ErrCutSecret
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", address.Shown(uri), err)
	}
	return t, nil
}

func (t *target) parseFailover(rest string) error {
	t.failover = &failover{
		initialDelay: 10 * time.Millisecond, maxDelay: 30 * time.Second, maxAttempts: -1,
		startupAttempts: -1, randomize: true, multiplier: 2, exponential: true,
		updates: true, redirects: true,
	}
	list, tail, err := address.Members(rest)
	if err != nil {
		return err
	}
	query, found := strings.CutPrefix(tail, "?")
	if !found && tail != "" {
		return fmt.Errorf("%q after the list of brokers; options begin with '?'", address.Shown(tail))
	}
	f := t.failover
	options := t.jmsOptions()
	options["initialReconnectDelay"] = setMillis(&f.initialDelay)
	options["maxReconnectDelay"] = setMillis(&f.maxDelay)
	options["maxReconnectAttempts"] = setInt(&f.maxAttempts)
	options["startupMaxReconnectAttempts"] = setInt(&f.startupAttempts)
	options["randomize"] = setBool(&f.randomize)
	options["timeout"] = setMillis(&f.timeout)
	options["backOffMultiplier"] = setFloat(&f.multiplier)
	options["useExponentialBackOff"] = setBool(&f.exponential)
	options["updateURIsSupported"] = setBool(&f.updates)
	options["reconnectSupported"] = setBool(&f.redirects)
	query, nested := cutNested(query)
	if err := apply(query, options); err != nil {
		return err
	}
	for _, one := range list {
		if err := t.parseTCP(one, nested); err != nil {
			return fmt.Errorf("%q: %w", address.Shown(one), err)
		}
		t.endpoints[len(t.endpoints)-1].hello.Host = ""
	}
	return nil
}

// cutNested takes the options with the prefix "nested.", which are for every address of a list, out
// of a query. It returns them without that prefix.
func cutNested(query string) (rest, nested string) {
	var own, inner []string
	for option := range strings.SplitSeq(query, "&") {
		if short, is := strings.CutPrefix(option, "nested."); is {
			inner = append(inner, short)
		} else {
			own = append(own, option)
		}
	}
	return strings.Join(own, "&"), strings.Join(inner, "&")
}

// parseTCP adds an address. Its own options override those of the query inherited.
func (t *target) parseTCP(uri, inherited string) error {
	u, err := address.Split(uri)
	switch {
	case err != nil:
		return err
	case !slices.Contains(address.OpenWireSchemes, u.Scheme):
		return fmt.Errorf("scheme %q; use tcp://host:port, ssl://host:port or failover:(tcp://...)",
			u.Scheme)
	}
	if err := u.Reachable(); err != nil {
		return err
	}
	e := endpoint{
		addr:    net.JoinHostPort(u.Host, cmp.Or(u.Port, transport.DefaultPort)),
		hello:   openwire.DefaultHelloOptions(),
		version: openwire.MaxVersion, connectTimeout: 30 * time.Second, monitor: true,
	}
	e.hello.Host = u.Host
	options := t.jmsOptions()
	h := &e.hello
	options["wireFormat.tightEncodingEnabled"] = setBool(&h.TightEncodingEnabled)
	options["wireFormat.cacheEnabled"] = setBool(&h.CacheEnabled)
	options["wireFormat.cacheSize"] = setInt(&h.CacheSize)
	options["wireFormat.stackTraceEnabled"] = setBool(&h.StackTraceEnabled)
	options["wireFormat.tcpNoDelayEnabled"] = setBool(&h.TCPNoDelayEnabled)
	options["wireFormat.maxInactivityDuration"] = setMillis(&h.MaxInactivityDuration)
	options["wireFormat.maxInactivityDurationInitalDelay"] = setMillis(
		&h.MaxInactivityDurationInitialDelay)
	options["wireFormat.maxFrameSize"] = setInt(&h.MaxFrameSize)
	options["wireFormat.maxFrameSizeEnabled"] = setBool(&h.MaxFrameSizeEnabled)
	options["wireFormat.version"] = setInt(&e.version)
	options["wireFormat.host"] = setString(&h.Host)
	options["connectionTimeout"] = setMillis(&e.connectTimeout)
	var soTimeout time.Duration
	options["soTimeout"] = setMillis(&soTimeout)
	options["keepAlive"] = setBool(&e.keepAlive)
	options["useInactivityMonitor"] = setBool(&e.monitor)
	if e.encrypted = tlsconfig.Encrypted(u.Scheme); e.encrypted {
		addTLSOptions(options, &e.tls)
	}
	for _, query := range []string{inherited, u.Query} {
		if err := apply(query, options); err != nil {
			return err
		}
	}
	// ActiveMQ's client gives up a handshake after soTimeout, but keeps an idle connection.
	if soTimeout > 0 && (e.connectTimeout <= 0 || soTimeout < e.connectTimeout) {
		e.connectTimeout = soTimeout
	}
	if e.version < 1 || e.version > openwire.MaxVersion {
		return fmt.Errorf("wireFormat.version=%d; use 1 to %d", e.version, openwire.MaxVersion)
	}
	if _, err := openwire.NewHello(e.version, e.hello); err != nil {
		return err
	}
	t.endpoints = append(t.endpoints, e)
	return nil
}

// addTLSOptions adds the options of an ssl:// address, which may have the prefix "socket.".
func addTLSOptions(options map[string]setter, to *tlsconfig.Options) {
	for _, name := range []string{"verifyHostName", "enabledProtocols", "enabledCipherSuites"} {
		options[name] = func(value string) error {
			if !to.Set(name, value) {
				return fmt.Errorf("%q is neither true nor false", value)
			}
			return nil
		}
		options["socket."+name] = options[name]
	}
}

// jmsOptions returns the options of the connection itself.
func (t *target) jmsOptions() map[string]setter {
	s := &t.settings
	p, r := &s.prefetch, &s.redelivery
	const prefetch, redelivery = "jms.prefetchPolicy.", "jms.redeliveryPolicy."
	return map[string]setter{
		"jms.userName":                    setString(&s.user),
		"jms.password":                    setString(&s.password),
		"jms.clientID":                    setString(&s.clientID),
		"jms.useAsyncSend":                setBool(&s.asyncSend),
		"jms.alwaysSyncSend":              setBool(&s.alwaysSync),
		"jms.useCompression":              setBool(&s.compress),
		"jms.dispatchAsync":               setBool(&s.dispatchAsync),
		"jms.exclusiveConsumer":           setBool(&s.exclusive),
		"jms.checkForDuplicates":          setBool(&s.hideDuplicates),
		"jms.sendTimeout":                 setMillis(&s.sendTimeout),
		prefetch + "queuePrefetch":        setInt(&p.Queue),
		prefetch + "topicPrefetch":        setInt(&p.Topic),
		prefetch + "queueBrowserPrefetch": setInt(&p.Browser),
		prefetch + "durableTopicPrefetch": setInt(&p.Durable),
		prefetch + "all": func(value string) error {
			var all int32
			err := setInt(&all)(value)
			*p = Prefetch{all, all, all, all}
			return err
		},
		redelivery + "maximumRedeliveries":    setInt(&r.Maximum),
		redelivery + "initialRedeliveryDelay": setMillis(&r.Initial),
		redelivery + "redeliveryDelay":        setMillis(&r.Delay),
		redelivery + "maximumRedeliveryDelay": setMillis(&r.MaxDelay),
		redelivery + "useExponentialBackOff":  setBool(&r.Exponential),
		redelivery + "backOffMultiplier":      setFloat(&r.Multiplier),
	}
}

// apply sets the options of a query. An unknown option is an error.
func apply(query string, options map[string]setter) error {
	given, err := address.Options(query)
	if err != nil {
		return err
	}
	for _, o := range given {
		set, ok := options[o.Name]
		if !ok {
			return fmt.Errorf("unknown option %s; known options are %s", address.ShownNames(given)[o.Name],
				similarOptions(o.Name, options))
		}
		if err := set(o.Value); err != nil {
			return fmt.Errorf("option %s: %w", o.Name, err)
		}
	}
	return nil
}

// similarOptions lists the known options with the same dotted prefix as key, or else the general
// ones.
func similarOptions(key string, options map[string]setter) string {
	prefix := key[:strings.LastIndexByte(key, '.')+1]
	var same, plain []string
	for name := range options {
		if prefix != "" && strings.HasPrefix(name, prefix) {
			same = append(same, name)
		}
		if !strings.HasPrefix(name, "jms.") {
			plain = append(plain, name)
		}
	}
	if same == nil {
		plain = append(plain, "jms.*")
		same = plain
	}
	slices.Sort(same)
	return strings.Join(same, ", ")
}

func setString(to *string) setter {
	return func(value string) error { *to = value; return nil }
}

func setBool(to *bool) setter {
	return func(value string) error {
		b, err := strconv.ParseBool(strings.ToLower(value))
		if err != nil {
			return fmt.Errorf("%q is neither true nor false", value)
		}
		*to = b
		return nil
	}
}

func setInt[T int | int8 | int32 | int64](to *T) setter {
	return func(value string) error {
		bits := reflect.TypeFor[T]().Bits()
		n, err := strconv.ParseInt(value, 10, bits)
		if err != nil {
			return fmt.Errorf("%q is not a whole number of %d bits", value, bits)
		}
		*to = T(n)
		return nil
	}
}

func setFloat(to *float64) setter {
	return func(value string) error {
		f, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return fmt.Errorf("%q is not a number", value)
		}
		*to = f
		return nil
	}
}

func setMillis(to *time.Duration) setter {
	return func(value string) error {
		n, err := strconv.ParseInt(value, 10, 64)
		switch {
		case err != nil:
			return fmt.Errorf("%q is not a number of milliseconds", value)
		case n > math.MaxInt64/int64(time.Millisecond):
			return fmt.Errorf("the number of milliseconds is too large")
		}
		*to = time.Duration(n) * time.Millisecond
		return nil
	}
}
