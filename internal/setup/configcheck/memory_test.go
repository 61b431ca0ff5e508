package configcheck

import (
	"slices"
	"testing"

	"hopwire/internal/config"
	"hopwire/internal/setup/settings"
)

func TestMemoryUsageFollowsJavasHeapOrIsReported(t *testing.T) {
	for _, c := range []struct {
		options, usage string
		want           int64 // 0: it depends on the machine
		differs        bool
	}{
		{"-Xmx100m", `percentOfJvmHeap="70"`, 70 << 20, false},
		{"-Xmx100m", `limit="50mb"`, 50 << 20, false},
		{"-Xmx100m", `limit="200mb"`, 200 << 20, true},
		{"-Xmx1000t", `percentOfJvmHeap="70"`, 0, true},
	} {
		t.Setenv("ACTIVEMQ_OPTS", c.options)
		file, err := config.Parse("a.xml", []byte(`<broker><systemUsage><systemUsage><memoryUsage>`+
			`<memoryUsage `+c.usage+`/></memoryUsage></systemUsage></systemUsage></broker>`),
			config.Options{})
		if err != nil {
			t.Fatal(err)
		}
		limit := settings.Broker(file.Broker(), settings.NoDisk, "id", "").MemoryLimitBytes
		differs := slices.ContainsFunc(Broker(file.Broker()),
			func(f Finding) bool { return f.Rule == JavaHeap })
		if c.want > 0 && limit != c.want || differs != c.differs {
			t.Errorf("%s with %s: %d bytes, reported: %v", c.usage, c.options, limit, differs)
		}
	}
}
