package advice

import (
	"errors"
	"fmt"
	"io"
	"testing"
)

func TestTheFixIsAValueAndNotWhateverFollowsASemicolon(t *testing.T) {
	fixable := New(`"a; b" is no host`, "remove it; or quote it")
	for _, c := range []struct {
		err  error
		want Advice
	}{
		{fixable, Advice{`"a; b" is no host`, "remove it; or quote it"}},
		{fmt.Errorf("uri: %w", fixable), Advice{`uri: "a; b" is no host`, "remove it; or quote it"}},
		{fmt.Errorf("%w (twice)", New("bad", "retry")), Advice{Text: "bad; retry (twice)"}},
		{Add(New("bad", "retry"), "wait"), Advice{"bad; retry", "wait"}},
		{errors.New("one; two"), Advice{Text: "one; two"}},
	} {
		if got := Of(c.err); got != c.want || got.String() != c.err.Error() {
			t.Errorf("%v: got %#v, want %#v", c.err, got, c.want)
		}
	}
}

func TestAddKeepsTheCause(t *testing.T) {
	if err := Add(io.EOF, "retry"); !errors.Is(err, io.EOF) {
		t.Errorf("%v is not its cause", err)
	}
}
