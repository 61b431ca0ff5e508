package transport

import (
	"testing"
	"time"
)

func TestAFrozenProcessIsNotThePeersSilence(t *testing.T) {
	frozenAt := time.Now().Add(-24 * time.Hour)
	w := &watcher{c: &Conn{ended: true}, silence: 3 * time.Hour, every: time.Hour,
		lastRead: frozenAt, due: frozenAt.Add(time.Hour),
		silent: func(err error) { t.Errorf("given up before the reader could run: %v", err) }}
	w.check()
}
