package openwire

import (
	"fmt"
	"math"
	"time"
)

// Format is the wire format that two hellos negotiate. Both directions use it after the hellos.
type Format struct {
	Version      int           // 1..MaxVersion
	Tight        bool          // tight encoding, else loose
	Cache        bool          // object cache
	CacheSize    int           // slots of the object cache; 0 means 16383
	StackTrace   bool          // throwables carry stack and cause
	MaxFrameSize int64         // in bytes, without the size prefix; 0 is no limit
	TCPNoDelay   bool          // both sides ask for TCP_NODELAY
	Inactivity   time.Duration // silence that ends the connection; 0 disables the monitor
	InitialDelay time.Duration // before the first check for silence
}

// Negotiate returns the format that both hellos allow: the lower version, cache size, frame limit
// and durations, and only the features that both enable. It fails if the peer's version is 0 or
// less, an option has the wrong type, or both sides ask for frames without a size prefix.
func Negotiate(local, peer *WireFormatInfo) (Format, error) {
	if peer.Version < 1 {
		return Format{}, helloError(fmt.Sprintf(
			"the peer asks for version %d; versions 1 to %d are supported", peer.Version, MaxVersion))
	}
	if local.Version < 1 {
		return Format{}, fmt.Errorf("own hello has version %d", local.Version)
	}
	ours, err := local.options(false)
	if err != nil {
		return Format{}, fmt.Errorf("own hello: %w", err)
	}
	theirs, err := peer.options(false)
	if err != nil {
		return Format{}, err
	}
	if ours.SizePrefixDisabled && theirs.SizePrefixDisabled {
		return Format{}, helloError("frames without size prefix are not supported; " +
			"remove wireFormat.sizePrefixDisabled")
	}
	return Format{
		Version:      int(min(local.Version, peer.Version, MaxVersion)),
		Tight:        ours.TightEncodingEnabled && theirs.TightEncodingEnabled,
		Cache:        ours.CacheEnabled && theirs.CacheEnabled,
		CacheSize:    agreedCacheSize(ours.CacheSize, theirs.CacheSize),
		StackTrace:   ours.StackTraceEnabled && theirs.StackTraceEnabled,
		MaxFrameSize: lowerPositive(ours.MaxFrameSize, theirs.MaxFrameSize),
		TCPNoDelay:   ours.TCPNoDelayEnabled && theirs.TCPNoDelayEnabled,
		Inactivity:   min(ours.MaxInactivityDuration, theirs.MaxInactivityDuration),
		InitialDelay: min(ours.MaxInactivityDurationInitialDelay,
			theirs.MaxInactivityDurationInitialDelay),
	}, nil
}

// RequireVersion checks the peer's version against a connector's wireFormat.minmumWireFormatVersion
// (ActiveMQ's spelling). A minimum of 0 allows all.
func RequireVersion(peer *WireFormatInfo, minimum int) error {
	if int(peer.Version) >= minimum {
		return nil
	}
	return helloError(fmt.Sprintf("the peer speaks version %d, this connector wants %d or newer; "+
		"lower wireFormat.minmumWireFormatVersion to allow it", peer.Version, minimum))
}

// agreedCacheSize returns the lower size. If either side sends 0 or none, both use 16383.
func agreedCacheSize(a, b int32) int {
	if a <= 0 || b <= 0 {
		return defaultCacheSize
	}
	return int(min(a, b, math.MaxInt16))
}

func lowerPositive(a, b int64) int64 {
	switch {
	case a <= 0:
		return max(b, 0)
	case b <= 0:
		return a
	}
	return min(a, b)
}
