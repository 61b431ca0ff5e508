package front

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/internal/base/platform"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/tlsconfig"
)

const (
	// reportPeriod is how long a reported source and reason stay suppressed.
	reportPeriod = time.Hour
	// maxReasons limits the reasons logged for one source, because a scanner tries many protocols.
	maxReasons = 5
	// maxWarnings is the same for failed TLS handshakes, which have more causes and name certificates.
	maxWarnings = 20
	// maxSources limits the sources that are remembered; further ones share one line.
	maxSources = 1000
)

// closeLog logs why connections ended. For those that never logged in it writes one line per
// source, reason and hour, so that port scanners and health checks do not fill the log. It is safe
// for concurrent use.
type closeLog struct {
	connector string
	log       *slog.Logger

	mu         sync.Mutex
	seen       map[string]reportedSource
	overflowAt time.Time // when the line for sources beyond maxSources was written
}

// reportedSource is a host that has been logged.
type reportedSource struct {
	since   time.Time
	reasons []string // at most maxWarnings
}

// beforeHandshake logs a connection that ended before the handshake was complete.
func (s *closeLog) beforeHandshake(protocol, remote string, err error) {
	if err == nil || peerClosed(err) || errors.Is(err, session.ErrStopping) {
		s.log.Debug("connection closed before the "+protocol+" handshake",
			slog.String("connector", s.connector), slog.String("remote", remote))
		return
	}
	s.report(slog.LevelInfo, "connection closed: not "+article(protocol)+" client", remote, err)
}

// unselected logs a connection for which a Selector found no protocol.
func (s *closeLog) unselected(remote string, err error) {
	if !peerClosed(err) {
		s.report(slog.LevelInfo, "connection refused", remote, err)
	}
}

// refused logs a client that is disconnected because it broke the protocol.
func (s *closeLog) refused(protocol, remote string, err error) {
	s.report(slog.LevelWarn, protocol+" client disconnected after an error", remote, err)
}

// handshakeFailed logs a failed TLS handshake.
func (s *closeLog) handshakeFailed(remote string, f *tlsconfig.Failure) {
	s.report(slog.LevelWarn, "TLS handshake failed", remote, errors.New(f.Reason))
}

// peerClosed reports whether the peer simply closed or reset the connection.
func peerClosed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, platform.ConnectionReset) || errors.Is(err, platform.BrokenPipe) ||
		errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe)
}

// beforeLogin logs a peer that completed the handshake and did not log in.
func (s *closeLog) beforeLogin(remote string, err error) {
	s.report(slog.LevelInfo, "unauthenticated connection closed", remote, err)
}

// afterHandshake logs any other lost connection. Orderly closes by either side are left to the
// broker's events.
func (s *closeLog) afterHandshake(remote string, err error) {
	if err == nil || peerClosed(err) {
		return
	}
	s.log.Debug("connection lost", slog.String("connector", s.connector),
		slog.String("remote", remote), slog.String("reason", err.Error()))
}

func (s *closeLog) report(level slog.Level, what, remote string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	host := remote
	if h, _, e := net.SplitHostPort(strings.TrimPrefix(remote, "tcp://")); e == nil {
		host = h
	}
	known, ok := s.seen[host]
	if ok = ok && now.Sub(known.since) < reportPeriod; !ok {
		known = reportedSource{since: now}
	}
	most := maxReasons
	if level == slog.LevelWarn {
		most = maxWarnings
	}
	if slices.Contains(known.reasons, err.Error()) || len(known.reasons) >= most {
		return
	}
	known.reasons = append(known.reasons, err.Error())
	if len(s.seen) >= maxSources {
		maps.DeleteFunc(s.seen, func(_ string, other reportedSource) bool {
			return now.Sub(other.since) >= reportPeriod
		})
	}
	if !ok && len(s.seen) >= maxSources {
		if now.Sub(s.overflowAt) < reportPeriod {
			return
		}
		s.overflowAt, host = now, "other addresses"
	} else {
		if s.seen == nil {
			s.seen = map[string]reportedSource{}
		}
		s.seen[host] = known
	}
	s.log.Log(context.Background(), level, what, slog.String("connector", s.connector),
		slog.String("source", host), slog.String("reason", err.Error()))
}

// article puts "a" or "an" before a protocol's name.
func article(name string) string {
	if strings.IndexAny(name, "AEIOU") == 0 {
		return "an " + name
	}
	return "a " + name
}
