package classic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/client"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// MaxBodyBytes limits the body of a request.
const MaxBodyBytes = 4 << 20

const (
	// maxWait is how long a request waits for a message. It is ActiveMQ's default and maximum of
	// readTimeout.
	maxWait = 20 * time.Second
	// closeTimeout is how long a connection may take to close in order.
	closeTimeout = 5 * time.Second
	// defaultPriority is that of ActiveMQ's servlet, not that of JMS.
	defaultPriority = 5
	maxParameters   = 1000
	maxTimeToLiveMs = 100 * 365 * 24 * 60 * 60 * 1000
)

func (h *handler) serveMessage(w http.ResponseWriter, r *http.Request, ops operate.Operations,
) error {
	if err := manage.MayAct(r.Context()); err != nil { // consuming is a change too
		return err
	}
	r.Body = http.MaxBytesReader(w, r.Body, MaxBodyBytes)
	text, err := readParameters(r)
	if err != nil {
		return err
	}
	if r.Method == http.MethodPost && r.Form.Get("action") == "unsubscribe" && r.Form.Has("clientId") {
		return h.receivers.unsubscribe(r.Context(), ownerOf(r))
	}
	d, err := destinationOf(r)
	if err != nil {
		return err
	}
	ctx, err := ops.AsClient(r.Context(), client.FormatDestination(d), r.Method != http.MethodPost)
	if err != nil {
		return err
	}
	switch r = r.WithContext(ctx); r.Method {
	case http.MethodPost:
		return send(w, r, ops, d, text)
	case http.MethodGet, http.MethodDelete:
		return h.receive(w, r, ops, d)
	}
	w.Header().Set("Allow", "GET, POST, DELETE")
	http.Error(w, "use POST to send, and GET or DELETE to consume", http.StatusMethodNotAllowed)
	return nil
}

// destinationOf reads the parameter destination, or else the path with dots for its slashes. As in
// ActiveMQ, a name without a prefix is a topic unless the parameter type says otherwise.
func destinationOf(r *http.Request) (*client.Destination, error) {
	name := r.Form.Get("destination")
	if name == "" {
		path := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, MessagePrefix), "/")
		name = strings.ReplaceAll(path, "/", ".")
	}
	switch kind := r.Form.Get("type"); {
	case name == "":
		return nil, errors.New("no destination is given; write " + MessagePrefix + "/NAME?type=queue")
	case strings.HasPrefix(name, "channel://"):
		name = "queue" + strings.TrimPrefix(name, "channel")
	case strings.Contains(name, "://"):
	case kind == "" || strings.EqualFold(kind, "topic"):
		name = "topic://" + name
	default:
		name = "queue://" + name
	}
	return client.ParseDestination(name)
}

// connect logs in to the broker with the request's credentials.
func connect(r *http.Request, ops operate.Operations, mode client.AckMode,
) (*client.Conn, *client.Session, error) {
	user, password, _ := BasicAuth(r)
	conn, err := operate.Connect(r.Context(), ops, client.WithLogin(user, password))
	if err != nil {
		return nil, nil, err
	}
	session, err := conn.Session(r.Context(), mode)
	if err != nil {
		disconnect(conn)
		return nil, nil, err
	}
	return conn, session, nil
}

// disconnect does not use the request's context: the client may leave as soon as it has its
// message, and the acknowledgement must still reach the broker.
func disconnect(conn *client.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = conn.Close(ctx) // the broker takes back what is unacknowledged
}

func send(w http.ResponseWriter, r *http.Request, ops operate.Operations, to *client.Destination,
	text string) error {
	m := client.NewText(text)
	options, err := applyParameters(m, r.Form)
	if err != nil {
		return err
	}
	conn, session, err := connect(r, ops, client.AutoAck)
	if err != nil {
		return err
	}
	defer disconnect(conn)
	// The send waits for space as long as its client does. After a timeout here the client could not
	// know whether the message will still arrive.
	producer, err := session.Producer(r.Context(), to)
	if err == nil {
		err = producer.Send(r.Context(), m, options...)
	}
	if err != nil {
		return err
	}
	w.Header()["messageID"] = []string{m.ID} // in ActiveMQ's case, for scripts that use grep
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, "Message sent") // the client may have gone
	return nil
}

// applyParameters sets a message's headers, and makes the other parameters its properties.
func applyParameters(m *client.Message, form url.Values) (options []client.SendOption, err error) {
	priority, err1 := strconv.Atoi(cmp.Or(form.Get("JMSPriority"), strconv.Itoa(defaultPriority)))
	ttl, err2 := strconv.ParseInt(cmp.Or(form.Get("JMSTimeToLive"), "0"), 10, 64)
	switch {
	case len(form) > maxParameters:
		return nil, errTooManyParameters
	case err1 != nil || priority < 0 || priority > 9:
		return nil, errors.New("JMSPriority must be from 0 to 9")
	case err2 != nil || ttl < 0 || ttl > maxTimeToLiveMs:
		return nil, errors.New("JMSTimeToLive must be in milliseconds, from 0 to 100 years")
	}
	options = append(options, client.Priority(priority),
		client.TTL(time.Duration(ttl)*time.Millisecond))
	for _, name := range slices.Sorted(maps.Keys(form)) {
		switch value := form.Get(name); name {
		case "destination", "type", "body", "JMSPriority", "JMSTimeToLive", "JMSExpiration":
		case "JMSDeliveryMode":
			if !strings.EqualFold(strings.TrimSpace(value), "persistent") {
				options = append(options, client.NonPersistent())
			}
		case "JMSCorrelationID":
			m.CorrelationID = value
		case "JMSType":
			m.Type = value
		case "JMSXGroupID":
			m.GroupID = value
		case "JMSXGroupSeq":
			var n int64
			n, err = strconv.ParseInt(value, 10, 32)
			m.GroupSequence = int32(n)
		case "JMSReplyTo":
			m.ReplyTo, err = client.ParseDestination(value)
		default:
			err = m.SetProperty(name, value)
		}
		if err != nil {
			return nil, fmt.Errorf("the parameter %.100q: %w", name, err)
		}
	}
	return options, nil
}
