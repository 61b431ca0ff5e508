package container

import (
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

func TestTheLoginsOfOtherImagesApplyToTheDefaultBroker(t *testing.T) {
	for variables, want := range map[string]string{
		"USERNAME=a PASSWORD=b WEBADMIN_USERNAME=c WEBADMIN_PASSWORD=d":   "a:b c:d",
		"USER=a PASSWORD=b WEB_ADMIN_NAME=c WEB_ADMIN_PASSWORD=d":         "a:b c:d",
		"PASSWORD=b WEB_ADMIN_PASSWORD=d":                                 "admin:b admin:d",
		"ADMIN_LOGIN=c ADMIN_PASSWORD=d":                                  ": c:d",
		"CONNECTION_USER=a CONNECTION_PASSWORD=b USER=x PASSWORD=y":       "a:b :",
		"USER=a PASSWORD=b WEB_PASSWORD=d ADMIN_LOGIN=x ADMIN_PASSWORD=y": "a:b admin:d",
	} {
		values := map[string]string{"ACTIVEMQ_HOME": t.TempDir(), anonymousVariable: "true"}
		for pair := range strings.FieldsSeq(variables) {
			name, value, _ := strings.Cut(pair, "=")
			values["ACTIVEMQ_"+name] = value
		}
		e := must.Get(Read(func(name string) (string, bool) {
			value, isSet := values[name]
			return value, isSet
		}))(t)
		must.OK(t, e.UseDefaultBroker())
		got := e.User + ":" + e.Password + " " + e.WebUser + ":" + e.webPassword
		if warnings := e.Ignored("", ""); got != want || len(warnings) > 0 {
			t.Errorf("%s: the logins are %q, want %q; warnings: %q", variables, got, want, warnings)
		}
	}
}
