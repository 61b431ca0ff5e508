package front

import "hopwire/internal/domain/message"

// maxPostedFailures limits the failures of one listener that wait for the loop. Further ones are
// not counted.
const maxPostedFailures = 1000

// countFailure counts a connection that ends before the core knows of it. It may be called from any
// goroutine.
func (l *Listener) countFailure(reason message.Reason, remote, why string) {
	if l.postedFailures.Add(1) > maxPostedFailures {
		l.postedFailures.Add(-1)
		return
	}
	l.opt.Hub.Loop().Post(func() {
		l.postedFailures.Add(-1)
		l.opt.Broker.CountFailedConnection(reason, l.opt.Name, remote, why)
	})
}
