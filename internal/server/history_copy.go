package server

import (
	"context"
	"net/http"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/history"
)

// This file lets the slaves of a replicated group copy the master's history, so that the charts
// continue after a failover even if the old master's machine is gone.

const (
	// copyRetry is the pause before a slave asks for the history again.
	copyRetry = time.Second
	// copyRefusedRetry replaces copyRetry for a master that has no history to give, because it has
	// --no-history.
	copyRefusedRetry = time.Minute
)

// copyHistory copies until the slave's wait ends. The channel is closed after the last write.
func (b *Broker) copyHistory(x *slave) <-chan struct{} {
	ended := make(chan struct{})
	if !x.setup.Replicated() || b.options.NoHistory || b.config.Persistence.Replication.Token == "" {
		close(ended)
		return ended
	}
	copying := rungroup.New(x.ctx)
	started := copying.Go("copy of the history", func(ctx context.Context) error {
		defer close(ended)
		var refusedBy string
		var refusedAt time.Time
		for rungroup.Sleep(ctx, copyRetry) == nil {
			x.mu.Lock()
			master := masterOf(x.view)
			x.mu.Unlock()
			if master == "" || (master == refusedBy && time.Since(refusedAt) < copyRefusedRetry) {
				continue
			}
			if isRefused := b.copyHistoryOnce(ctx, x); isRefused {
				refusedBy = master
				refusedAt = time.Now()
			}
		}
		return nil
	})
	if !started {
		close(ended)
	}
	return ended
}

// awaitLastCopy lets a slave that stops finish its write. A disk that hangs must not hold it up.
func awaitLastCopy(ended <-chan struct{}) {
	select {
	case <-ended:
	case <-time.After(time.Second):
	}
}

// copyHistoryOnce follows the current master until the connection ends. The store already logs what
// is wrong with a connection between members.
func (b *Broker) copyHistoryOnce(ctx context.Context, x *slave) (isRefused bool) {
	conn, err := x.dialMaster(ctx)
	if err != nil {
		return false
	}
	defer conn.Close()
	feed, err := control.OnConnection(b.config.Name, conn, control.FromSocket).HistoryFeed(ctx)
	if err != nil {
		return message.KindOf(err) != message.Unavailable
	}
	defer feed.Close()
	freeBytes := func() int64 { return b.machine.Load().DiskFreeBytes }
	err = history.Copy(feed, historyFile(&b.config.Persistence), freeBytes, b.log)
	b.log.Debug("the copy of the master's history has ended", "why", err)
	return history.IsUnreadable(err)
}

// serveHistoryFeed answers a slave's request. The broker has started.
func (b *Broker) serveHistoryFeed(w http.ResponseWriter, r *http.Request) {
	if b.history == nil {
		control.WriteFailure(w, message.Errorf(message.IllegalState, "the master keeps no history"))
		return
	}
	// Whatever ends the feed, the slave sees the end of the response, and asks again.
	_ = b.history.Feed(r.Context(), w, http.NewResponseController(w).Flush)
}
