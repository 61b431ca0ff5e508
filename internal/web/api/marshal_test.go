package api

import (
	"io"
	"testing"

	"hopwire/internal/manage/operate"
)

func TestAClientThatHasGoneIsNoErrorOfTheResponse(t *testing.T) {
	reader, gone := io.Pipe()
	_ = reader.Close()
	for _, value := range []any{[]string{"orders"}, &operate.MessagePage{}} {
		if err := marshal(gone, value); err != nil {
			t.Errorf("%T: %v", value, err)
		}
	}
	if marshal(io.Discard, make(chan int)) == nil {
		t.Error("a value without a form in JSON gives no error")
	}
}
