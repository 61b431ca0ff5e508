package wire

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
	"hopwire/openwire"
	"hopwire/openwire/primitive"
)

// Level is the version of the HopwireLink extensions that this code supports. A bridge refuses a
// peer below network.OldestLevel.
const Level = 8

// Handshake properties by which Hopwire brokers recognise each other, detect that a peer has
// restarted, and compare their clocks.
const (
	levelOption = "HopwireLink"
	runOption   = "HopwireRun"
	clockOption = "HopwireClock"
)

// watchOption tells Hopwire's client that the broker has watchers (hopwire tail).
const watchOption = "HopwireWatch"

// DefaultMaxFrameSize is the frame limit, in bytes, of a connector that sets none. It is the value
// that ActiveMQ's stock activemq.xml had for years.
const DefaultMaxFrameSize = 100 << 20

// Offer is one side's proposal in the OpenWire handshake (WireFormatInfo, or "hello").
type Offer struct {
	Version    int // the newest supported version
	MinVersion int // the oldest version accepted from the peer; 0 is any
	Options    openwire.HelloOptions
	// FrameLimit is the largest accepted frame, in bytes without the size prefix; 0 leaves only the
	// protocol's limit of 2 GiB.
	FrameLimit int64
	// OfferedInactivity, if it is not 0, limits the inactivity timeout in the hello. The peer
	// then notices this side's silence sooner, while this side keeps to Options.
	OfferedInactivity time.Duration
	// Shape applies if the peer is a Hopwire broker that supports it.
	Shape transport.Shape
}

// DefaultOffer proposes the loose encoding without object cache (see the package comment),
// ActiveMQ's timeouts, and frames up to DefaultMaxFrameSize.
func DefaultOffer() Offer {
	o := openwire.DefaultHelloOptions()
	o.TightEncodingEnabled, o.CacheEnabled, o.StackTraceEnabled = false, false, false
	o.MaxFrameSize = DefaultMaxFrameSize
	o.Extra = primitive.Map{{Key: levelOption, Value: int32(Level)}, {Key: watchOption, Value: true}}
	return Offer{Version: openwire.MaxVersion, Options: o, FrameLimit: DefaultMaxFrameSize}
}

// withRun adds the broker's run id and, as the last property, the current time to the offer.
func (o Offer) withRun(run int64) Offer {
	o.Options.Extra = append(slices.Clip(o.Options.Extra), primitive.Entry{Key: runOption, Value: run},
		primitive.Entry{Key: clockOption, Value: time.Now().UnixMilli()})
	return o
}

// helloOptions returns the options as they are sent to the peer.
func (o *Offer) helloOptions() openwire.HelloOptions {
	h := o.Options
	if limit := o.OfferedInactivity; limit > 0 {
		h.MaxInactivityDuration = min(h.MaxInactivityDuration, limit)
		// ActiveMQ's client would otherwise not watch a new connection for 10 s.
		h.MaxInactivityDurationInitialDelay = min(h.MaxInactivityDurationInitialDelay, limit)
	}
	return h
}

// OfferOf returns the offer for the wireFormat.* options of a URI, given without the prefix.
// Unknown names are ignored, as in ActiveMQ. An invalid value is an error that names the option.
func OfferOf(options map[string]string) (Offer, error) {
	o := DefaultOffer()
	for name, value := range options {
		if allowed := o.set(name, value); allowed != "" {
			return o, message.Errorf(message.Protocol, "wireFormat.%s: %q is not %s", name, value, allowed)
		}
	}
	if !o.Options.MaxFrameSizeEnabled {
		o.FrameLimit = 0
	}
	if o.Options.CacheEnabled && o.Options.CacheSize > 0 && o.Options.CacheSize < 100 {
		return o, advice.Add(message.Errorf(message.Limit,
			"wireFormat.cacheSize=%d would hang a Java peer", o.Options.CacheSize), "use 0 or at least 100")
	}
	return o, nil
}

// set applies one option. If the value is invalid it returns a description of the allowed values,
// and otherwise "", also for an unknown option.
func (o *Offer) set(name, value string) (allowed string) {
	h := &o.Options
	var n int64
	switch name {
	case "version":
		allowed = integer(value, 1, openwire.MaxVersion, &n)
		o.Version = int(n)
	case "minmumWireFormatVersion", "minimumWireFormatVersion":
		allowed = integer(value, 0, openwire.MaxVersion, &n)
		o.MinVersion = int(n)
	case "tightEncodingEnabled":
		return boolean(value, &h.TightEncodingEnabled)
	case "cacheEnabled":
		return boolean(value, &h.CacheEnabled)
	case "cacheSize":
		allowed = integer(value, 0, math.MaxInt16, &n)
		h.CacheSize = int32(n)
	case "tcpNoDelayEnabled":
		return boolean(value, &h.TCPNoDelayEnabled)
	case "sizePrefixDisabled":
		if !strings.EqualFold(value, "false") {
			return "false (the size prefix is required)"
		}
	case "maxInactivityDuration":
		allowed = integer(value, math.MinInt32, math.MaxInt32, &n)
		h.MaxInactivityDuration = time.Duration(max(n, 0)) * time.Millisecond
	case "maxInactivityDurationInitalDelay":
		allowed = integer(value, 0, math.MaxInt32, &n)
		h.MaxInactivityDurationInitialDelay = time.Duration(n) * time.Millisecond
	case "offeredInactivityDuration":
		allowed = integer(value, 1, math.MaxInt32, &n)
		o.OfferedInactivity = time.Duration(n) * time.Millisecond
	case "maxFrameSize":
		allowed = integer(value, 1, math.MaxInt64, &n)
		h.MaxFrameSize, o.FrameLimit = n, n
	case "compress":
		return boolean(value, &o.Shape.Compress)
	case "maxBytesPerSecond":
		return integer(value, MinBytesPerSecond, math.MaxInt64, &o.Shape.BytesPerSecond)
	case "host":
		h.Host = value
	case "maxFrameSizeEnabled":
		return boolean(value, &h.MaxFrameSizeEnabled)
	}
	return allowed
}

// integer parses a number from low to high. It returns "" or a description of the allowed values.
func integer(text string, low, high int64, to *int64) (allowed string) {
	n, err := strconv.ParseInt(text, 10, 64)
	*to = n
	if err != nil || n < low || n > high {
		return fmt.Sprintf("a whole number from %d to %d", low, high)
	}
	return ""
}

func boolean(text string, to *bool) (allowed string) {
	b, err := strconv.ParseBool(strings.ToLower(text))
	*to = b
	if err != nil {
		return "true or false"
	}
	return ""
}

// Peer is the result of the handshake.
type Peer struct {
	Remote       string // the peer's address
	Format       openwire.Format
	Options      openwire.HelloOptions // as the peer offered them
	HopwireLevel int                   // the lower of both levels; 0 if the peer is not Hopwire
	HopwireRun   int64                 // changes at each start of the peer; 0 if not sent
	HopwireClock int64                 // ms since the epoch; 0 if not sent
	// WatchedClosely means that both sides give quick signs of life, and that both have the default
	// inactivity timeout.
	WatchedClosely bool
}

// MaxFrame returns the largest frame that the peer accepts, in bytes; 0 is no limit.
func (p *Peer) MaxFrame() int64 {
	if p.Options.MaxFrameSize <= 0 || p.Options.MaxFrameSize > math.MaxInt32 {
		return 0
	}
	return p.Options.MaxFrameSize
}

// negotiate decodes the peer's hello and combines it with ours.
func (o *Offer) negotiate(ours *openwire.WireFormatInfo, frame []byte, remote string) (Peer,
	error) {
	theirs, err := openwire.DecodeHello(frame)
	if err != nil {
		return Peer{}, err
	}
	if err := openwire.RequireVersion(theirs, o.MinVersion); err != nil {
		return Peer{}, err
	}
	f, err := openwire.Negotiate(ours, theirs)
	if err != nil {
		return Peer{}, err
	}
	p := Peer{Remote: remote, Format: f}
	if p.Options, err = theirs.Options(); err != nil {
		return Peer{}, err
	}
	for _, e := range p.Options.Extra {
		switch n := e.Value.(type) {
		case int32:
			if e.Key == levelOption && n > 0 {
				p.HopwireLevel = int(min(n, Level))
			}
		case int64:
			switch e.Key {
			case runOption:
				p.HopwireRun = n
			case clockOption:
				p.HopwireClock = n
			}
		}
	}
	usual := openwire.DefaultHelloOptions().MaxInactivityDuration
	p.WatchedClosely = p.HopwireLevel > 0 && p.Options.MaxInactivityDuration == usual &&
		o.helloOptions().MaxInactivityDuration == usual && o.Options.MaxInactivityDuration == usual
	return p, nil
}
