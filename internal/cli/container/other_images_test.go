package container

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/kit/certs"
)

func TestTheVariablesForAClientLoginAreNotAdvisedWithLoginModules(t *testing.T) {
	variables := map[string]string{"ACTIVEMQ_USER": "ann"}
	e := &Environment{variable: func(name string) string { return variables[name] }}
	for plugins, want := range map[string]string{
		"<jaasAuthenticationPlugin/>":          "login modules",
		"<jaasDualAuthenticationPlugin/>":      "login modules",
		"<!-- <jaasAuthenticationPlugin/> -->": "ACTIVEMQ_CONNECTION_USER",
	} {
		got := fmt.Sprint(e.ignoredVariables(certs.File(t, "activemq.xml", []byte(plugins))))
		if !strings.Contains(got, want) {
			t.Errorf("%s: the warnings are %s, want one with %q", plugins, got, want)
		}
	}
}
