package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestAWireFormatOptionAfterTheParenthesesIsToBeMoved(t *testing.T) {
	c, err := Parse("a.xml", []byte(`<broker><networkConnectors><networkConnector
		uri="static:(tcp://hub:1)?wireFormat.compress=true"/></networkConnectors></broker>`), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(c.Notices); !strings.Contains(got, "move it inside the parentheses") {
		t.Error(got)
	}
}
