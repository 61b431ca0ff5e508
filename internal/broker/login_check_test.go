package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

// checkFor lets time pass, and completes each check that begins meanwhile.
func (h *loginBroker) checkFor(d time.Duration) {
	const step = 100 * time.Millisecond
	for range d / step {
		jobs := h.jobs
		h.jobs = nil
		for _, job := range jobs {
			job.work()
			job.done()
		}
		h.advance(step)
	}
}

func TestAHeldLoginKeepsTheCommandsBehindIt(t *testing.T) {
	for name, obstacle := range map[string]onePassword{
		"outage":       {down: true},
		"changed user": {as: message.Principal{Outdated: func() bool { return true }}},
	} {
		t.Run(name, func(t *testing.T) {
			h := startLoginBroker(t)
			h.authenticator = obstacle
			g := h.beginLogin(credentials("c", "c", "secret"), Remote{})
			g.pipelineSend("c")
			h.checkFor(defaultLoginHold - 2*maxLoginPause)
			g.wantCalls("suspend")
			h.authenticator = onePassword{}
			h.checkFor(time.Minute)
			h.wantQueueSize(queueQ, 1)
			h.wantLogins(1, 0)
		})
	}
}

func TestAnOutageOfLoginsIsCriticalUntilACheckSucceeds(t *testing.T) {
	h := startLoginBroker(t)
	h.authenticator.down = true
	h.advance(time.Second)
	h.beginLogin(credentials("c", "c", "secret"), Remote{})
	h.checkFor(time.Second)
	wantFailing(t, h.testBroker, inspect.Critical, message.LoginUnavailable)
	h.authenticator.down = false
	h.checkFor(time.Minute)
	wantFailing(t, h.testBroker, inspect.Notice, message.LoginUnavailable)
}

func TestAtTheEndOfTheHoldOnlyAClientWithoutFailoverGetsAnError(t *testing.T) {
	for failsOver, want := range map[bool]string{false: "javax.jms.JMSException", true: "nothing"} {
		for _, hangs := range []bool{false, true} {
			h := startLoginBroker(t)
			info := credentials("c", "c", "secret")
			info.FaultTolerant = failsOver
			g := h.beginLogin(info, Remote{})
			sent := g.pipelineSend("c")
			if hangs {
				h.advance(defaultLoginHold) // the check succeeds too late
			}
			h.authenticator.down = !hangs
			h.checkFor(defaultLoginHold + time.Second)
			if got := g.loginOutcome(); got != want || !g.gone || g.answered(sent) {
				t.Errorf("the login returned %s, want %s; closed: %t; the send is answered: %t", got, want,
					g.gone, g.answered(sent))
			}
			h.wantLogins(0, 0)
		}
	}
}

func TestTheLoginOfALostConnectionIsNotCheckedAgain(t *testing.T) {
	h := startLoginBroker(t)
	h.authenticator.down = true
	g := h.beginLogin(credentials("c", "c", "secret"), Remote{})
	g.finishCheck()
	g.Gone()
	h.advance(time.Minute)
	if len(h.jobs) != 1 {
		t.Errorf("%d checks have begun, want 1", len(h.jobs))
	}
	g.wantCalls("suspend", "resume")
}

func TestTheNewestTokenIsCheckedAgainUntilTheOldOneExpires(t *testing.T) {
	for outage, open := range map[time.Duration]int{50 * time.Second: 1, 70 * time.Second: 0} {
		h := startLoginBroker(t)
		now := time.UnixMilli(h.b.rt.Wall())
		h.authenticator.as.Expires = now.Add(time.Minute)
		g := h.beginLogin(credentials("c", "c", "secret"), Remote{})
		h.checkFor(time.Second)
		h.authenticator = onePassword{down: true, as: message.Principal{Expires: now.Add(time.Hour)}}
		g.pipeline(credentials("c", "c", "older"))
		g.pipeline(credentials("c", "c", "secret"))
		h.checkFor(outage)
		h.authenticator.down = false
		h.checkFor(time.Minute)
		h.wantLogins(open, 0)
	}
}
