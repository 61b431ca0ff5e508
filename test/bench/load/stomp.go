package load

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// stomp is a client of STOMP 1.2, as RabbitMQ's plugin speaks it.
type stomp struct {
	*conn
	route     string // the headers of the destination
	head      string // the start of a SEND frame
	ack       []byte // the ack header of the last frame
	confirmed string // the last headers of a send with a receipt
}

func newSTOMP(c *conn, o Options) *stomp {
	dest := "/" + strings.Replace(o.Dest, "://", "/", 1)
	route := "destination:" + dest + "\n"
	if !o.topic() {
		route += "durable:true\nauto-delete:false\nexclusive:false\n" // both ends must declare the same
	}
	if o.Replicas > 1 {
		route += "x-queue-type:quorum\n" // it has three replicas by default
	}
	head := fmt.Sprintf("SEND\n%scontent-length:%d\n", route, o.Size)
	if o.Persistent {
		head += "persistent:true\n"
	}
	// A send with a receipt is persistent unless it says otherwise.
	confirmed := "receipt:r\npersistent:false\n\n"
	if o.Persistent {
		confirmed = "receipt:r\n\n"
	}
	return &stomp{conn: c, route: route, head: head, confirmed: confirmed}
}

// await returns the body of the next frame of a command; others are dropped.
func (c *stomp) await(command string) ([]byte, error) {
	for {
		line, err := c.line()
		if err != nil {
			return nil, err
		}
		if len(line) == 0 {
			continue
		}
		awaited, refused := string(line) == command, string(line) == "ERROR"
		size, err := c.headers()
		if err != nil {
			return nil, err
		}
		body, err := c.next(size + 1)
		switch {
		case err != nil:
			return nil, err
		case refused:
			return nil, fmt.Errorf("the broker answered with an error: %.200q", body)
		case awaited:
			return body[:size], nil
		}
	}
}

func (c *stomp) headers() (size int, err error) {
	for {
		line, err := c.line()
		if err != nil || len(line) == 0 {
			return size, err
		}
		switch key, value, _ := bytes.Cut(line, []byte(":")); string(key) {
		case "ack":
			c.ack = append(c.ack[:0], value...)
		case "content-length":
			if size, err = strconv.Atoi(string(value)); err != nil {
				return 0, err
			}
		}
	}
}

func (c *stomp) greet() error {
	c.wrap("CONNECT\naccept-version:1.2\nhost:/\nlogin:guest\npasscode:guest\n", nil, "\n\x00")
	_, err := c.await("CONNECTED")
	return err
}

func (c *stomp) announce() error { return nil }

func (c *stomp) subscribe() error {
	c.out = fmt.Appendf(c.out, "SUBSCRIBE\nid:%s\n%sack:client-individual\n"+
		"prefetch-count:%d\nreceipt:r\n\n\x00", c.name, c.route, prefetch)
	return nil
}

func (c *stomp) send(body []byte) error {
	c.out = append(c.out, c.head...)
	c.wrap("\n", body, "\x00")
	return nil
}

func (c *stomp) request(body []byte) error {
	c.out = append(c.out, c.head...)
	c.wrap(c.confirmed, body, "\x00")
	return nil
}

func (c *stomp) confirmation() error {
	_, err := c.await("RECEIPT")
	return err
}

func (c *stomp) receive() ([]byte, error) {
	body, err := c.await("MESSAGE")
	c.wrap("ACK\nid:", c.ack, "\n\n\x00")
	return body, err
}
