// Package jms drives an unmodified JMS client from a Go test: a JVM that runs the original client
// library of ActiveMQ, of the javax generation (V5) or of the jakarta generation (V6), and runs
// the commands that it reads line by line.
//
//	d := jms.Start(t, jms.V5)
//	conn := d.Connect("tcp://127.0.0.1:61616")
//	c := conn.Consumer("queue://Q?consumer.prefetchSize=1")
//	conn.Send("queue://Q", 30, "m{}")
//	c.Wait(30, wait.Timeout)
//
// Methods without an error result fail the test on an error, so they must be called from the test's
// own goroutine. The others may be called from any goroutine. Everything that a test opens is
// closed when it ends.
package jms
