package openwire

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"hopwire/openwire/primitive"
)

// HelloLimit is the largest frame size in bytes that a FrameReader accepts before SetLimit.
const HelloLimit = 64 << 10

// A hello of up to this many options and bytes is built without growing a slice.
const usualOptions, usualHelloBytes = 20, 384

// helloLimits bound the options of a hello, as ActiveMQ 6.3 does.
var helloLimits = primitive.Limits{Entries: 64, ValueBytes: 512, Flat: true}

var magic = [8]byte([]byte("ActiveMQ"))

// HelloOptions are the options of a hello (WireFormatInfo). A missing option is false, 0 or "".
// Their names and types on the wire are ActiveMQ's, including the misspelt
// "MaxInactivityDurationInitalDelay".
type HelloOptions struct {
	TightEncodingEnabled bool
	CacheEnabled         bool
	CacheSize            int32 // slots; 0 makes both sides use 16383; never send 1 to 99
	StackTraceEnabled    bool
	TCPNoDelayEnabled    bool
	SizePrefixDisabled   bool // not supported: Negotiate fails when both sides want it

	MaxInactivityDuration             time.Duration // whole milliseconds; 0 disables the monitor
	MaxInactivityDurationInitialDelay time.Duration // whole milliseconds

	MaxFrameSize        int64 // in bytes; 0 if not set
	MaxFrameSizeEnabled bool

	Host            string // the host a client dialled
	ProviderName    string
	ProviderVersion string
	PlatformDetails string

	Extra primitive.Map // all other options
}

// DefaultHelloOptions returns ActiveMQ's defaults, except that stack traces are not offered: if
// they are negotiated, every exception must carry one.
func DefaultHelloOptions() HelloOptions {
	return HelloOptions{
		TightEncodingEnabled:              true,
		CacheEnabled:                      true,
		CacheSize:                         1024,
		TCPNoDelayEnabled:                 true,
		MaxInactivityDuration:             30 * time.Second,
		MaxInactivityDurationInitialDelay: 10 * time.Second,
		MaxFrameSize:                      math.MaxInt64,
		MaxFrameSizeEnabled:               true,
		ProviderName:                      "Hopwire",
		PlatformDetails:                   "Go",
	}
}

// NewHello returns the hello of a side that speaks up to version. Empty strings are omitted.
func NewHello(version int, o HelloOptions) (*WireFormatInfo, error) {
	if o.CacheEnabled && o.CacheSize > 0 && o.CacheSize < cacheSlack {
		return nil, fmt.Errorf("hello: CacheSize %d would hang a Java peer; use 0 or at least %d",
			o.CacheSize, cacheSlack)
	}
	m := append(make(primitive.Map, 0, usualOptions), primitive.Map{
		{Key: "TightEncodingEnabled", Value: o.TightEncodingEnabled},
		{Key: "CacheEnabled", Value: o.CacheEnabled},
		{Key: "CacheSize", Value: o.CacheSize},
		{Key: "StackTraceEnabled", Value: o.StackTraceEnabled},
		{Key: "TcpNoDelayEnabled", Value: o.TCPNoDelayEnabled},
		{Key: "SizePrefixDisabled", Value: o.SizePrefixDisabled},
		{Key: "MaxInactivityDuration", Value: o.MaxInactivityDuration.Milliseconds()},
		{Key: "MaxInactivityDurationInitalDelay",
			Value: o.MaxInactivityDurationInitialDelay.Milliseconds()},
		{Key: "MaxFrameSize", Value: o.MaxFrameSize},
		{Key: "MaxFrameSizeEnabled", Value: o.MaxFrameSizeEnabled},
	}...)
	for _, s := range []primitive.Entry{
		{Key: "Host", Value: o.Host}, {Key: "ProviderName", Value: o.ProviderName},
		{Key: "ProviderVersion", Value: o.ProviderVersion},
		{Key: "PlatformDetails", Value: o.PlatformDetails},
	} {
		if s.Value != "" {
			m = append(m, s)
		}
	}
	raw, err := primitive.AppendMap(make([]byte, 0, usualHelloBytes), append(m, o.Extra...))
	if err != nil {
		return nil, fmt.Errorf("hello: %w", err)
	}
	return &WireFormatInfo{Magic: magic, Version: int32(version), MarshalledProperties: raw}, nil
}

// AppendFrame appends the hello as a frame. A hello always uses the loose encoding.
func (x *WireFormatInfo) AppendFrame(dst []byte) ([]byte, error) {
	const otherFields = 32
	dst = slices.Grow(dst, len(x.MarshalledProperties)+otherFields)
	return NewEncoder(Format{Version: 1}).Append(dst, x)
}

// DecodeHello decodes a connection's first frame, without its size prefix. It checks the magic and
// the options: at most 64, of the right types, with keys and values of up to 512 bytes. False
// lengths are refused before anything is allocated. Every error is a *ProtocolError.
func DecodeHello(frame []byte) (*WireFormatInfo, error) {
	if len(frame) == 0 || frame[0] != TypeWireFormatInfo {
		name := "something else"
		if len(frame) > 0 && typeNames[frame[0]] != "" {
			name = "a " + typeNames[frame[0]]
		}
		return nil, &ProtocolError{Reason: "the first frame is " + name +
			", a peer must begin with a WireFormatInfo"}
	}
	x, err := decodeFirstFrame(frame)
	if err != nil {
		return nil, err
	}
	hello := x.(*WireFormatInfo)
	if hello.Magic != magic {
		return nil, &ProtocolError{TypeWireFormatInfo, 1, fmt.Sprintf("the magic is %q, want %q",
			hello.Magic[:], magic[:])}
	}
	if _, err := hello.options(false); err != nil {
		return nil, err
	}
	return hello, nil
}

// helloDecoders spares each connection a second Decoder, which it would need only for its hello.
var helloDecoders = sync.Pool{New: func() any { return new(Decoder) }}

func decodeFirstFrame(frame []byte) (DataStructure, error) {
	d := helloDecoders.Get().(*Decoder)
	*d = *NewDecoder(Format{Version: 1})
	x, err := d.Decode(frame)
	*d = Decoder{} // the next connection must see nothing of this one
	helloDecoders.Put(d)
	return x, err
}

// Options decodes the options; an error is a *ProtocolError that names the option.
func (x *WireFormatInfo) Options() (HelloOptions, error) { return x.options(true) }

// options is Options, but leaves out Extra unless extra is set.
func (x *WireFormatInfo) options(extra bool) (HelloOptions, error) {
	var o HelloOptions
	var wrong error
	err := primitive.ScanMap(x.MarshalledProperties, helloLimits, func(key []byte, value any) {
		if !o.set(key, value, extra) && wrong == nil {
			wrong = helloError(fmt.Sprintf("option %s has a value of type %T", key, value))
		}
	})
	if err != nil {
		return HelloOptions{}, helloError(err.Error())
	}
	return o, wrong
}

// set applies one option, and reports false if its value has the wrong type.
func (o *HelloOptions) set(key []byte, value any, extra bool) (ok bool) {
	switch string(key) {
	case "TightEncodingEnabled":
		o.TightEncodingEnabled, ok = value.(bool)
	case "CacheEnabled":
		o.CacheEnabled, ok = value.(bool)
	case "CacheSize":
		o.CacheSize, ok = value.(int32)
	case "StackTraceEnabled":
		o.StackTraceEnabled, ok = value.(bool)
	case "TcpNoDelayEnabled":
		o.TCPNoDelayEnabled, ok = value.(bool)
	case "SizePrefixDisabled":
		o.SizePrefixDisabled, ok = value.(bool)
	case "MaxInactivityDuration":
		o.MaxInactivityDuration, ok = millisOption(value)
	case "MaxInactivityDurationInitalDelay":
		o.MaxInactivityDurationInitialDelay, ok = millisOption(value)
	case "MaxFrameSize":
		o.MaxFrameSize, ok = value.(int64)
	case "MaxFrameSizeEnabled":
		o.MaxFrameSizeEnabled, ok = value.(bool)
	case "Host":
		o.Host, ok = textOption(value)
	case "ProviderName":
		o.ProviderName, ok = textOption(value)
	case "ProviderVersion":
		o.ProviderVersion, ok = textOption(value)
	case "PlatformDetails":
		o.PlatformDetails, ok = textOption(value)
	default:
		if extra {
			o.Extra.Set(string(key), value)
		}
		return true
	}
	return ok
}

// textOption accepts a string, and null as "".
func textOption(v any) (s string, ok bool) {
	if v == nil {
		return "", true
	}
	s, ok = v.(string)
	return s, ok
}

func helloError(reason string) error {
	return &ProtocolError{TypeWireFormatInfo, 0, reason}
}

// millisOption converts a peer's milliseconds, clamped to the non-negative range of time.Duration.
func millisOption(v any) (d time.Duration, ok bool) {
	ms, ok := v.(int64)
	ms = min(max(ms, 0), math.MaxInt64/int64(time.Millisecond))
	return time.Duration(ms) * time.Millisecond, ok
}
