package websocket

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	ws "github.com/coder/websocket"

	"hopwire/internal/front"
	"hopwire/internal/netio/transport"
)

const (
	// maxRequest limits the upgrade request, with its cookies. It is four times Jetty's limit.
	maxRequest = 32 << 10
	// The sizes of the library's buffers. Output is collected by type socket instead.
	readBuffer, writeBuffer = 4 << 10, 64
)

var errNotHTTP = errors.New("it does not speak HTTP; clients without WebSocket need another port")

// upgrade is the front.Selector. It answers one HTTP request.
func (s *server) upgrade(c *transport.Conn) (*transport.Conn, front.Choice, error) {
	first, err := c.PeekByte()
	if err != nil {
		return nil, front.Choice{}, err
	}
	if first < 'A' || first > 'Z' {
		return nil, front.Choice{}, errNotHTTP
	}
	limited := &io.LimitedReader{R: c, N: maxRequest}
	w := &response{header: http.Header{}, socket: &socket{Conn: c},
		in: bufio.NewReaderSize(limited, readBuffer)}
	r, err := http.ReadRequest(w.in)
	switch {
	case limited.N == 0:
		return w.refuse(http.StatusRequestHeaderFieldsTooLarge,
			fmt.Errorf("its HTTP request is larger than %d KiB", maxRequest>>10))
	case err != nil: // its text could quote a password
		return w.refuse(http.StatusBadRequest, errNotHTTP)
	case r.Header.Get("Upgrade") == "": // load balancers expect ActiveMQ's 200
		w.answer(r)
		return nil, front.Choice{}, io.EOF
	}
	page := request{origin: r.Header.Get("Origin"), host: r.Host, userAgent: r.UserAgent(),
		isTLS: c.Encrypted(), hasCertificate: len(c.PeerCertificates()) > 0}
	isForeign, err := s.origins.check(page)
	if err != nil {
		return w.refuse(http.StatusForbidden, err)
	}
	offered := strings.Join(r.Header.Values("Sec-WebSocket-Protocol"), ",")
	i, name := s.choose(strings.Split(strings.ReplaceAll(offered, " ", ""), ","))
	upgraded, err := ws.Accept(w, r, &ws.AcceptOptions{Subprotocols: []string{name},
		InsecureSkipVerify: true, // the origin has been checked
		OnPingReceived:     w.socket.onPing})
	if err != nil {
		w.finish()
		return nil, front.Choice{}, fmt.Errorf("%.200w", err)
	}
	upgraded.SetReadLimit(-1) // messages are read in parts, and the protocol limits its frames
	choice := s.choices[i]
	if isForeign {
		choice.ForeignPage = fmt.Sprintf("%.80q", page.origin)
	}
	return c.Carry(&conn{Conn: c, ws: upgraded, socket: w.socket, in: w.in,
		framing: s.served[i].Framing}), choice, nil
}

// response is the http.ResponseWriter for the only request of a connection.
type response struct {
	socket *socket
	in     *bufio.Reader
	header http.Header
	status int
	body   bytes.Buffer
}

func (w *response) Header() http.Header         { return w.header }
func (w *response) WriteHeader(status int)      { w.status = status }
func (w *response) Write(p []byte) (int, error) { return w.body.Write(p) }

// Hijack implements http.Hijacker.
func (w *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return w.socket, bufio.NewReadWriter(w.in, bufio.NewWriterSize(w.socket, writeBuffer)), w.send()
}

func (w *response) send() error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "HTTP/1.1 %d %s\r\n", w.status, http.StatusText(w.status))
	if err := w.header.Write(&b); err != nil {
		return err
	}
	b.WriteString("\r\n")
	_, err := w.socket.Write(append(b.Bytes(), w.body.Bytes()...))
	return err
}

// finish sends a response after which the connection is closed.
func (w *response) finish() {
	w.header.Set("Connection", "close")
	w.header.Set("Content-Length", fmt.Sprint(w.body.Len()))
	_ = w.send() // the connection ends either way
}

// answer responds to a request that does not ask for a WebSocket.
func (w *response) answer(r *http.Request) {
	w.status = http.StatusOK
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.header.Set("Allow", "GET, HEAD")
		w.status = http.StatusMethodNotAllowed
	}
	w.finish()
}

func (w *response) refuse(status int, why error) (*transport.Conn, front.Choice, error) {
	http.Error(w, why.Error(), status)
	w.finish()
	return nil, front.Choice{}, why
}
