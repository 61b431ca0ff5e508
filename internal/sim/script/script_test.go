package script

import "testing"

func TestAScriptShowsWhatHasBeenSpilled(t *testing.T) {
	const text = `broker a tempStore memory=20000
send a q n=100 body=1000 volatile
run 1s
spilled a`
	got, err := New(Options{}).Play(text)
	if want := "94 spilled\n"; err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
