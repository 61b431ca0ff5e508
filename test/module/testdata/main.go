// This program of another module passes a message through an embedded broker.
package main

import (
	"context"
	"fmt"
	"log"

	"hopwire"
	"hopwire/client"
)

func main() {
	ctx := context.Background()
	b, err := hopwire.Embed(ctx, "orders", hopwire.Options{})
	check(err)
	conn, err := client.Dial(ctx, "tcp://orders", client.WithDialer(b.Dial))
	check(err)
	session, err := conn.Session(ctx, client.AutoAck)
	check(err)
	producer, err := session.Producer(ctx, client.Queue("ORDERS"))
	check(err)
	check(producer.Send(ctx, client.NewText("two cups")))
	consumer, err := session.Consumer(ctx, client.Queue("ORDERS"))
	check(err)
	m, err := consumer.Receive(ctx)
	check(err)
	text, err := m.Text()
	check(err)
	fmt.Println(text)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
