package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/manage"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/postgres"
	"hopwire/test/kit/wait"
)

func TestASingleBrokerWaitsForItsDatabaseWithAReasonAndGoesOn(t *testing.T) {
	need.Slow(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*wait.Timeout)
	defer cancel()
	db, log := postgres.Start(t, "fsync=off"), &wait.Output{}
	o := quiet(func(line string) { _, _ = log.Write([]byte(line)) })
	o.HTTP.Address = "127.0.0.1:0"
	s, err := Parse("a.xml", strings.Replace(onDatabase(db.JDBCURL(), t.TempDir(), ""), "600000",
		"2000", 1), o)
	must.OK(t, err)
	b, err := s.Start(ctx)
	must.OK(t, err)
	defer end(t, b)
	conn, err := client.Dial(ctx, "tcp://inside", client.WithDialer(b.Dial))
	must.OK(t, err)
	defer conn.Close(ctx)
	session, err := conn.Session(ctx, client.AutoAck)
	must.OK(t, err)
	queue, topic := client.Queue("Q"), client.Topic("T")
	producer, err1 := session.Producer(ctx, nil)
	subscriber, err2 := session.Consumer(ctx, topic)
	must.OK(t, errors.Join(err1, err2, producer.Send(ctx, client.NewText("before"), client.To(queue))))

	db.Stop(t)
	wait.For(t, wait.Timeout, "the lease to run out", func() (string, bool) {
		return log.String(), strings.Contains(log.String(), "the lease has run out")
	})
	confirmed := make(chan error, 1)
	must.OK(t, producer.Send(ctx, client.NewText("news"), client.To(topic), client.NonPersistent()))
	must.OK(t, producer.SendAsync(ctx, client.NewText("during"), func(err error) { confirmed <- err },
		client.To(queue)))
	wait.For(t, wait.Timeout, "the blocked send", func() (string, bool) {
		x, err := b.Explain(ctx, "Q", "")
		must.OK(t, err)
		return x.Remark, strings.Contains(x.Remark, "the lease has run out") &&
			slices.ContainsFunc(x.Rows, func(r manage.ExplanationRow) bool {
				return r.Reason == "STORE_UNAVAILABLE" && strings.Contains(r.Releases, "start the database")
			})
	})
	web := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	probe, err := web.Get(strings.TrimSuffix(b.HTTPURLs()[0], "/") + "/health/ready")
	must.OK(t, err)
	must.OK(t, probe.Body.Close())
	if m, _ := subscriber.ReceiveNoWait(ctx); m != nil || len(confirmed) > 0 ||
		(controlSubject{b}).Presence().NotReady != "waiting for the database" ||
		probe.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("without a lease: delivered %v, confirmed %v, ready %d", m != nil, len(confirmed) > 0,
			probe.StatusCode)
	}

	db.Start(t)
	_, err = subscriber.Receive(ctx)
	must.OK(t, errors.Join(err, producer.Flush(ctx), <-confirmed))
	consumer, err := session.Consumer(ctx, queue)
	must.OK(t, err)
	for _, want := range []string{"before", "during"} {
		m, err := consumer.Receive(ctx)
		must.OK(t, err)
		if got, _ := m.Text(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
