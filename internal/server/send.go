package server

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"hopwire/client"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// sendTimeout is how long an operator's message may wait for space.
const sendTimeout = 20 * time.Second

// Dial implements operate.Changes.
func (m controlSubject) Dial(ctx context.Context) (net.Conn, error) {
	if err := manage.MayChange(ctx); err != nil {
		return nil, err
	}
	return m.Broker.Dial(ctx, "")
}

// Send implements operate.Changes.
func (m controlSubject) Send(ctx context.Context, r operate.SendRequest) (string, error) {
	if err := manage.MayChange(ctx); err != nil {
		return "", err
	}
	to, err := client.ParseDestination(r.Destination)
	if err != nil {
		return "", message.Errorf(message.IllegalState, "the destination is invalid: %w", err)
	}
	text, options, err := newMessage(r)
	if err != nil {
		return "", message.Errorf(message.IllegalState, "%w", err)
	}
	bounded, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	if err := sendAs(bounded, m, r.User, r.Password, to, text, options); err != nil {
		return "", sendError(r.Destination, err)
	}
	name, _ := message.ParseDestination(r.Destination, message.Queue)
	e := event.Event{Kind: event.AdminAction, Dest: name, By: manage.Operator(ctx),
		Text: "sent message " + text.ID}
	m.loop.Post(func() { m.events.Broker(e) })
	return text.ID, nil
}

// sendAs sends one message on a connection of its own, and waits for the confirmation.
func sendAs(ctx context.Context, broker operate.Changes, user, password string,
	to *client.Destination, m *client.Message, options []client.SendOption) error {
	conn, err := operate.Connect(ctx, broker, client.WithLogin(user, password))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }() // the message's fate is known by then
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return err
	}
	producer, err := session.Producer(ctx, to)
	if err != nil {
		return err
	}
	return producer.Send(ctx, m, options...)
}

func sendError(to string, err error) error {
	switch refusal, _ := errors.AsType[*client.BrokerError](err); {
	case errors.Is(err, context.DeadlineExceeded):
		return message.Errorf(message.Unavailable, "%s has not confirmed the message within %v; see"+
			" hopwire explain", to, sendTimeout)
	case refusal != nil && strings.HasSuffix(refusal.Class, "SecurityException"):
		return message.Errorf(message.Denied, "%w; give the name and password of a broker user who may"+
			" send to %s", err, to)
	}
	return message.Errorf(message.IllegalState, "%w", err)
}

func newMessage(r operate.SendRequest) (m *client.Message, options []client.SendOption,
	err error) {
	m = client.NewText(r.Text)
	m.CorrelationID, m.Type, m.GroupID = r.CorrelationID, r.Type, r.GroupID
	if r.ReplyTo != "" {
		if m.ReplyTo, err = client.ParseDestination(r.ReplyTo); err != nil {
			return nil, nil, err
		}
	}
	for _, p := range r.Properties {
		value, err := p.Parse()
		if err == nil {
			err = m.SetProperty(p.Name, value)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	if r.TimeToLiveMs < 0 || r.TimeToLiveMs > maxTimeToLiveMs {
		return nil, nil, errors.New("the time to live must be from 0 to 100 years")
	}
	options = []client.SendOption{client.TTL(time.Duration(r.TimeToLiveMs) * time.Millisecond)}
	if r.NonPersistent {
		options = append(options, client.NonPersistent())
	}
	if r.Priority != nil {
		options = append(options, client.Priority(*r.Priority))
	}
	return m, options, nil
}

const maxTimeToLiveMs = 100 * 365 * 24 * 60 * 60 * 1000
