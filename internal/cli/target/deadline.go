package target

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"hopwire/internal/base/terminal"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/survey"
)

// This file lets hopwire explain answer within five seconds, because it is needed most when a
// broker does not answer.

const (
	// answerTime leaves some of the five seconds for starting the process and printing.
	answerTime = 4 * time.Second
	// replyTime is how long a broker may need for its reply after it has given up on its peers.
	replyTime = 700 * time.Millisecond
	// pingTime is how long other remote brokers may need for the ping after the first has answered it.
	// The ping of a local broker has a short limit of its own.
	pingTime = 1500 * time.Millisecond
	// minWait is what a step may take even if the earlier steps have used up the time.
	minWait = 500 * time.Millisecond
)

// deadline is the time by which a command prints what it knows. The command gives up on a broker
// only when another has answered, because a late answer is better than none.
type deadline struct {
	at     time.Time
	notice io.Writer
	once   sync.Once // of the notice
}

type deadlineKey struct{}

// WithDeadline makes Concurrently keep to answerTime.
func WithDeadline(ctx context.Context, notice io.Writer) context.Context {
	return context.WithValue(ctx, deadlineKey{},
		&deadline{at: time.Now().Add(answerTime), notice: notice})
}

// deadlineOf returns nil for a command without one.
func deadlineOf(ctx context.Context) *deadline {
	d, _ := ctx.Value(deadlineKey{}).(*deadline)
	return d
}

// AskingPeers returns the context for a question that the broker passes on to its peers.
func AskingPeers(ctx context.Context) context.Context {
	d := deadlineOf(ctx)
	if d == nil {
		return ctx
	}
	left := (time.Until(d.at) - replyTime).Round(minWait) // the answer names this time
	return operate.WithPeerTimeout(ctx, min(max(left, minWait), survey.Timeout))
}

// ForAddition returns the context for such a question if the command has an answer without it.
func ForAddition(ctx context.Context) (context.Context, context.CancelFunc) {
	d := deadlineOf(ctx)
	if d == nil {
		return context.WithCancel(ctx)
	}
	ctx = AskingPeers(ctx)
	return context.WithTimeout(ctx, max(time.Until(d.at), operate.PeerTimeout(ctx)+replyTime))
}

// ask is Concurrently for a command with a deadline.
func (d *deadline) ask(ctx context.Context, brokers []*Broker,
	f func(context.Context, *Broker)) {
	began := time.Now()
	hasAnsweredPing := func(a *Broker) bool { return a.Presence != nil }
	isPing := !slices.ContainsFunc(brokers, hasAnsweredPing)
	waiting := Names(brokers) // a ping changes them
	requests, giveUp := context.WithCancel(ctx)
	defer giveUp()
	var mu sync.Mutex // guards isOver and the notice
	isOver := false
	markOver := func() {
		mu.Lock()
		defer mu.Unlock()
		isOver = true
	}
	defer markOver()
	late := time.AfterFunc(max(time.Until(d.at), minWait), func() {
		mu.Lock()
		defer mu.Unlock()
		if !isOver {
			d.once.Do(func() {
				terminal.Fprintf(d.notice, "No answer yet from %s, which may be frozen, stuck or very"+
					" busy. Still waiting.\n", waiting)
			})
		}
	})
	defer late.Stop()
	inParallel(requests, brokers, func(request context.Context, a *Broker) {
		hadFailed := a.Err != nil
		f(request, a)
		switch {
		case hadFailed:
		case a.Err == nil:
			markOver()
			wait := time.Until(d.at)
			if isPing && a.URL != "" { // the questions need time too
				wait = min(wait, pingTime)
			}
			time.AfterFunc(max(wait, minWait), giveUp)
		case requests.Err() != nil && ctx.Err() == nil:
			a.Err = message.Errorf(message.Unavailable, "%s has not answered within %v; to wait longer,"+
				" select only that broker", a.Name, time.Since(began).Round(100*time.Millisecond))
		}
	})
}
