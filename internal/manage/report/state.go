package report

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/eventlog"
	"hopwire/internal/manage/operate"
)

// This file makes the files about the broker's state. They leave out why a consumer has rejected a
// message, because that is the text of an exception, which often quotes the body.

const leftOut = "(left out)"

func (s *Source) status(ctx context.Context) ([]byte, error) {
	status, err := s.Subject.Status(ctx)
	if err != nil {
		return nil, err
	}
	return indented(status)
}

func (s *Source) findings(ctx context.Context) ([]byte, error) {
	ops, err := s.Subject.Operations()
	if err != nil {
		return s.findingsOfSlave(ctx)
	}
	shared, err := ops.Attention(ctx, operate.AttentionQuery{Local: true})
	if err != nil {
		return nil, err
	}
	own := shared.Attention
	own.Findings = slices.Clone(own.Findings)
	for i := range own.Findings {
		switch f := &own.Findings[i]; message.Reason(f.Reason) {
		case message.Poisoned, message.CommandRefused, message.Disconnected, message.HandshakeFailed:
			f.Text, _, _ = strings.Cut(f.Text, ": ") // the rest quotes the log
		}
	}
	return indented(&own)
}

func (s *Source) findingsOfSlave(ctx context.Context) ([]byte, error) {
	status, err := s.Subject.Status(ctx)
	if err != nil {
		return nil, err
	}
	var own operate.Attention
	own.Add(operate.FindingsOf(status)...)
	return indented(&own)
}

func (s *Source) history(ctx context.Context) ([]byte, error) {
	h, err := s.History(ctx, operate.HistoryQuery{})
	if message.KindOf(err) == message.NotFound { // a member that has never been the master
		return indented(&operate.History{})
	}
	if err != nil {
		return nil, err
	}
	h.Incidents = slices.Clone(h.Incidents)
	for i := range h.Incidents {
		if x := &h.Incidents[i]; x.Kind == operate.DeadLettered {
			x.Text = leftOut
		}
	}
	return indented(h)
}

func (s *Source) log(context.Context) ([]byte, error) {
	var out bytes.Buffer
	for _, e := range s.Events {
		at := time.UnixMilli(e.TimeMs).UTC().Format("2006-01-02T15:04:05.000Z")
		fmt.Fprintf(&out, "%s %s %q", at, e.Level, e.Text)
		for _, f := range e.Fields {
			if eventlog.MayQuoteBody(&e) && !eventlog.IsPlainField(f) {
				f.Value = leftOut
			}
			fmt.Fprintf(&out, " %s=%q", f.Name, f.Value)
		}
		out.WriteByte('\n')
	}
	return out.Bytes(), nil
}
