package selector

import (
	"testing"

	"hopwire/test/need"
)

func TestMain(m *testing.M) { need.Sequential(m) }
