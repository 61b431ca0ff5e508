package transport

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/tlsconfig"
)

// Options are the connection settings of a URI; see ParseOptions.
type Options struct {
	MaximumConnections int           // of a listener; 0 is no limit
	ConnectionTimeout  time.Duration // to connect, and for the handshake; default 30 s
	DetectionTimeout   time.Duration // for the first byte on an auto connector; 0 is ConnectionTimeout
	SoTimeout          time.Duration // read timeout; 0 is none
	StallTimeout       time.Duration // soWriteTimeout: time without write progress; default 5 min
	SoLinger           int           // seconds; -1 is the system's default
	SocketBufferBytes  int           // for both directions; 0 is the system's default
	TCPNoDelay         bool          // default true
	KeepAlive          bool          // TCP keep-alive
	InactivityMonitor  bool          // useInactivityMonitor, default true
	SendKeepAlive      bool          // useKeepAlive, default true

	// ReconnectLoginTimeout is how long the login of a reconnecting failover client may be held.
	ReconnectLoginTimeout time.Duration
	// Proxies (proxyProtocolFrom) are the addresses whose connections begin with a PROXY header.
	Proxies []netip.Prefix

	TLS tlsconfig.Options // only for a scheme with TLS

	// WireFormat are the wireFormat.* options, without the prefix.
	WireFormat map[string]string
	// Protocol are the options of protocols other than OpenWire, without the prefix "transport.".
	Protocol map[string]string
	// AMQPWireFormat are the transport.wireFormat.* options, without the prefix.
	AMQPWireFormat map[string]string
	// Ignored are the names of unknown options, sorted.
	Ignored []string
}

// Defaults of Options.
const (
	DefaultConnectionTimeout = 30 * time.Second
	DefaultStallTimeout      = 5 * time.Minute

	defaultReconnectLoginTimeout = 5 * time.Minute
)

// DefaultOptions returns the options of a URI that sets none.
func DefaultOptions() Options {
	return Options{
		ConnectionTimeout: DefaultConnectionTimeout, StallTimeout: DefaultStallTimeout,
		ReconnectLoginTimeout: defaultReconnectLoginTimeout,
		SoLinger:              -1, TCPNoDelay: true, InactivityMonitor: true, SendKeepAlive: true,
		WireFormat: map[string]string{}, Protocol: map[string]string{},
		AMQPWireFormat: map[string]string{},
	}
}

// ParseOptions parses a URI's options. They may have ActiveMQ's prefixes: "transport." on a
// listener and "socket." on the dialling side. Known options without an effect here, such as
// backlog and thread settings, are accepted. Unknown ones are listed in Ignored. An invalid value
// is an error.
func ParseOptions(u URI) (Options, error) {
	o := DefaultOptions()
	for _, name := range slices.SortedFunc(maps.Keys(u.Options), prefixedLast) {
		value := u.Options[name]
		if wire, ok := strings.CutPrefix(name, "wireFormat."); ok {
			o.WireFormat[wire] = value
			continue
		}
		if wire, ok := strings.CutPrefix(name, "transport.wireFormat."); ok {
			o.AMQPWireFormat[wire] = value
			continue
		}
		if inactivityOptions[name] {
			// ActiveMQ accepts these on a connector without the prefix wireFormat.
			if _, set := u.Options["wireFormat."+name]; !set {
				o.WireFormat[name] = value
			}
			continue
		}
		short := strings.TrimPrefix(strings.TrimPrefix(name, "transport."), "socket.")
		if protocolOptions[short] {
			o.Protocol[short] = value
			continue
		}
		known, allowed := o.set(short, value)
		if slices.Contains(tlsconfig.OptionNames, short) { // without TLS, package config reports it
			known = true
			if u.Encrypted() && !o.TLS.Set(short, value) {
				allowed = "true or false"
			}
		}
		switch {
		case !known && strings.HasPrefix(name, "socket."): // a property of Java's SSLSocket
		case !known:
			o.Ignored = append(o.Ignored, name)
		case allowed != "":
			return o, message.Errorf(message.Protocol, "uri %q: option %s: %q is not %s", u, name, value,
				allowed)
		}
	}
	slices.Sort(o.Ignored)
	return o, nil
}

// ProtocolOption returns an option that STOMP, MQTT or AMQP takes with either prefix. As in
// ActiveMQ, "transport." overrides "wireFormat.".
func (o *Options) ProtocolOption(name string) (value string, set bool) {
	if value, set = o.Protocol[name]; !set {
		value, set = o.WireFormat[name]
	}
	return value, set
}

// LoginTimeout returns how long a client of a protocol, named as in front.Protocol, has for its
// handshake and its login. OpenWire has no connectAttemptTimeout, and every protocol has a limit.
func (o *Options) LoginTimeout(protocol string) time.Duration {
	const name = "connectAttemptTimeout"
	text, _ := o.ProtocolOption(name)
	if protocol == "AMQP" {
		text = cmp.Or(o.AMQPWireFormat[name], text)
	}
	var own time.Duration
	if protocol == "OpenWire" || millis(text, &own) != "" || own == 0 {
		return o.ConnectionTimeout
	}
	return own
}

// prefixedLast orders option names so that one with a prefix overrides the same one without.
func prefixedLast(a, b string) int { return strings.Count(a, ".") - strings.Count(b, ".") }

// handshakeTimeout limits a TLS handshake, even if connectionTimeout is 0.
func (o *Options) handshakeTimeout() time.Duration {
	return cmp.Or(o.ConnectionTimeout, DefaultConnectionTimeout)
}

var inactivityOptions = map[string]bool{
	"maxInactivityDuration":            true,
	"maxInactivityDurationInitalDelay": true, "minmumWireFormatVersion": true,
}

var protocolOptions = map[string]bool{
	"maxFrameSize": true, "connectAttemptTimeout": true,
	"defaultHeartBeat": true, "hbGracePeriodMultiplier": true, "maxDataLength": true, // STOMP
	"defaultKeepAlive": true, "publishDollarTopics": true, "subscriptionStrategy": true, // MQTT
	"activeMQSubscriptionPrefetch": true, "allowLinkStealing": true, "compositeTopics": true,
	"transformer": true, "producerCredit": true, "idleTimeout": true, // AMQP
	"rejectFailedDeliveries": true,
	"activeMQMapping":        true, // STOMP and AMQP
	"auto.protocols":         true, "websocket.allowedOrigins": true,
}

// harmless are ActiveMQ's options for mechanisms that Hopwire does not have.
var harmless = map[string]bool{
	"backlog": true, "useQueueForAccept": true, "trace": true,
	"daemon": true, "stackSize": true, "ioBufferSize": true, "closeAsync": true,
	"trafficClass": true, "diffServ": true, "typeOfService": true, "dynamicManagement": true,
	"startLogging": true, "useLocalHost": true, "name": true,
	"logWriterName": true, "jmxPort": true, "minimumThreads": true, "randomize": true,
	"reuseAddress": true, "keepAliveResponseRequired": true, "ignoreRemoteWireFormat": true,
	"readCheckTime": true, "writeCheckTime": true, "initialDelayTime": true,
	"activeMQUnsubscribe": true,
	"minReconnectDelay":   true, "http.": true, "jetty.": true,
	"auto.": true, "websocket.": true, "protocols": true,
}

// set applies one option. If the value is invalid, allowed describes the valid ones.
func (o *Options) set(name, value string) (known bool, allowed string) {
	switch name {
	case "maximumConnections":
		return true, number(value, &o.MaximumConnections, 0, math.MaxInt32)
	case "reconnectLoginTimeout":
		return true, millis(value, &o.ReconnectLoginTimeout)
	case "proxyProtocolFrom":
		return true, parseProxies(value, &o.Proxies)
	case "connectionTimeout":
		return true, millis(value, &o.ConnectionTimeout)
	case "protocolDetectionTimeOut":
		return true, millis(value, &o.DetectionTimeout)
	case "soTimeout":
		return true, millis(value, &o.SoTimeout)
	case "soWriteTimeout":
		allowed = millis(value, &o.StallTimeout)
		if o.StallTimeout <= 0 {
			o.StallTimeout = DefaultStallTimeout
		}
		return true, allowed
	case "soLinger":
		return true, number(value, &o.SoLinger, -1, math.MaxInt16)
	case "socketBufferSize":
		return true, number(value, &o.SocketBufferBytes, 0, math.MaxInt32)
	case "tcpNoDelay":
		return true, boolean(value, &o.TCPNoDelay)
	case "keepAlive":
		return true, boolean(value, &o.KeepAlive)
	case "useInactivityMonitor":
		return true, boolean(value, &o.InactivityMonitor)
	case "useKeepAlive":
		return true, boolean(value, &o.SendKeepAlive)
	}
	if prefix, _, ok := strings.Cut(name, "."); ok {
		name = prefix + "."
	}
	return harmless[name], ""
}

// number parses a number of at least low and clamps it to high. It returns "" or a description of
// the allowed values.
func number(text string, to *int, low, high int) (allowed string) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < int64(low) {
		return fmt.Sprintf("a whole number from %d to %d", low, high)
	}
	*to = int(min(n, int64(high)))
	return ""
}

func millis(text string, to *time.Duration) (allowed string) {
	var n int
	if allowed = number(text, &n, 0, math.MaxInt32); allowed == "" {
		*to = time.Duration(n) * time.Millisecond
	}
	return allowed
}

func boolean(text string, to *bool) (allowed string) {
	b, err := strconv.ParseBool(strings.ToLower(text))
	*to = b
	if err != nil {
		return "true or false"
	}
	return ""
}
