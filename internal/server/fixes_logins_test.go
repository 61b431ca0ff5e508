package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

var loginFixes = []fixCase{
	{message.LoginUnavailable, "or file that the cause names", onBrokers(func(s *scene) {
		a := startFiled(s.t, "a", `<plugins><jaasAuthenticationPlugin/></plugins>`)
		sent := make(chan error, 1)
		go func() { sent <- sendAsApp(s.t.Context(), a, "") }()
		s.advised(a)
		must.OK(s.t, os.WriteFile(filepath.Join(a.dir, "login.config"),
			[]byte("other { org.apache.activemq.jaas.GuestLoginModule required; };"), 0o600))
		must.OK(s.t, <-sent)
		receive(s.t, a.consume("Q"))
	})},
	{message.LoginThrottled, "stop the clients that fail", onBrokers(func(s *scene) {
		a := startFiled(s.t, "a", `<plugins><simpleAuthenticationPlugin><users>
			<authenticationUser username="app" password="p"/>
			</users></simpleAuthenticationPlugin></plugins>`)
		ctx, stop := context.WithCancel(s.t.Context())
		var failing sync.WaitGroup
		for i := range 6 { // more than one user's places in the queue
			failing.Go(func() {
				for n := 0; ctx.Err() == nil; n++ {
					_, _ = client.Dial(ctx, a.url(), client.WithLogin("retired", fmt.Sprint(i, n)))
				}
			})
		}
		s.advised(a)
		stop()
		failing.Wait()
		must.OK(s.t, sendAsApp(s.t.Context(), a, "p"))
	})},
}

// sendAsApp sends a message to Q, and waits for its confirmation.
func sendAsApp(ctx context.Context, b *filed, password string) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Timeout)
	defer cancel()
	conn, err := client.Dial(ctx, "failover:("+b.url()+")", client.WithLogin("app", password))
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return err
	}
	producer, err := session.Producer(ctx, client.Queue("Q"))
	if err != nil {
		return err
	}
	return producer.Send(ctx, client.NewText("m"))
}
