package network

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
)

func TestAPeerKeepsEveryMessageIfTheCachedSelectorsAreTooLongToSend(t *testing.T) {
	const brokerScript = `broker %s roamingClients=true
  <destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
  <virtualTopic name="VirtualTopic.>" selectorAware="true"/>
  </virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>
  <plugins><virtualSelectorCacheBrokerPlugin/></plugins>
`
	const steps = `sub a Consumer.A.VirtualTopic.E as Red selector=(colour='red' OR colour='%s')
run 5s
close Red
link a=b
run 5s
send b topic://VirtualTopic.E colour=red
send b topic://VirtualTopic.E colour=blue
run 1s
sub b Consumer.A.VirtualTopic.E as All
run 1s
got All`
	for _, c := range []struct {
		selectorBytes int
		want          string
	}{{16_000, "All got 1: m0"}, {16_400, "All got 2: m0 m1"}} {
		text := fmt.Sprintf(brokerScript+brokerScript+steps, "a", "b",
			strings.Repeat("x", c.selectorBytes))
		got, err := script.New(script.Options{}).Play(text)
		must.OK(t, err)
		if strings.TrimSpace(got) != c.want {
			t.Errorf("with a selector of %d bytes: got %q, want %q", c.selectorBytes, got, c.want)
		}
	}
}
