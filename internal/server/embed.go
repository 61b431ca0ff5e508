package server

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"log/slog"
	"strings"
)

// Embed starts a broker without a configuration file, for a program or a test.
func Embed(ctx context.Context, name string, o Options) (*Broker, error) {
	if strings.TrimSpace(name) == "" {
		return nil, errors.New("the broker's name is empty")
	}
	var escaped strings.Builder
	if err := xml.EscapeText(&escaped, []byte(name)); err != nil {
		return nil, fmt.Errorf("the broker's name %q: %w", name, err)
	}
	o.NoControl = true
	if o.Log == nil {
		o.Log = slog.New(warningsOnly{slog.Default().Handler()})
	}
	s, err := Parse(name, `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false"`+
		` schedulerSupport="true" brokerName="`+escaped.String()+`"/>`, o)
	if err != nil {
		return nil, err
	}
	return s.Start(ctx)
}

// warningsOnly is a handler that drops records below slog.LevelWarn.
type warningsOnly struct{ slog.Handler }

// Enabled implements slog.Handler.
func (w warningsOnly) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && w.Handler.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (w warningsOnly) WithAttrs(attrs []slog.Attr) slog.Handler {
	return warningsOnly{w.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (w warningsOnly) WithGroup(name string) slog.Handler {
	return warningsOnly{w.Handler.WithGroup(name)}
}
