package classic

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"hopwire/client"
	"hopwire/internal/manage/operate"
	"hopwire/openwire/primitive"
)

// receive answers with one message, or with status 204 if none comes in time. It acknowledges the
// message only after the response has been written to the socket.
func (h *handler) receive(w http.ResponseWriter, r *http.Request, ops operate.Operations,
	d *client.Destination) error {
	wait := maxWait
	if r.Form.Has("readTimeout") {
		ms, err := strconv.ParseInt(r.Form.Get("readTimeout"), 10, 64)
		if err != nil {
			return errors.New("readTimeout must be a number of milliseconds")
		}
		if ms >= 0 && ms < maxWait.Milliseconds() {
			wait = time.Duration(ms) * time.Millisecond
		}
	}
	s := subscription{ownerOf(r), client.FormatDestination(d), r.Header.Get("selector")}
	resumed := true
	switch {
	case !strings.Contains(s.destination, "topic://"):
		// A queue keeps its messages anyway, and a kept consumer would withhold the next one.
		s.clientID = ""
	case s.clientID == "" && h.options.Sessions:
		s.session, resumed = sessionOf(w, r)
	}
	x, err := h.receivers.acquire(r.Context(), s, resumed)
	if err != nil {
		return err
	}
	keep := false // closing the consumer returns a message that was not acknowledged
	defer func() {
		x.setExpendable(r, ops, keep && !resumed)
		h.receivers.release(x, keep)
	}()
	if err := x.open(r, ops, d); err != nil {
		return err
	}
	lasting := s.lasts() && !strings.EqualFold(r.Form.Get("oneShot"), "true")
	m, err := next(r.Context(), x.consumer, wait)
	if err != nil {
		keep = lasting && r.Context().Err() != nil // the client's own timeout is shorter than the wait
		return err
	}
	if m == nil {
		w.WriteHeader(http.StatusNoContent)
	} else {
		body, contentType, err := bodyOf(m)
		if err != nil {
			return fmt.Errorf("message %s stays on the broker: %w", m.ID, err)
		}
		if writeMessage(w, r, m, body, contentType) != nil || m.Ack() != nil {
			return nil //nolint:nilerr // the response has begun, so it cannot report the error
		}
	}
	keep = lasting
	return nil
}

// next returns nil if no message comes within wait. It first asks without waiting, so that even a
// short wait gets a message that is already there.
func next(ctx context.Context, consumer *client.Consumer, wait time.Duration,
) (*client.Message, error) {
	m, err := consumer.ReceiveNoWait(ctx)
	if m != nil || err != nil || wait == 0 {
		return m, err
	}
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if m, err = consumer.Receive(limited); errors.Is(err, context.DeadlineExceeded) {
		return nil, nil
	}
	return m, err
}

func bodyOf(m *client.Message) (body []byte, contentType string, err error) {
	decoded, err := m.Body()
	switch decoded := decoded.(type) {
	case string:
		if strings.HasPrefix(decoded, "<") {
			return []byte(decoded), "application/xml; charset=utf-8", err
		}
		body = []byte(decoded)
	case []byte:
		return decoded, "application/octet-stream", err
	case primitive.Map:
		entries := map[string]any{}
		for _, e := range decoded {
			entries[e.Key] = e.Value
		}
		body, bad := json.Marshal(entries)
		return body, "application/json", errors.Join(err, bad)
	case primitive.List:
		body, bad := json.Marshal(decoded)
		return body, "application/json", errors.Join(err, bad)
	}
	return body, "text/plain; charset=utf-8", err
}

func writeMessage(w http.ResponseWriter, r *http.Request, m *client.Message, body []byte,
	contentType string) error {
	switch {
	case strings.EqualFold(r.Form.Get("xml"), "true"):
		contentType = "application/xml; charset=utf-8"
	case strings.EqualFold(r.Form.Get("json"), "true"):
		contentType = "application/json"
	}
	header := w.Header()
	header.Set("Content-Type", contentType)
	header.Set("Content-Length", strconv.Itoa(len(body)))
	describe(header, m)
	if err := r.Context().Err(); err != nil {
		return err
	}
	if _, err := w.Write(body); err != nil {
		return err
	}
	return http.NewResponseController(w).Flush()
}
