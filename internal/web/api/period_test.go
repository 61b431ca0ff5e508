package api

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/manage/operate"
)

func TestALargeNetworkIsSurveyedLessOften(t *testing.T) {
	for _, c := range []struct {
		spokes, local int // broker 0 is the hub
		want          time.Duration
	}{
		{0, 0, time.Second}, {15, 1, time.Second}, {199, 0, time.Second},
		{999, 0, 5 * time.Second}, {999, 1, 50 * time.Second}, {4000, 1, time.Minute},
	} {
		var m operate.Map
		for i := range 1 + c.spokes {
			name := fmt.Sprint(i)
			m.Brokers = append(m.Brokers, operate.MapBroker{Name: name, Local: i == c.local})
			if i > 0 {
				m.Bridges = append(m.Bridges, operate.MapBridge{From: name, To: "0"})
			}
		}
		if got := mapPeriod(&m); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
