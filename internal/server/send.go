package server

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/export"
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

// SetExpendable implements operate.Changes.
func (m controlSubject) SetExpendable(ctx context.Context, clientID string, on bool) (bool, error) {
	if err := manage.MayChange(ctx); err != nil {
		return false, err
	}
	return readLoop(ctx, m.Broker, func() bool { return m.core.SetExpendable(clientID, on) })
}

// Send implements operate.Changes.
func (m controlSubject) Send(ctx context.Context, r operate.SendRequest) (string, error) {
	if err := manage.MayChange(ctx); err != nil {
		return "", err
	}
	text, options, err := newMessage(r)
	if err != nil {
		return "", message.Errorf(message.IllegalState, "%w", err)
	}
	if _, err := m.sendAs(ctx, r.Destination, []export.Outgoing{{Message: text, Options: options}},
		r.User, r.Password); err != nil {
		return "", err
	}
	m.logSend(ctx, r.Destination, "sent message "+text.ID)
	return text.ID, nil
}

// SendFile implements operate.Changes.
func (m controlSubject) SendFile(ctx context.Context, r operate.SendFileRequest) (int, error) {
	if err := manage.MayChange(ctx); err != nil {
		return 0, err
	}
	messages, err := export.Parse("file", []byte(r.File))
	if err != nil {
		return 0, message.Errorf(message.IllegalState, "%w", err)
	}
	sent, err := m.sendAs(ctx, r.Destination, messages, r.User, r.Password,
		client.WithClientID(export.NewClientID()))
	if sent == 0 {
		return 0, err
	}
	m.logSend(ctx, r.Destination, "sent "+plural.Of(sent, "message")+" from a file")
	if err != nil {
		err = message.Errorf(message.KindOf(err), "after %s: %w", plural.Of(sent, "message"), err)
	}
	return sent, err
}

func (m controlSubject) logSend(ctx context.Context, destination, text string) {
	name, _ := message.ParseDestination(destination, message.Queue)
	e := event.Event{Kind: event.AdminAction, Dest: name, By: manage.Operator(ctx), Text: text}
	m.loop.Post(func() { m.events.Broker(e) })
}

// sendAs sends messages on a connection of its own, and waits for the confirmation of each.
func (m controlSubject) sendAs(ctx context.Context, destination string,
	messages []export.Outgoing, user, password string, options ...client.Option,
) (sent int, err error) {
	to, err := client.ParseDestination(destination)
	if err != nil {
		return 0, message.Errorf(message.IllegalState, "the destination is invalid: %w", err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timeout := time.AfterFunc(sendTimeout, func() { cancel(context.DeadlineExceeded) })
	defer timeout.Stop()
	login, withdraw, err := m.loginOfSend(ctx, user, password)
	if err != nil {
		return 0, err
	}
	defer withdraw()
	conn, err := operate.Connect(ctx, m, append(options, login...)...)
	if err != nil {
		return 0, sendError(destination, cmp.Or(context.Cause(ctx), err))
	}
	defer func() { _ = conn.Close(ctx) }() // the messages' fate is known by then
	var producer *client.Producer
	session, err := conn.Session(ctx, client.AutoAck)
	if err == nil {
		producer, err = session.Producer(ctx, to)
	}
	for err == nil && sent < len(messages) {
		if err = producer.Send(ctx, messages[sent].Message, messages[sent].Options...); err == nil {
			sent++
			timeout.Reset(sendTimeout)
		}
	}
	if err != nil {
		return sent, sendError(destination, cmp.Or(context.Cause(ctx), err))
	}
	return sent, nil
}

func sendError(to string, err error) error {
	switch refusal, _ := errors.AsType[*client.BrokerError](err); {
	case errors.Is(err, context.DeadlineExceeded):
		return message.Errorf(message.Unavailable, "%s has not confirmed the message within %v; see"+
			" hopwire explain", to, sendTimeout)
	case refusal != nil && message.KindOf(err) == message.Unavailable:
		return err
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
