package messaging

import (
	"strings"
	"testing"

	"hopwire/client"
)

func TestARefusedLoginNamesItsOptions(t *testing.T) {
	for _, c := range []struct{ class, user, want string }{
		{"java.lang.SecurityException", "", " (give --user and --password)"},
		{"java.lang.SecurityException", "u", " (check --user and --password)"},
		{"javax.jms.InvalidClientIDException", "", ""},
	} {
		if got := loginHint(&client.BrokerError{Class: c.class}, c.user, false); got != c.want {
			t.Errorf("%s of user %q: %q, want %q", c.class, c.user, got, c.want)
		}
	}
	refused := &client.BrokerError{Class: "java.lang.SecurityException"}
	if got := loginHint(refused, "", true); !strings.Contains(got, "certificate") {
		t.Errorf("over TLS: %q", got)
	}
}
