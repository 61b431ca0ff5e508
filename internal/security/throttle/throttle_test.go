package throttle

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// The tests run on synctest's clock, so their durations are exact and take no real time.

// directory accepts the password "right" after 10 ms, and counts the wrong ones.
type directory struct{ guesses atomic.Int64 }

func (d *directory) Authenticate(l access.Login) (message.Principal, error) {
	<-time.After(10 * time.Millisecond)
	if l.Password != "right" {
		d.guesses.Add(1)
		return message.Principal{}, access.InvalidLogin(l.UserName, nil)
	}
	return message.Principal{User: l.UserName}, nil
}

const shared = "tcp://192.0.2.1"

func login(a *Authenticator, host, user, password string) (time.Duration, error) {
	began := time.Now()
	_, err := a.Authenticate(access.Login{Host: host, UserName: user, Password: password})
	return time.Since(began), err
}

// during runs f after 50 connections have been sending wrong passwords for half a minute.
func during(t *testing.T, guess func(n int64) (user, password string), f func(*Authenticator)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		d, began := new(directory), time.Now()
		a := New(ctx, d)
		if _, err := login(a, shared, "regular", "right"); err != nil {
			t.Fatal(err)
		}
		var all sync.WaitGroup
		var n atomic.Int64
		for range 50 {
			all.Go(func() {
				for ctx.Err() == nil {
					user, password := guess(n.Add(1))
					_, _ = login(a, shared, user, password)
					<-time.After(200 * time.Millisecond)
				}
			})
		}
		<-time.After(30 * time.Second)
		f(a)
		cancel()
		all.Wait()
		got, most := d.guesses.Load(), int64(burst+time.Since(began)/interval)
		if got > most || got < 30 {
			t.Errorf("%d guesses were checked, want 30 to %d", got, most)
		}
	})
}

func getsIn(t *testing.T, a *Authenticator, host, user string, within time.Duration) {
	t.Helper()
	if took, err := login(a, host, user, "right"); err != nil || took > within {
		t.Errorf("%s at %s: %v after %v", user, host, err, took)
	}
}

func TestGuessingOneUsersPasswordLetsOtherUsersIn(t *testing.T) {
	guess := func(n int64) (string, string) { return "admin", fmt.Sprint(n) }
	during(t, guess, func(a *Authenticator) {
		getsIn(t, a, shared, "newcomer", 3*interval)
		getsIn(t, a, shared, "regular", interval/10)
		getsIn(t, a, "tcp://192.0.2.2", "admin", interval/10)
	})
}

func TestGuessingManyUsersLetsKnownUsersIn(t *testing.T) {
	guess := func(n int64) (string, string) { return fmt.Sprint(n), "123456" }
	during(t, guess, func(a *Authenticator) { getsIn(t, a, shared, "regular", interval/10) })
}

func TestClientsWithAnOutdatedPasswordLetTheSameUserIn(t *testing.T) {
	guess := func(int64) (string, string) { return "regular", "old" }
	during(t, guess, func(a *Authenticator) { getsIn(t, a, shared, "regular", 3*interval) })
}

func TestARightPasswordWaitsLikeAWrongOneAndDoesNotRefillTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(t.Context(), new(directory))
		for i := range burst { // from one IPv6 network
			host := fmt.Sprintf("tcp://[2001:db8::%d]", i+1)
			if took, _ := login(a, host, "u", fmt.Sprint(i)); took > interval/10 {
				t.Errorf("failure %d took %v", i, took)
			}
		}
		if took, err := login(a, "tcp://[2001:db8::99]", "u", "right"); err != nil || took < interval/2 {
			t.Errorf("the right password: %v after %v", err, took)
		}
		_, _ = login(a, "tcp://[2001:db8::99]", "v", "x")
		if took, _ := login(a, "tcp://[2001:db8::99]", "v", "y"); took < interval/2 {
			t.Errorf("the next guess took only %v", took)
		}
	})
}

func TestManyGoodClientsOfOneAddressAllGetIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(t.Context(), new(directory))
		var all sync.WaitGroup
		for i := range 1000 {
			all.Go(func() { getsIn(t, a, shared, fmt.Sprint(i%500), interval) })
		}
		all.Wait()
		if len(a.sources) > 0 {
			t.Errorf("%d sources without failures are remembered", len(a.sources))
		}
	})
}

func TestMemoryIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(t.Context(), new(directory))
		for i := range maxSources + 100 {
			_, _ = login(a, fmt.Sprint("host", i), "u", "x")
			_, _ = login(a, fmt.Sprint("host", i), "u", "right")
		}
		if len(a.sources) > maxSources || len(a.known) > maxSources || len(a.failed) > maxSources {
			t.Errorf("%d sources, %d users and %d failures", len(a.sources), len(a.known), len(a.failed))
		}
	})
}

func TestAStopEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		a := New(ctx, new(directory))
		for i := range burst {
			_, _ = login(a, shared, "u", fmt.Sprint(i))
		}
		time.AfterFunc(time.Millisecond, cancel)
		if took, err := login(a, shared, "u", "right"); !errors.Is(err, errBusy) || took > interval/10 {
			t.Errorf("%v after %v", err, took)
		}
	})
}

// guests admits everybody as a guest.
type guests struct{}

func (guests) Authenticate(access.Login) (message.Principal, error) {
	return message.Principal{User: "guest", Guest: true}, nil
}

func TestGuessesThatEndAsAGuestAreSlowedToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, began := New(t.Context(), guests{}), time.Now()
		for range 100 {
			getsIn(t, a, shared, "the same", 0)
		}
		for i := range 100 {
			getsIn(t, a, shared, fmt.Sprint(i), interval)
		}
		if took := time.Since(began); took < (100-burst)*interval {
			t.Errorf("100 guesses took %v", took)
		}
	})
}
