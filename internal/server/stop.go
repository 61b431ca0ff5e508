package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hopwire/internal/domain/message"
)

// phaseTimeout limits each phase of a clean stop.
const phaseTimeout = 10 * time.Second

// failedTimeout is how long pending writes are awaited after the store or the temp store has
// failed. The other of the two has finished by then.
const failedTimeout = 2 * time.Second

// Stop begins a clean stop and returns at once.
func (b *Broker) Stop() { b.requestStop("asked to by the program") }

// Wait blocks until the broker has stopped.
func (b *Broker) Wait() error {
	<-b.done
	return b.err
}

// watch waits for a reason to stop, and then shuts the broker down.
func (b *Broker) watch(ctx context.Context, failed <-chan error) {
	var err error
	select {
	case <-ctx.Done():
		b.log.Info("stopping", "why", context.Cause(ctx).Error())
	case why := <-b.stopping:
		b.log.Info("stopping", "why", why)
	case err = <-failed:
		err = fmt.Errorf("the store failed: %w", err)
		b.log.Error("stopping", "why", err.Error())
	}
	b.shutdown(err)
}

// errStopped is the error for a request to a broker that has stopped.
func (b *Broker) errStopped() error {
	return message.Errorf(message.Unavailable, "broker %s has stopped", b.config.Name)
}

// shutdown stops the broker in the phases that the package comment lists. cause is the failure of
// the store or the temp store, or nil for a clean stop.
func (b *Broker) shutdown(cause error) {
	b.stopBegun.Store(true)
	if b.withdraw != nil {
		b.withdraw()
	}
	for _, l := range b.listeners {
		l.Close()
	}
	if b.inProcess != nil {
		_ = b.inProcess.Close() // it never fails
	}
	failed := cause
	if cause == nil {
		cause = errors.Join(runPhase(b.stopBridges), b.stopCore(), runPhase(b.hub.Flushed))
	}
	b.group.Stop()
	timeout := phaseTimeout
	if failed != nil {
		timeout = failedTimeout
	}
	errs := []error{cause, b.group.Wait(), within(timeout, b.committer.Close)}
	b.http.close() // before the store, because a slave on this machine may need the port
	b.loops.Stop()
	errs = append(errs, b.loops.Wait())
	// Also before the store: a slave that finds the temp store locked runs without one.
	if err := b.tempStore.remove(); err != nil {
		b.log.Warn("the temp store could not be removed; the next start removes it", "error", err)
	}
	errs = append(errs, b.store.Close())
	b.events.Flush()
	if b.control != nil {
		_ = runPhase(func(ctx context.Context) error { b.control.Close(ctx); return nil })
	}
	b.err = errors.Join(append(errs, b.controls.Wait())...)
	if failed != nil {
		b.err = failed // the other errors are its consequences
	}
	if b.stopWanted.Load() && errors.Is(b.err, ErrLeaseLost) {
		b.err = errors.New(b.err.Error()) // ErrLeaseLost would make the caller start it again
	}
	b.log.Info("stopped")
	close(b.done)
}

// runPhase runs one phase of a stop with phaseTimeout.
func runPhase(phase func(context.Context) error) error { return within(phaseTimeout, phase) }

func within(most time.Duration, phase func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), most)
	defer cancel()
	return phase(ctx)
}

// stopper is an outbound or an accepted bridge.
type stopper interface{ Stop(done func()) }

// stopBridges stops all bridges and waits for their peers' answers.
func (b *Broker) stopBridges(ctx context.Context) error {
	done := make(chan struct{})
	b.loop.Post(func() {
		b.core.LeaveCluster()
		var all []stopper
		for _, c := range b.connectors {
			all = append(all, c)
		}
		for _, a := range b.bridgeManager.Accepted() {
			all = append(all, a)
		}
		forAll(all, stopper.Stop, func() { close(done) })
	})
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("not all peers confirmed their messages within %s", phaseTimeout)
	}
}

// stopCore disconnects the clients and makes the last writes durable. Each of the core's phases has
// its own timeout.
func (b *Broker) stopCore() error {
	next, done := make(chan struct{}, 1), make(chan struct{})
	b.loop.Post(func() {
		b.core.Stop(func() {
			select {
			case next <- struct{}{}:
			default: // the previous signal is still pending
			}
		}, func() { close(done) })
	})
	if !awaitPhases(next, done) {
		return fmt.Errorf("not all pending writes and answers were completed within %s", phaseTimeout)
	}
	return nil
}

// awaitPhases waits for done. Each signal on next begins another phase. It reports false if a phase
// exceeds phaseTimeout.
func awaitPhases(next, done <-chan struct{}) bool {
	for {
		select {
		case <-next:
		case <-done:
			return true
		case <-time.After(phaseTimeout):
			return false
		}
	}
}
