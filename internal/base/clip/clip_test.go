package clip

import "testing"

func TestNoCharacterIsSplit(t *testing.T) {
	for n, want := range []string{"", "a", "a", "aä", "aä", "aä", "aä", "aä𝄞", "aä𝄞"} {
		if got := Bytes("aä𝄞", n); got != want {
			t.Errorf("%d bytes are %q, want %q", n, got, want)
		}
	}
	if got := WithDots("\x80\x80\x80\x80\x80\x80", 5); got != "\x80\x80\x80\x80\x80..." {
		t.Errorf("bytes that are not UTF-8 are cut to %q", got)
	}
}
