package config

import (
	"fmt"
	"strings"
	"testing"
)

const shopUser = `<plugins><simpleAuthenticationPlugin anonymousAccessAllowed="true"><users>
	<authenticationUser username="shop" password="p"/></users></simpleAuthenticationPlugin></plugins>`

const jaas = `<plugins><jaasAuthenticationPlugin/></plugins>`

func userLimitsXML(entries ...string) string {
	return "<userLimits><userLimit " + strings.Join(entries, "/><userLimit ") + "/></userLimits>"
}

func TestAUserLimitReplacesTheDefaultAndNeedsNoRestart(t *testing.T) {
	c, err := parse(t, `maxConnectionsPerUser="5"`, shopUser+userLimitsXML(
		`username=" shop " maxConnections="-1"`, `username="anonymous" maxConnections="0"`), Options{})
	if err != nil {
		t.Fatal(err)
	}
	limits := c.Broker().UserLimits
	if limits.Of("Shop") != nil || *limits.Of("anonymous") != 0 || *limits.Of("other") != 5 {
		t.Errorf("limits = %+v, want none for shop, 0 for anonymous and 5 for others", limits)
	}
	if hasNotice(c, "userLimit") {
		t.Errorf("notices = %v, want none about the limits", c.Notices)
	}
	without, err := parse(t, "", shopUser, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if !without.Broker().UserLimits.IsZero() {
		t.Errorf("limits by default = %+v, want none", without.Broker().UserLimits)
	}
	if names := without.NeedRestart(c); len(names) > 0 {
		t.Errorf("a restart is needed for %q, want for nothing", names)
	}
}

func TestAMistakeInTheLimitsOfUsersIsReportedOnce(t *testing.T) {
	const one = `username="shop" maxConnections="1"`
	for _, c := range []struct{ attributes, inside, problem, notice string }{
		{attributes: `maxConnectionsPerUser="-2"`, problem: "from -1 to"},
		{attributes: `maxConnectionsPerUser="1,000"`, problem: "is not a whole number"},
		{inside: userLimitsXML(`maxConnections="1"`), problem: "has no username"},
		{inside: userLimitsXML(`username="shop"`), problem: "has no maxConnections"},
		{inside: userLimitsXML(`username="shop" maxConnections="-2"`), problem: "from -1 to"},
		{inside: userLimitsXML(`username="shop" maxConnections=""`), problem: "is not a whole number"},
		{inside: userLimitsXML(one, one), problem: "has a second <userLimit>"},
		{attributes: `maxConnectionsPerUser="0"`, inside: shopUser, notice: "is 0, and no user has"},
		{inside: userLimitsXML(one), notice: "no plugin checks their names"},
		{inside: shopUser + userLimitsXML(`username="shoe" maxConnections="1"`), notice: "does not list"},
		{inside: jaas + userLimitsXML(`username="dev*" maxConnections="1"`), notice: "no wildcard"},
		{inside: jaas + userLimitsXML(`username="devices,app" maxConnections="1"`), notice: "no list"},
	} {
		config, err := parse(t, c.attributes, c.inside, Options{})
		switch text := fmt.Sprint(err); {
		case c.problem != "":
			if !strings.Contains(text, c.problem) || strings.Contains(text, "\n") {
				t.Errorf("%s%s: error = %v, want one line with %q", c.attributes, c.inside, err, c.problem)
			}
		case err != nil:
			t.Errorf("%s%s: %v", c.attributes, c.inside, err)
		case !hasNotice(config, c.notice):
			t.Errorf("%s%s: notices = %v, want %q", c.attributes, c.inside, config.Notices, c.notice)
		}
	}
}

func TestAUserLimitMayNameTheSubjectOfACertificate(t *testing.T) {
	c, err := parse(t, "", jaas+userLimitsXML(`username="CN=*.a, O=b" maxConnections="1"`), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if hasNotice(c, "userLimit") {
		t.Errorf("notices = %v, want none about the limit", c.Notices)
	}
}
