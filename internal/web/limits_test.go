package web

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/setup/settings"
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
	open.remove(first)
	if !open.add(first) {
		t.Error("a closed connection still counts")
	}
}

func TestARequestWaitsOnlyBrieflyForAPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := make(slots, 1)
		if !p.take(t.Context()) || p.take(t.Context()) {
			t.Error("one place is not for one request")
		}
		time.AfterFunc(slotWait/2, func() { <-p })
		if !p.take(t.Context()) {
			t.Error("a place that became free is not taken")
		}
	})
}

func TestSendsThatWaitForOneQueueDoNotKeepOutOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t.Context(), nil, &Options{})
		defer s.cancel()
		post := func(url string) (release func()) {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, url, nil)
			return s.admit(t.Context(), mount{path: "/api/message"}, r)
		}
		for n := range maxSends + 2 {
			if admitted := post("/api/message/full") != nil; admitted != (n <= maxSends) {
				t.Fatalf("request %d to one queue is admitted: %v", n, admitted)
			}
		}
		var release func()
		for n := 1; n < maxOwnSlots; n++ {
			if release = post(fmt.Sprint("/api/message?destination=q", n)); release == nil {
				t.Fatalf("a request to other queue %d is refused", n)
			}
		}
		if post("/api/message/last") != nil {
			t.Error("the number of sends has no limit")
		}
		release()
		if post("/api/message/last") == nil {
			t.Error("a destination without requests keeps its slot")
		}
	})
}

func TestARemovedUserIsLockedOutWhenTheCacheExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "users")
		logins := newLogins(t.Context(), &Login{Users: settings.UsersFile(file)}, "HTTP",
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
		time.Sleep(cacheTime)
		if accepts("bob: b", "a") {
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

func TestALongRequestEndsWithItsLogin(t *testing.T) {
	for users, ends := range map[string]bool{"ann: a, admin\nbob: b, user": false,
		"bob: b, admin": true, "ann: new, admin": true, "ann: a, user": true, "ann: a, other": true} {
		synctest.Test(t, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "users")
			write := func(text string) {
				// The file gets the test's time, by which the broker judges whether it is recent.
				err := errors.Join(os.WriteFile(file, []byte(text), 0o600),
					os.Chtimes(file, time.Time{}, time.Now()))
				if err != nil {
					t.Fatal(err)
				}
			}
			write("ann: a, admin")
			s := &Server{logins: newLogins(t.Context(), &Login{Users: settings.UsersFile(file),
				Admins: []string{"admin"}, Readers: []string{"user"}}, "HTTP",
				slog.New(slog.DiscardHandler))}
			endless := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				<-r.Context().Done()
			})
			s.site.Store(&site{ctx: t.Context(),
				mounts: []mount{{"", func() http.Handler { return endless }, make(slots, 1)}}})
			near, far := net.Pipe()
			defer far.Close()
			r := httptest.NewRequestWithContext(withConn(t.Context(), near), http.MethodGet, "/", nil)
			r.SetBasicAuth("ann", "a")
			var ended atomic.Bool
			go func() {
				s.serve(httptest.NewRecorder(), r)
				ended.Store(true)
			}()
			time.Sleep(time.Minute + recheckPeriod/2) // no check may read a half-written file
			if ended.Load() {
				t.Fatal("the request of a valid user has ended")
			}
			write(users)
			time.Sleep(cacheTime + 2*recheckPeriod)
			if closed := near.SetDeadline(time.Time{}) != nil; ended.Load() != ends || closed != ends {
				t.Errorf("with %q: ended %v, closed %v", users, ended.Load(), closed)
			}
		})
	}
}
