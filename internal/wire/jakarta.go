package wire

import (
	"strings"

	"hopwire/openwire"
)

// needsJakartaNames reports whether a peer knows the JMS exceptions only by jakarta.jms names.
// ActiveMQ's client translates javax.jms names since 6.1 (AMQ-9418). The hello of
// activemq-client-jakarta 5.18.0 to 5.18.3 is that of the javax client, so it cannot be recognised.
func needsJakartaNames(o openwire.HelloOptions) bool {
	return o.ProviderName == "ActiveMQ" && strings.HasPrefix(o.ProviderVersion, "6.0.")
}

// useJakartaNames renames the JMS exceptions of a command that is about to be encoded.
func useJakartaNames(x openwire.DataStructure) {
	var t *openwire.Throwable
	switch x := x.(type) {
	case *openwire.ExceptionResponse:
		t = x.Exception
	case *openwire.ConnectionError:
		t = x.Exception
	}
	for ; t != nil; t = t.Cause {
		if name, ok := strings.CutPrefix(t.Class, "javax.jms."); ok {
			t.Class = "jakarta.jms." + name
		}
	}
}
