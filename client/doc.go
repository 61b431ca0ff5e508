// Package client is an OpenWire client: it works with Hopwire and with ActiveMQ 5 and 6.
//
//	const url = "failover:(tcp://a:61616,tcp://b:61616)?nested.connectionTimeout=2000"
//	conn, err := client.Dial(ctx, url)
//	session, err := conn.Session(ctx, client.AutoAck)
//	producer, err := session.Producer(ctx, client.Queue("ORDERS"))
//	err = producer.Send(ctx, client.NewText("hello"))
//	consumer, err := session.Consumer(ctx, client.Queue("ORDERS"))
//	message, err := consumer.Receive(ctx)
//
// # When a send is confirmed
//
// For a persistent message outside a transaction, Send returns after the broker has confirmed it.
// Non-persistent and transacted messages are written without a confirmation. Their errors go to the
// error handler, or are returned by Commit. SendAsync asks for a confirmation and calls back.
//
// # Failover
//
// With a failover: URI, a lost connection is replaced. The client restores its sessions, producers,
// consumers, temporary destinations and open transactions. It repeats each unanswered request under
// its old command id, so that the broker recognizes a resent message. Meanwhile calls wait, as long
// as their context and the option timeout allow.
//
// The broker resends the messages that were delivered but not acknowledged, and the program sees
// none of them twice. If it has acknowledged one in the meantime, the client acknowledges the
// resend. If it still holds one, its later acknowledgement applies to the resend. With
// jms.checkForDuplicates=false, the program gets the resend of an acknowledged message.
//
// A commit whose response was lost returns ErrInDoubt: it may have happened. A transaction whose
// received messages are not resent is rolled back with ErrRolledBack.
//
// A broker with updateClusterClients advertises other brokers, which are tried in addition to those
// in the URI. If it asks the client to move (rebalanceClusterClients), the connection is replaced
// in the same way, as soon as it has no unanswered request, open transaction, browser or temporary
// destination. updateURIsSupported=false turns both off.
//
// # Redelivery and lost links
//
// As in ActiveMQ's JMS client, Redelivery.Maximum is compared with the broker's count of
// deliveries that ended without an acknowledgement, not with the calls of a handler. A lost link
// counts once for every prefetched message, even if the program never saw it. So if links are lost
// repeatedly, a failing handler gets fewer attempts than Maximum. A small prefetch
// (WithPrefetchSize) limits the number of affected messages, and a Maximum of -1 removes the limit.
//
// # Slow consumers
//
// A broker with a slowConsumerStrategy closes consumers that it finds slow. Receive then returns
// ErrSlowConsumer; for a consumer with a handler, that error goes to the error handler. The
// consumer's messages go to other consumers, marked as redelivered if the program has seen them. A
// transaction that had received some of them fails to commit with ErrRolledBack. A new consumer can
// be created at once, even for the same durable subscription.
//
// # Concurrency
//
// All methods of Conn, Session, Producer, Consumer, Browser and Requester are safe for concurrent
// use. A Message belongs to one goroutine at a time. Handlers and confirmation callbacks may call
// the package. The exceptions are Session.Close and Conn.Close, which wait for message handlers and
// therefore return ErrOwnHandler to them.
package client
