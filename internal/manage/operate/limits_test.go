package operate

import (
	"math"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/manage"
)

const (
	mib = 1 << 20
	gib = 1 << 30
)

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func readingOf(kind *inspect.LimitKind, used, limit int64) Reading {
	return Reading{Limit: inspect.Limit{Kind: kind, Used: used, Limit: limit}}
}

func judgeOne(w *LimitWatch, r Reading, at time.Duration) manage.Limit {
	return w.Judge([]Reading{r}, epoch.Add(at))[0]
}

func TestAFindingDoesNotFlickerAtItsThreshold(t *testing.T) {
	var w LimitWatch
	for _, step := range []struct {
		used int64
		at   time.Duration
		want string
	}{
		{89, 0, ""}, {90, 1, manage.Warning}, {85, 2, manage.Warning}, {84, 3, ""}, {89, 4, ""},
		{99, 5, manage.Warning}, {100, 6, manage.Critical}, {95, 7, manage.Critical},
		{94, 8, manage.Warning}, {100, 9, manage.Critical}, {99, 9 + stillFull, manage.Warning},
		{0, 10 + stillFull, ""},
	} {
		r := readingOf(inspect.ConnectionsLimit, step.used, 100)
		if got := judgeOne(&w, r, step.at).Severity; got != step.want {
			t.Errorf("%d %% at %v: severity = %q, want %q", step.used, step.at, got, step.want)
		}
	}
}

func TestAStoreNeedsAttentionBeforeItIsFull(t *testing.T) {
	for used, want := range map[int64]string{84: "", 85: manage.Warning, 100: manage.Critical} {
		row := judgeOne(&LimitWatch{}, readingOf(inspect.StoreLimit, used, 100), 0)
		got := ""
		for _, f := range FindingsOf(&manage.Status{Persistent: true, StoreBytes: used,
			StoreLimitBytes: 100, Limits: []manage.Limit{row}, Connectors: []manage.Connector{{}}}) {
			got += f.Severity
		}
		if got != want {
			t.Errorf("%d of 100 bytes: got %q, want %q", used, got, want)
		}
	}
}

func TestADiskIsJudgedByTheRoomThatIsLeft(t *testing.T) {
	const reserve = 64 * mib
	for name, c := range map[string]struct {
		size, own, free int64
		severity, user  string
	}{
		"small and empty":          {1000 * mib, 0, 990 * mib, "", otherFiles},
		"filled by others":         {1000 * mib, 0, 70 * mib, manage.Warning, otherFiles},
		"at the reserve":           {1000 * mib, 0, reserve, manage.Critical, otherFiles},
		"large, with a tenth left": {1000 * gib, gib, 100 * gib, "", otherFiles},
		"filled by the store":      {1000 * gib, 900 * gib, 100 * gib, manage.Warning, "queue://log"},
	} {
		r := readingOf(inspect.StoreDiskLimit, c.size-c.free+reserve, c.size)
		r.ReserveBytes = reserve
		r.OtherBytes = c.size - c.free - c.own
		r.Largest.Name = "queue://log"
		if got := judgeOne(&LimitWatch{}, r, 0); got.Severity != c.severity || got.User != c.user {
			t.Errorf("%s: row = %+v, want %q by %s", name, got, c.severity, c.user)
		}
	}
}

func TestConsumingIsAdvisedOnlyIfItFreesAPartOfTheDisk(t *testing.T) {
	for own, want := range map[int64]string{3 << 10: "free disk space",
		100 * mib: "free disk space, or retry them", 900 * mib: "retry them, or free disk space"} {
		r := readingOf(inspect.StoreDiskLimit, 1000*mib, 1000*mib)
		r.OtherBytes = 1000*mib - own
		r.Backlog = own
		r.Largest.Name = "queue://ActiveMQ.DLQ"
		r.Release = "retry them"
		if got := judgeOne(&LimitWatch{}, r, 0).Advice.Fix; got != want {
			t.Errorf("with %d bytes of messages the fix is %q, want %q", own, got, want)
		}
	}
}

func TestMemoryThatFlowControlKeepsFullIsNoFinding(t *testing.T) {
	r := readingOf(inspect.DestinationMemoryLimit, 100, 100)
	r.Flowing = true
	if got := judgeOne(&LimitWatch{}, r, 0); got.Severity != "" {
		t.Errorf("row = %+v, want no severity", got)
	}
}

func TestOnlySteadyGrowthThatEndsSoonIsAWarning(t *testing.T) {
	const limit = 12 * gib
	perHour := func(bytes int64) func(time.Duration) int64 {
		return func(at time.Duration) int64 { return int64(at.Hours() * float64(bytes)) }
	}
	none := func(time.Duration) int64 { return 0 }
	stops := func(at time.Duration) int64 { return perHour(4 * gib)(min(at, 5*time.Minute)) }
	steps := func(at time.Duration) int64 { return perHour(4 * gib)(at.Truncate(2 * time.Minute)) }
	saw := func(at time.Duration) int64 { return perHour(4 * gib)(at % (90 * time.Second)) }
	compacted := func(at time.Duration) int64 { return perHour(4*gib)(at) + 5*saw(at) }
	for name, c := range map[string]struct {
		kind          *inspect.LimitKind
		used, backlog func(time.Duration) int64
		from, until   time.Duration // the warning is there from then until then, or never
	}{
		"steady":              {inspect.StoreLimit, perHour(4 * gib), perHour(4 * gib), 2, 30},
		"in steps":            {inspect.StoreLimit, steps, steps, 10, 30},
		"between compactions": {inspect.StoreLimit, compacted, perHour(4 * gib), 2, 30},
		"it stops":            {inspect.StoreLimit, stops, stops, 2, 5},
		"slow":                {inspect.StoreLimit, perHour(gib), perHour(gib), 0, 0},
		"a backlog that ebbs": {inspect.StoreLimit, saw, saw, 0, 0},
		"no message waits":    {inspect.StoreLimit, perHour(4 * gib), none, 0, 0},
		"other files":         {inspect.StoreDiskLimit, perHour(4 * gib), none, 10, 30},
	} {
		var w LimitWatch
		for at := time.Duration(0); at <= 30*time.Minute; at += SamplePeriod {
			r := readingOf(c.kind, c.used(at), limit)
			r.Backlog = c.backlog(at)
			r.Growing = "queue://audit.log"
			w.Sample([]Reading{r}, nil, epoch.Add(at))
			row := judgeOne(&w, r, at)
			isDue := c.until > 0 && at >= c.from*time.Minute && at <= c.until*time.Minute
			isOver := c.until == 0 || at > (c.until+10)*time.Minute
			if (isDue && row.Severity != manage.Warning) || (isOver && row.Severity != "") {
				t.Errorf("%s: after %v the row is %+v", name, at, row)
				break
			}
			if name == "other files" && isDue && !strings.Contains(row.Advice.Text, "of other files") {
				t.Errorf("text = %q, want other files as the cause", row.Advice.Text)
			}
			const want = "at this rate the store is full in 3 hours, because of queue://audit.log"
			if name == "steady" && at == 5*time.Minute && !strings.HasPrefix(row.Advice.Text, want) {
				t.Errorf("text = %q, want %q", row.Advice.Text, want)
			}
		}
	}
}

func TestALeakIsACountThatKeepsGrowing(t *testing.T) {
	kind := &inspect.HoldingKind{Noun: "consumers", Certain: math.MaxInt64}
	for name, c := range map[string]struct {
		count func(sample int64) int64
		want  string // for each sample, the initial of the severity
	}{
		"leaks":      {func(i int64) int64 { return 1000 + i }, "....wwwwwwwwwwwwwwwwww"},
		"starts":     {func(i int64) int64 { return 1000 * min(i+1, 4) }, "......................"},
		"wavers":     {func(i int64) int64 { return 1000 + i + i%3*100 }, "......................"},
		"stops":      {func(i int64) int64 { return 1000 + min(i, 5) }, "....wwwwwwwwwwwwwwnnnn"},
		"is cleared": {func(i int64) int64 { return 1000 + 100*(i%6) }, "....ww....ww....ww...."},
	} {
		var w LimitWatch
		got := ""
		for i := range int64(len(c.want)) {
			now := epoch.Add(time.Duration(i) * SamplePeriod)
			held := []inspect.Holding{{Kind: kind, Who: "client c", Count: c.count(i)}}
			w.Sample(nil, held, now)
			mark := "."
			for _, f := range w.Leaks("b", held, now) {
				mark = f.Severity[:1]
			}
			got += mark
		}
		if got != c.want {
			t.Errorf("%s: findings = %s, want %s", name, got, c.want)
		}
	}
}
