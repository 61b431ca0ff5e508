package web

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/settings"
)

func TestOnlyAReaderThatFallsBehindIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := net.Pipe()
		defer client.Close()
		go func() {
			for range 3 {
				time.Sleep(writeTimeout - time.Second)
				_, _ = io.CopyN(io.Discard, client, writeChunk)
			}
		}()
		n, err := (&limitedConn{Conn: server}).Write(make([]byte, 5*writeChunk))
		if n != 3*writeChunk || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("wrote %d bytes: %v", n, err)
		}
	})
}

func TestOneAddressCannotTakeAllConnections(t *testing.T) {
	open, address := newConnections(), netip.MustParseAddr("192.0.2.1")
	first := address
	for taken := range maxConnections {
		if taken > 0 && taken%maxPerAddress == 0 {
			if open.add(address) {
				t.Fatalf("%s has more than %d connections", address, maxPerAddress)
			}
			address = address.Next()
		}
		if !open.add(address) {
			t.Fatalf("connection %d is refused", taken)
		}
	}
	if open.add(address.Next()) {
		t.Error("there are too many connections")
	}
	if open.remove(first); !open.add(first) {
		t.Error("a closed connection still counts")
	}
}

func TestARequestWaitsOnlyBrieflyForAPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := make(places, 1)
		if !p.take(t.Context()) || p.take(t.Context()) {
			t.Error("one place is not for one request")
		}
		time.AfterFunc(placeWait/2, func() { <-p })
		if !p.take(t.Context()) {
			t.Error("a place that became free is not taken")
		}
	})
}

func TestARemovedUserIsLockedOutWhenTheCacheExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "users")
		logins := newLogins(t.Context(), &Login{Users: settings.UsersFile(file)},
			slog.New(slog.DiscardHandler))
		accepts := func(users, password string) bool {
			if err := os.WriteFile(file, []byte(users), 0o600); err != nil {
				t.Fatal(err)
			}
			_, err := logins.throttled.Authenticate(access.Login{UserName: "ann", Password: password})
			return err == nil
		}
		if !accepts("ann: a", "a") || !accepts("bob: b", "a") || accepts("bob: b", "b") {
			t.Error("the cache does not hold exactly the successful login")
		}
		if time.Sleep(cacheTime); accepts("bob: b", "a") {
			t.Error("the removed user is accepted")
		}
		begin := time.Now()
		for i := range 20 {
			accepts("ann: a", string(rune('A'+i)))
		}
		if time.Since(begin) < 10*time.Second {
			t.Errorf("20 guesses take only %v", time.Since(begin))
		}
	})
}
