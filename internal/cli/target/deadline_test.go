package target

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
)

func TestExplainGivesUpOnABrokerOnlyIfAnotherHasAnswered(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		isPing    bool
		delays    []time.Duration
		answers   int
		took      time.Duration
		hasNotice bool
	}{
		"one is just in time": {delays: []time.Duration{0, answerTime - 1}, answers: 2,
			took: answerTime - 1},
		"one is frozen": {delays: []time.Duration{0, never}, answers: 1, took: answerTime},
		"one is frozen at the ping": {isPing: true, delays: []time.Duration{0, never}, answers: 1,
			took: pingTime},
		"all are slow": {delays: []time.Duration{9 * time.Second, 9*time.Second + minWait - 1},
			answers: 2, took: 9*time.Second + minWait - 1, hasNotice: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var brokers []*Broker
			delays := map[*Broker]time.Duration{}
			for i, delay := range c.delays {
				a := &Broker{Client: &control.Client{Name: fmt.Sprint("b", i)}}
				a.URL = "http://" + a.Name
				if !c.isPing {
					a.Presence = &manage.Presence{}
				}
				brokers = append(brokers, a)
				delays[a] = delay
			}
			var notice strings.Builder
			began := time.Now()
			answers, err := AskAll(WithDeadline(t.Context(), &notice), brokers,
				func(ctx context.Context, a *Broker) (bool, error) {
					return true, rungroup.Sleep(ctx, delays[a])
				})
			if took := time.Since(began); len(answers) != c.answers || took != c.took {
				t.Errorf("%s: %d answers after %v, want %d after %v", name, len(answers), took, c.answers,
					c.took)
			}
			if c.answers == 1 && !strings.Contains(fmt.Sprint(err), "b1 has not answered within") {
				t.Errorf("%s: the error is %v", name, err)
			}
			if strings.Contains(notice.String(), "No answer yet from b0, b1") != c.hasNotice {
				t.Errorf("%s: the notice is %q", name, notice.String())
			}
		})
	}
}
