package server

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestABrokerConfirmsNoMessageWhileItsStoresDirectoryIsGone(t *testing.T) {
	need.Linux(t) // Windows does not move a directory with open files
	t.Parallel()
	b := startFiled(t, "a", "")
	// The first delivery raises the store's format, which needs a new file.
	b.put("First", "m")
	receive(t, b.consume("First"))
	b.put("Before", "m")
	producer := must.Get(b.session(client.AutoAck).Producer(t.Context(), client.Queue("Q")))(t)
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()

	dir := b.DataFolder()
	must.OK(t, os.Rename(dir, dir+".moved"))
	moved := time.Now()
	wait.For(t, wait.Timeout, "the next look at the directory", func() (string, bool) {
		return "", time.Since(moved) > directoryCheck
	})
	confirmed := make(chan error, 1)
	go func() { confirmed <- producer.Send(ctx, client.NewText("m")) }()
	want := "the store is unavailable: its directory " + dir + " has been deleted or moved"
	wait.For(t, wait.Timeout, want, func() (string, bool) {
		problems := operate.HealthOf(must.Get(b.Status(ctx))(t)).Problems
		return fmt.Sprint(problems), len(problems) == 1 && problems[0].Text == want
	})
	receive(t, b.consume("Before"))
	select {
	case err := <-confirmed:
		t.Fatalf("the send has been answered: %v", err)
	default:
	}

	must.OK(t, os.Rename(dir+".moved", dir))
	must.OK(t, <-confirmed)
	b.restart()
	receive(t, b.consume("Q"))
}
