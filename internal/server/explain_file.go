package server

import (
	"os"
	"slices"
	"sync"
	"time"

	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// This file completes a fix that changes a network connector with the steps that make the change
// take effect.

// fileChanges notices that the configuration file differs from what the broker runs.
type fileChanges struct {
	mu       sync.Mutex
	modified time.Time      // of the file when it was read for content
	content  *config.Broker // nil if the file was invalid
}

// stampStep is the precision of the coarsest file system's modification times.
const stampStep = 2 * time.Second

// current returns the content of a file, and reads it only if it has been modified.
func (f *fileChanges) current(path string, o config.Options) *config.Broker {
	f.mu.Lock()
	defer f.mu.Unlock()
	info, err := os.Stat(path)
	if err != nil {
		return nil
	}
	if !info.ModTime().Equal(f.modified) {
		f.modified, f.content = info.ModTime(), nil
		if time.Since(f.modified).Abs() < stampStep { // the next change may get the same time
			f.modified = time.Time{}
		}
		if c, err := config.LoadAgain(path, o); err == nil {
			f.content = c.Broker()
		}
	}
	return f.content
}

// isFixedInConnector reports whether the fix of a reason is a change of the network connector.
func isFixedInConnector(r message.Reason) bool {
	return r == message.Excluded || r == message.NotIncluded || r == message.TTLConsumer
}

// addApplySteps sets Apply in the ways of this broker's own connectors, which are given by the
// way's Bridge. It may read the file, so it must not run on the loop.
func (mg *management) addApplySteps(ways []manage.ExplanationOfWay,
	own map[string]networkConnector) {
	var now *config.Broker
	if len(own) > 0 && mg.b.file != "" {
		now = mg.edits.current(mg.b.file, mg.b.options.config())
	}
	for i := range ways {
		w, name := &ways[i], mg.b.config.Name
		switch n, isOwn := own[w.Bridge]; {
		case !isOwn || !isFixedInConnector(message.Reason(w.Reason)):
		case n.addedByOperator:
			w.Apply = "the connector is not in the file, so replace it on " + name +
				" with hopwire connector remove NAME and hopwire connector add URI"
		case mg.b.file != "" && now == nil:
			w.Apply = "the file cannot be loaded as it is now, so correct it with the help of" +
				" hopwire check FILE"
		case mg.b.followsFile():
			w.Apply = name + " applies the changed file within " + mg.b.config.CheckPeriod.String()
		case now != nil && !slices.ContainsFunc(now.Networks, n.Same):
			w.Apply = "the connector has been changed in the file since " + name + " started, and that" +
				" takes effect only when you " + manage.RestartAdvice(name)
		default:
			w.Apply = "then " + manage.RestartAdvice(name)
		}
	}
}
