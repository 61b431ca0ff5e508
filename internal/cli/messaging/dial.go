package messaging

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
)

// closeTimeout is how long a command waits for a broker when it disconnects.
const closeTimeout = 5 * time.Second

// withGrace returns a context that is cancelled closeTimeout after ctx. It lets requests in flight
// complete, and be counted, after an interrupt.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	long, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(closeTimeout, cancel) })
	return long, func() {
		stop()
		cancel()
	}
}

// printAsyncErrors returns a handler that prints the errors which a broker sends unrequested.
func printAsyncErrors(errOut io.Writer) func(error) {
	return func(err error) { terminal.Fprintln(errOut, "hopwire:", err) }
}

// dial connects to a broker. The returned function disconnects.
func (f *tlsFlags) dial(ctx context.Context, uri, user, password, clientID string, errOut io.Writer,
) (*client.Conn, func(), error) {
	return f.dialWithHandler(ctx, uri, user, password, clientID, errOut, printAsyncErrors(errOut), nil)
}

// dialWithHandler is dial with a handler for errors that the broker sends unrequested. Unless
// onRefusal is nil, it is called when a broker refuses the credentials at a reconnect.
func (f *tlsFlags) dialWithHandler(ctx context.Context, uri, user, password, clientID string,
	errOut io.Writer, onError, onRefusal func(error),
) (*client.Conn, func(), error) {
	withTLS, err := f.option(uri)
	if err != nil {
		return nil, nil, err
	}
	user, password = loginFor(uri, user, password)
	w := &waitNotice{out: errOut, onRetry: func(err error) {
		if refused, is := errors.AsType[*client.BrokerError](err); is && onRefusal != nil {
			if hint := loginHint(refused, user, strings.Contains(uri, "ssl:")); hint != "" {
				onRefusal(fmt.Errorf("%w%s", err, hint))
			}
		}
	}}
	options := append(w.options(), withTLS, client.WithErrorHandler(func(err error) {
		if !errors.Is(err, client.ErrUnavailable) { // a lost connection fails the command anyway
			onError(err)
		}
	}))
	if user != "" || password != "" {
		options = append(options, client.WithLogin(user, password))
	}
	if clientID != "" {
		options = append(options, client.WithClientID(clientID))
	}
	w.begin(nil)
	conn, err := client.Dial(ctx, uri, options...)
	if err == nil {
		w.end(conn)
	} else {
		w.close()
	}
	var refused *client.BrokerError
	switch {
	case errors.Is(err, client.ErrUnavailable) && uri == LocalURL:
		return nil, nil, message.Errorf(message.Unavailable, "%w; for a broker at another address, give"+
			" --brokerUrl (hopwire status lists the addresses)", err)
	case errors.Is(err, client.ErrUnavailable):
		return nil, nil, message.Errorf(message.Unavailable, "%w%s", err, f.variablesHint(uri))
	case errors.As(err, &refused):
		return nil, nil, fmt.Errorf("%w%s", err, loginHint(refused, user, strings.Contains(uri, "ssl:")))
	case ctx.Err() != nil:
		return nil, nil, err
	case err != nil:
		return nil, nil, command.UsageError(err.Error())
	}
	return conn, func() {
		defer w.close()
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		err := conn.Close(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("the broker did not confirm the disconnect within %s", closeTimeout)
		}
		if err != nil {
			terminal.Fprintln(errOut, "hopwire:", err)
		}
	}, nil
}

// loginHint returns advice for a refused login, or "" if the credentials were not the cause.
func loginHint(e *client.BrokerError, user string, encrypted bool) string {
	switch {
	case !strings.Contains(e.Class, "Security"):
		return ""
	case encrypted:
		return " (check --user and --password, or the certificate; the broker's log has the reason)"
	case user == "":
		return " (give --user and --password)"
	}
	return " (check --user and --password)"
}

// noticeDelay is how long a command waits for a broker before it says so.
const noticeDelay = 2 * time.Second

// waitNotice prints to standard error when connecting takes long, and again when it succeeds.
type waitNotice struct {
	out     io.Writer
	onRetry func(error) // may be nil

	mu      sync.Mutex
	conn    *client.Conn
	timer   *time.Timer // set while there is no connection
	last    error       // why the last attempt failed
	printed bool
}

// options returns the client options that report connection changes to w.
func (w *waitNotice) options() []client.Option {
	return []client.Option{
		client.WithRetryHandler(func(err error) {
			if w.onRetry != nil {
				w.onRetry(err)
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			w.last = err
		}),
		client.WithStateHandler(func(s client.State, err error) {
			switch s {
			case client.Interrupted:
				w.begin(err)
			case client.Resumed:
				w.end(nil)
			}
		}),
	}
}

func (w *waitNotice) begin(why error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last, w.printed = why, false
	w.timer = time.AfterFunc(noticeDelay, w.print)
}

func (w *waitNotice) print() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer == nil {
		return
	}
	w.printed = true
	if w.last == nil {
		terminal.Fprintln(w.out, "hopwire: waiting for the broker, which has not responded; is this"+
			" an OpenWire port?")
		return
	}
	terminal.Fprintf(w.out, "hopwire: waiting for the broker; last error: %v\n", w.last)
}

// end stops waiting. conn is set for the first connection, and nil after a reconnect.
func (w *waitNotice) end(conn *client.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopTimer()
	w.conn = cmp.Or(conn, w.conn)
	if w.printed && w.conn != nil {
		terminal.Fprintf(w.out, "hopwire: connected to %s\n", w.conn.Addr())
	}
	w.printed = false
}

// stopTimer stops waiting without printing. w.mu must be held.
func (w *waitNotice) stopTimer() {
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}

// close stops waiting when the command ends.
func (w *waitNotice) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopTimer()
}
