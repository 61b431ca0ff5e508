package transport

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	proxyproto "github.com/pires/go-proxyproto"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
)

// This file reads the header of the PROXY protocol, versions 1 and 2, with which a load balancer
// passes on the address of its client. A listed address must send it, and no other may: guessing
// would let any client choose its own address.

const (
	// proxyStartBytes is the length of the shortest header of version 1, "PROXY UNKNOWN\r\n".
	proxyStartBytes = 15
	maxProxyV1Bytes = 107
	// proxyV2Bytes is the fixed part of version 2, which ends with the length of the rest.
	proxyV2Bytes    = 16
	maxProxyV2Bytes = 4096
)

var errNoProxyHeader = errors.New("the connection does not begin with a PROXY header")

// parseProxies parses addresses and CIDR ranges that are separated by commas.
func parseProxies(text string, to *[]netip.Prefix) (allowed string) {
	*to = nil
	for item := range strings.SplitSeq(text, ",") {
		item = strings.TrimSpace(item)
		p, err := netip.ParsePrefix(item)
		if a, other := netip.ParseAddr(item); other == nil {
			p, err = a.Unmap().Prefix(a.Unmap().BitLen())
		}
		if err != nil {
			return "a list of IP addresses and ranges, such as 10.0.0.5,10.1.0.0/16"
		}
		*to = append(*to, p)
	}
	return ""
}

// isProxy reports whether the connections from an address begin with a header.
func (o *Options) isProxy(from net.Addr) bool {
	return slices.ContainsFunc(o.Proxies, func(p netip.Prefix) bool { return p.Contains(ipOf(from)) })
}

// proxies reads the headers of one listener's connections.
type proxies struct {
	listener *Listener
	group    *rungroup.Group
	logged   atomic.Int64 // when the last refusal was, in Unix seconds
}

// start passes a connection on: at once if it is not from a listed address, else after its header.
func (p *proxies) start(c *Conn, handle func(*Conn)) {
	if !c.opt.isProxy(c.RemoteAddr()) {
		handle(c)
		return
	}
	if !p.group.Go("PROXY header", func(ctx context.Context) error {
		stop := context.AfterFunc(ctx, func() { c.Close() })
		err := c.readProxyHeader()
		switch {
		case !stop():
		case err != nil:
			p.report(c, err)
		case p.listener.admitsAddress(c.Conn, c.RemoteAddr()):
			handle(c)
			return nil
		}
		c.Close()
		return nil
	}) {
		c.Close()
	}
}

func (p *proxies) report(c *Conn, err error) {
	if c.reads.Load() == 0 { // a health check connects and sends nothing
		return
	}
	p.listener.tellRefusal(message.HandshakeFailed, c.Remote(),
		"its address is in proxyProtocolFrom: "+reason(err, c.opt.handshakeTimeout()))
	now := time.Now().Unix()
	last := p.logged.Load()
	if now-last < int64(reportEvery.Seconds()) || !p.logged.CompareAndSwap(last, now) {
		return
	}
	p.listener.log.Warn("a connection from an address in proxyProtocolFrom is refused; make the load"+
		" balancer send the PROXY protocol, or take the address off the list",
		slog.String("connector", p.listener.uri.String()), slog.String("remote", c.Remote()),
		slog.String("error", reason(err, c.opt.handshakeTimeout())))
}

// readProxyHeader reads exactly the header, and takes over the client's address. A header without
// one, such as that of a health check, leaves the proxy's.
func (c *Conn) readProxyHeader() error {
	// A timer, because soTimeout would renew a read deadline with each byte.
	timeout := time.AfterFunc(c.opt.handshakeTimeout(), func() { _ = c.Conn.Close() })
	raw, err := proxyHeaderOf(c)
	if !timeout.Stop() {
		return context.DeadlineExceeded
	}
	if err != nil {
		return err
	}
	h, err := proxyproto.Read(bufio.NewReader(bytes.NewReader(raw)))
	if err != nil {
		return err
	}
	if source, ok := h.SourceAddr.(*net.TCPAddr); ok && h.Command.IsProxy() {
		c.client = source
	}
	return nil
}

// proxyHeaderOf returns the bytes of a header. It reads no further, unlike package proxyproto, so
// that the connection needs no buffer in front of its socket.
func proxyHeaderOf(r io.Reader) ([]byte, error) {
	var raw []byte
	read := func(n int) error {
		raw = append(raw, make([]byte, n)...)
		_, err := io.ReadFull(r, raw[len(raw)-n:])
		return err
	}
	if err := read(len(proxyproto.SIGV1)); err != nil {
		return nil, err
	}
	switch {
	case bytes.Equal(raw, proxyproto.SIGV1):
		err := read(proxyStartBytes - len(raw))
		for err == nil && raw[len(raw)-1] != '\n' && len(raw) < maxProxyV1Bytes {
			err = read(1)
		}
		return raw, err
	case bytes.HasPrefix(proxyproto.SIGV2, raw):
		if err := read(proxyV2Bytes - len(raw)); err != nil {
			return nil, err
		}
		rest := int(binary.BigEndian.Uint16(raw[proxyV2Bytes-2:]))
		if proxyV2Bytes+rest > maxProxyV2Bytes {
			return nil, errors.New("the PROXY header has more than 4 KiB")
		}
		err := read(rest)
		return raw, err
	}
	return nil, errNoProxyHeader
}
