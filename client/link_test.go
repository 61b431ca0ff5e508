package client

import (
	"testing"
	"time"
)

func TestAPauseOfTheClientIsNotSilenceOfTheBroker(t *testing.T) {
	type tick struct{ now, lastRead, want time.Duration }
	for name, ticks := range map[string][]tick{
		"no pause":                  {{10, 3, 7}, {20, 3, 17}, {30, 28, 2}},
		"late by one interval":      {{10, 3, 7}, {30, 3, 27}},
		"late by more":              {{10, 3, 7}, {31, 3, 17}},
		"a read before the pause":   {{10, 3, 7}, {900, 12, 8}, {910, 901, 9}},
		"a read after the pause":    {{10, 3, 7}, {900, 899, 0}, {910, 899, 10}},
		"silence outlasting pauses": {{900, 0, 10}, {910, 0, 20}, {1800, 0, 30}},
	} {
		meter := silenceMeter{every: 10}
		for _, k := range ticks {
			if got := meter.tick(k.now, k.lastRead); got != k.want {
				t.Errorf("%s: at %d the silence is %d, want %d", name, k.now, got, k.want)
			}
		}
	}
}
