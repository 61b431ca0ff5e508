package broker

import (
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// connectionSession is the session id of the consumers that a client library opens for itself.
const connectionSession = -1

// isTempWatch reports whether a consumer is the one by which ActiveMQ's clients learn which
// temporary destinations exist. They refuse to send to any other, so the list must be complete
// before the application can send: the consumer has no prefetch limit, and is answered after the
// advisories of the existing destinations.
func (s *consumer) isTempWatch() bool {
	return s.info.ID.Session == connectionSession && !s.conn.network && s.info.PrefetchSize > 0 &&
		s.info.Destination == message.Destination{Kind: message.Topic,
			Name: network.TempQueueAdvisory + "," + network.TempTopicAdvisory}
}

// answerTempWatch sends the delayed answer once no advisory waits for the connection.
func (s *consumer) answerTempWatch() {
	if s.unanswered && s.backlog.len() == 0 {
		s.unanswered = false
		s.conn.answer(s.info, nil)
	}
}
