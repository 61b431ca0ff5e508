package script

import "testing"

func TestAScriptWithTheFormerWordsStillRuns(t *testing.T) {
	const text = `broker a spool memory=20000
promises
send a q n=100 body=1000 volatile
run 1s
spooled a
proxies
holds
settle`
	const current = `broker a tempStore memory=20000
guarantees
send a q n=100 body=1000 volatile
run 1s
spilled a
networkDurables
inMemory
settle`
	want, err := New(Options{}).Play(current)
	if err != nil {
		t.Fatal(err)
	}
	s := New(Options{})
	if got, err := s.Play(text); err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if s.World().Node("a").Spilled() == 0 {
		t.Error("the broker has no temp store")
	}
}
