package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/openwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
)

// pipeBroker returns a connection to a broker that confirms the login after a delay, and then says
// nothing more. Its handshake offers an inactivity timeout.
func pipeBroker(t *testing.T, offered, loginDelay time.Duration) net.Conn {
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		p := openwireraw.Greet(t, far, openwireraw.Hello(func(o *openwire.HelloOptions) {
			o.MaxInactivityDuration = offered
			o.MaxInactivityDurationInitialDelay = offered
		}))
		for {
			x, err := p.Read()
			if err != nil {
				return
			}
			if info, is := x.(*openwire.ConnectionInfo); is {
				time.Sleep(loginDelay)
				p.Send(&openwire.Response{CorrelationID: info.CommandID})
			}
		}
	}()
	return near
}

func TestASilentAddressHoldsUpNoOtherAndASlowOneIsNotGivenUp(t *testing.T) {
	const options = "?randomize=false&useExponentialBackOff=false&initialReconnectDelay=100"
	for name, c := range map[string]struct {
		options       string
		firstAnswers  time.Duration // after this time
		secondRefuses int32         // so often
		login, want   time.Duration
	}{
		"within its head start": {firstAnswers: headStart - 1, want: headStart - 1},
		"silent":                {firstAnswers: time.Hour, want: headStart},
		"silent for many rounds": {firstAnswers: time.Hour, secondRefuses: 10,
			want: headStart + time.Second},
		"slow": {options: "&maxReconnectAttempts=1", firstAnswers: 20 * time.Second, secondRefuses: 1,
			want: 20 * time.Second},
		"a nested timeout": {options: "&nested.connectionTimeout=300", firstAnswers: time.Hour,
			want: 300 * time.Millisecond},
		"a login beyond that timeout": {options: "&nested.connectionTimeout=300",
			login: 9 * time.Second, want: 9 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var refusals atomic.Int32
			dial := func(ctx context.Context, addr string) (net.Conn, error) {
				if addr == "first:1" {
					select {
					case <-time.After(c.firstAnswers):
					case <-ctx.Done():
						return nil, ctx.Err()
					}
				} else if refusals.Add(1) <= c.secondRefuses {
					return nil, errors.New("refused")
				}
				return pipeBroker(t, 0, c.login), nil
			}
			began := time.Now()
			conn, err := Dial(t.Context(), "failover:(tcp://first:1,tcp://second:1)"+options+c.options,
				WithDialer(dial))
			must.OK(t, err)
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: connected after %v, want %v", name, took, c.want)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_ = conn.Close(ctx) // the broker does not answer
		})
	}
}

func TestOnlyFailedDialsUseUpMaxReconnectAttempts(t *testing.T) {
	const options = "?randomize=false&useExponentialBackOff=false&nested.connectionTimeout=10000"
	for _, c := range []struct {
		addresses, options string
		dials              int32 // of the silent address
		took               time.Duration
	}{
		{"tcp://silent:1", "&maxReconnectAttempts=5&initialReconnectDelay=1000", 5, 54 * time.Second},
		{"tcp://silent:1", "&maxReconnectAttempts=5&initialReconnectDelay=0", 5, 50 * time.Second},
		{"tcp://silent:1", "&maxReconnectAttempts=0", 1, 10 * time.Second},
		{"tcp://silent:1,tcp://refusing:1", "&maxReconnectAttempts=2&initialReconnectDelay=2000",
			2, 21 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var dials atomic.Int32
			dial := func(ctx context.Context, addr string) (net.Conn, error) {
				if addr == "refusing:1" {
					return nil, errors.New("refused")
				}
				dials.Add(1)
				<-ctx.Done()
				return nil, ctx.Err()
			}
			began := time.Now()
			// A loop that spins stops the test's clock, so that Dial never returns.
			_, err := Dial(t.Context(), "failover:("+c.addresses+")"+options+c.options, WithDialer(dial))
			took := time.Since(began)
			if !errors.Is(err, ErrUnavailable) || dials.Load() != c.dials || took != c.took {
				t.Errorf("%s %s: %d dials in %v, want %d in %v: %v",
					c.addresses, c.options, dials.Load(), took, c.dials, c.took, err)
			}
		})
	}
}

func TestABrokerThatOffersAShortTimeoutGetsTwoAndAHalfOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, err := Dial(t.Context(), "tcp://broker:1",
			WithDialer(func(context.Context, string) (net.Conn, error) {
				return pipeBroker(t, 2*time.Second, 0), nil
			}))
		must.OK(t, err)
		began := time.Now()
		<-conn.Done()
		took := time.Since(began)
		if took < 5*time.Second || took > 6*time.Second || !errors.Is(conn.Err(), errInactive) {
			t.Errorf("after %v: %v", took, conn.Err())
		}
	})
}

func TestAFrozenBrokerIsLeftAndAnIdleConnectionIsKept(t *testing.T) {
	for options, want := range map[string]time.Duration{
		"nested.connectionTimeout=2000&nested.soTimeout=5000": 2 * time.Second,
		"nested.connectionTimeout=0&nested.soTimeout=5000":    5 * time.Second,
		"nested.soTimeout=5000":                               5 * time.Second,
		"nested.soTimeout=0":                                  30 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			dial := func(_ context.Context, addr string) (net.Conn, error) {
				if addr == "frozen:1" {
					near, _ := net.Pipe()
					return near, nil
				}
				return pipeBroker(t, 0, 0), nil
			}
			began := time.Now()
			conn, err := Dial(t.Context(), "failover:(ssl://frozen:1,tcp://idle:1)?randomize=false&"+options,
				WithDialer(dial), WithStateHandler(func(s State, err error) {
					t.Errorf("%s: the idle connection is in state %v: %v", options, s, err)
				}))
			must.OK(t, err)
			if took := time.Since(began); took != want {
				t.Errorf("%s: connected after %v, want %v", options, took, want)
			}
			time.Sleep(time.Hour)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_ = conn.Close(ctx) // the broker does not answer
		})
	}
}
