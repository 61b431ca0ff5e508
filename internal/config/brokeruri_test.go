package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestABrokerURIIsAConfiguration(t *testing.T) {
	for uri, want := range map[string]string{
		"broker:(tcp://h:1,network:static:tcp://b:2)/n?persistent=false&useJmx=false": "n true " +
			"tcp://h:1 static:(tcp://b:2)",
		"broker://(tcp://h:1,nio://h:2)?brokerName=n":   "n false tcp://h:1 nio://h:2",
		"broker:(network:static:(tcp://a:1,tcp://b:2))": "localhost false static:(tcp://a:1,tcp://b:2)",
		"broker:tcp://h:1":           "localhost false tcp://h:1",
		"broker:()/n?brokerName=x":   "n false",
		"broker:()?persistent=false": "localhost true",
	} {
		c, err := Load(uri, Options{})
		if err != nil {
			t.Errorf("%s: %v", uri, err)
			continue
		}
		b := c.Broker()
		got := fmt.Sprint(b.Name, " ", b.Persistence.Memory)
		for _, l := range b.Transports {
			got += " " + l.URI.String()
		}
		for _, n := range b.Networks {
			got += " " + n.URI.String()
		}
		if got != want {
			t.Errorf("%s\n\tgot  %s\n\twant %s", uri, got, want)
		}
	}
}

func TestMistakesInABrokerURIAreNamedWithoutItsSecrets(t *testing.T) {
	for uri, want := range map[string]string{
		"broker:(tcp://u:secret@h:1":                   "broker URI: a ( is not closed",
		"broker:(tpc://h:1)?useJmx=maybe":              "did you mean tcp?",
		"broker:(tcp://u:secret@h:1)?persistant=false": "did you mean persistent?",
	} {
		_, err := ParseBrokerURI(uri, Options{})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %s", uri, err, want)
		}
	}
}
