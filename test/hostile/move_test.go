package hostile

import (
	"context"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// The broker is killed while an operator moves messages back and forth between two queues.
func TestAMoveThatIsKilledLeavesEachMessageInOneQueue(t *testing.T) {
	const messages, interruptions, maxKills = 10_000, 8, 200
	p := newProcess(t, setup{
		body: `<destinations><queue physicalName="A"/><queue physicalName="B"/></destinations>`})
	asClient(t, p, func(ctx context.Context, s *client.Session) {
		k, err := s.Producer(ctx, client.Queue("A"), client.Window(1000))
		for i := 0; i < messages && err == nil; i++ {
			err = k.SendAsync(ctx, client.NewText(strconv.Itoa(i)), func(error) {})
		}
		if err == nil {
			err = k.Flush(ctx)
		}
		if err != nil {
			t.Fatal(err)
		}
	})
	for kills, interrupted := 0, 0; interrupted < interruptions; kills++ {
		if kills == maxKills {
			t.Fatalf("only %d of %d kills came during a move", interrupted, kills)
		}
		killWhileMoving(t, p, time.Duration(20+rand.IntN(200))*time.Millisecond)
		p.start()
		status := p.status()
		a, b := queue(status, "A").Size, queue(status, "B").Size
		if a+b != messages {
			t.Fatalf("after kill %d, A has %d messages and B has %d", kills+1, a, b)
		}
		if a > 0 && b > 0 {
			interrupted++
		}
	}
	inA, inB := drain(t, p, client.Queue("A")), drain(t, p, client.Queue("B"))
	for i := range messages {
		if text := strconv.Itoa(i); inA[text]+inB[text] != 1 {
			t.Fatalf("message %d is %d times in A and %d times in B", i, inA[text], inB[text])
		}
	}
}

func killWhileMoving(t *testing.T, p *process, after time.Duration) {
	t.Helper()
	control, ended := p.control(), make(chan error, 1)
	go func() {
		var err error
		for from, to := "A", "B"; err == nil; from, to = to, from {
			_, err = control.Apply(t.Context(),
				operate.MessageRequest{Action: operate.Move, Queue: from, To: to}, nil)
		}
		ended <- err
	}()
	select {
	case err := <-ended:
		t.Fatalf("the move failed before the kill: %v", err)
	case <-time.After(after):
	}
	p.kill()
	if err := <-ended; message.KindOf(err) != message.Unavailable {
		t.Fatalf("the kill ended the move with %v", err)
	}
}
