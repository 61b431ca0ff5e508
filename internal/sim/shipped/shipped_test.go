package shipped

import (
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

func TestATemplateGivesItsPolicyAndItsConnector(t *testing.T) {
	got := must.Get(parse(`<destinationPolicy>
	  {{- if $mesh }}
	  <!-- a comment -->
	  <policyEntry queue=">"/>
	  {{- end }}
	</destinationPolicy>
	<networkConnector name="n" uri="static:(x)" duplex="true" routing="true" prefetchSize="5"
	    inDoubtTimeout="{{ $timeout }}"/>`))(t)
	want := Settings{Policy: `<destinationPolicy> <policyEntry queue=">"/> </destinationPolicy>`,
		Link: " prefetchSize=5", Duplex: true}
	if got != want {
		t.Errorf("settings = %+v, want %+v", got, want)
	}
}

func TestEachShippedFileIsRead(t *testing.T) {
	for _, name := range Names {
		if s := must.Get(Read(name))(t); !strings.Contains(s.Policy, "<policyEntry ") {
			t.Errorf("the policy of %s is %q, want one with an entry", name, s.Policy)
		}
	}
}
