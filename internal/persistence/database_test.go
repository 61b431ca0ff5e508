package persistence

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"hopwire/internal/config"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestAPostgreSQLServerWithOlderTLSEndsTheStart(t *testing.T) {
	t.Parallel()
	// A failure in the server's steps shows at the client.
	wantOlderTLS(t, func(c net.Conn) {
		_ = tls.Server(c, &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}).
			Handshake()
	})
	wantOlderTLS(t, func(c net.Conn) { _, _ = io.WriteString(c, "Bad handshake") })
}

// wantOlderTLS opens a store on a server that agrees to TLS, and then answers the client's hello.
func wantOlderTLS(t *testing.T, answer func(net.Conn)) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.OK(t, err)
	defer l.Close()
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		const sslRequestBytes = 8
		_, _ = io.CopyN(io.Discard, c, sslRequestBytes)
		_, _ = io.WriteString(c, "S")
		answer(c)
		_, _ = io.Copy(io.Discard, c)
	}()
	c, err := config.Parse("f.xml", fmt.Appendf(nil, `<broker><persistenceAdapter>
		<jdbcPersistenceAdapter><dataSource><bean class="org.postgresql.ds.PGSimpleDataSource">
		<property name="url" value="jdbc:postgresql://%s/mq?sslmode=require"/></bean></dataSource>
		</jdbcPersistenceAdapter></persistenceAdapter></broker>`, l.Addr()), config.Options{})
	must.OK(t, err)
	settings := c.Broker().Persistence
	settings.Database.ConnectTimeout = wait.Timeout
	settings.Database.Lease = 4 * wait.Timeout
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	_, err = Database(ctx, Params{Config: &settings, Offline: true,
		Log: slog.New(slog.DiscardHandler)})
	if !strings.Contains(fmt.Sprint(err), "needs TLS 1.2") {
		t.Errorf("got %v", err)
	}
}
