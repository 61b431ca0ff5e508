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

// checker is an authenticator that decides by a function.
type checker func(access.Login) error

func (f checker) Authenticate(l access.Login) (message.Principal, error) {
	return message.Principal{User: l.UserName}, f(l)
}

func outage(mayHideGuess bool) error {
	return access.UncheckedLogin(&access.Outage{Err: errors.New("down"), MayHideGuess: mayHideGuess})
}

func TestRetiredDevicesDelayOthersOnlyUntilEachHasFailedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const retired = 25
		ctx, cancel := context.WithCancel(t.Context())
		a := New(ctx, new(directory))
		var all sync.WaitGroup
		for i := range retired {
			all.Go(func() {
				for ctx.Err() == nil {
					_, _ = login(a, shared, fmt.Sprint("retired", i), "old")
					<-time.After(time.Second)
				}
			})
		}
		<-time.After((retired - burst + 2) * interval)
		for i := range 60 {
			getsIn(t, a, shared, fmt.Sprint("device", i), interval/10)
			<-time.After(failureMemory / 30)
		}
		cancel()
		all.Wait()
	})
}

func TestGuessesStaySlowWhateverTheyFailWithAndWhateverComesBetween(t *testing.T) {
	for _, wrong := range []error{access.InvalidLogin("", nil), outage(true)} {
		synctest.Test(t, func(t *testing.T) {
			const duration = 2 * failureMemory
			ctx, cancel := context.WithTimeout(t.Context(), duration)
			defer cancel()
			var tried sync.Map
			var guesses, checks, next atomic.Int64
			a := New(ctx, checker(func(l access.Login) error {
				if l.Password == "right" {
					return nil
				}
				checks.Add(1)
				if _, isRepeat := tried.LoadOrStore(l.Password, true); !isRepeat {
					guesses.Add(1)
				}
				return wrong
			}))
			var all sync.WaitGroup
			for i := range 10 {
				all.Go(func() {
					for ctx.Err() == nil {
						guess := fmt.Sprint(next.Add(1))
						for range 3 * burst {
							_, _ = login(a, shared, fmt.Sprint("victim", i), guess)
						}
						_, _ = login(a, shared, "guesser"+guess, "right")
						<-time.After(time.Millisecond)
					}
				})
				all.Go(func() {
					for ctx.Err() == nil {
						_, _ = login(a, shared, "admin", fmt.Sprint(next.Add(1)))
						<-time.After(interval / 2)
					}
				})
			}
			all.Wait()
			most := int64(burst + duration/interval)
			if got := guesses.Load(); got > most || got < most/2 {
				t.Errorf("%v: %d guesses were checked, want %d to %d", wrong, got, most/2, most)
			}
			if most += int64(burst + duration/repeatInterval); checks.Load() > most {
				t.Errorf("%v: %d checks have failed, want at most %d", wrong, checks.Load(), most)
			}
		})
	}
}

func TestAnOutageLeavesTheWholeBudget(t *testing.T) {
	for mayHideGuess, users := range map[bool]int{false: 100, true: burst} {
		synctest.Test(t, func(t *testing.T) {
			var result error
			a := New(t.Context(), checker(func(access.Login) error { return result }))
			logIn := func(prefix string, n int, want error) {
				result = want
				for i := range n {
					took, err := login(a, shared, fmt.Sprint(prefix, i), "x")
					if took > 0 || !errors.Is(err, want) {
						t.Fatalf("%s %d: %v after %v, want %v at once", prefix, i, err, took, want)
					}
				}
			}
			logIn("device", users, outage(mayHideGuess))
			logIn("device", users, nil)
			logIn("stranger", burst, access.InvalidLogin("", nil))
			logIn("stranger", burst, nil) // a denial is not cached
		})
	}
}

func TestAGuesserWithoutAPlaceLearnsNothingFromOtherLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(t.Context(), new(directory))
		for i := range burst {
			_, _ = login(a, shared, "u", fmt.Sprint("failed", i))
		}
		var all sync.WaitGroup
		for _, password := range [maxQueuedPerUser]string{"right", "a", "b", "c"} {
			all.Go(func() { _, _ = login(a, shared, "u", password) })
		}
		synctest.Wait()
		for _, guess := range []string{"new", "failed0", "right"} {
			if _, err := login(a, shared, "u", guess); !errors.Is(err, errBusy) {
				t.Errorf("the guess %q returns %v, want no verdict", guess, err)
			}
		}
		all.Wait()
	})
}
