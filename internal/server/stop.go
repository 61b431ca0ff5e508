package server

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"hopwire/internal/broker/network/inquiry"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/store/disk"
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

// requestStop begins a clean stop, after which the broker is not to start again.
func (b *Broker) requestStop(why string) {
	b.stopWanted.Store(true)
	select {
	case b.stopping <- why:
	default:
	}
}

// onFatal returns the function to which the store and the temp store report a failure.
func (b *Broker) onFatal() func(error) {
	depose := sync.OnceFunc(func() { close(b.deposed) })
	return func(err error) {
		select {
		case b.failed <- err:
		default:
		}
		if b.config.Persistence.Adapter() == config.Replicated && errors.Is(err, ErrLeaseLost) {
			depose()
		}
	}
}

// becomingSlave is the log's line for a master that has been replaced, or may have been.
const becomingSlave = "this broker is not the master any more"

// watch waits for a reason to stop, and then shuts the broker down.
func (b *Broker) watch(ctx context.Context) {
	var err error
	var why, successor string
	isPlanned := true
	select {
	case <-ctx.Done():
		why = context.Cause(ctx).Error()
		b.log.Info("stopping", "why", why)
	case why = <-b.stopping:
		b.log.Info("stopping", "why", why)
	case successor = <-b.transfer:
		why = "handing over to " + successor
		b.log.Info("handing over", "to", successor)
	case h := <-b.decidedHandOver():
		successor = h.To
		why = string(h.Cause) + ", so it hands over to " + successor
		b.logHandOver(h)
		isPlanned = false
		b.loop.Post(b.core.DropGracePeriod)
		b.lapses.noteOwnLoss(b.config, string(h.Cause))
	case err = <-b.failed:
		if b.isReplicated() && errors.Is(err, ErrLeaseLost) {
			why = becomingSlave + ": " + err.Error()
			b.log.Warn(becomingSlave, "why", err.Error())
			b.lapses.noteOwnLoss(b.config, err.Error())
			break
		}
		err = fmt.Errorf("the store failed: %w", err)
		why = err.Error()
		b.log.Error("stopping", "why", why)
		b.tellStoreFailure(err)
	}
	if err == nil && isPlanned && b.isReplicated() {
		err = b.serveThroughGrace()
	}
	if err == nil {
		why += b.describeDiscards()
	}
	b.history.stop(why)
	err = b.shutdown(err)
	switch asked := b.stopWanted.Load(); {
	case b.isReplicated():
		err = b.memberOutcome(err, asked || ctx.Err() != nil, successor != "")
	case asked && errors.Is(err, ErrLeaseLost):
		err = errors.New(err.Error()) // ErrLeaseLost would make the caller start it again
	}
	b.end(err)
}

// serveThroughGrace lets the master of a group serve all clients while some use their
// stopGracePeriod, because no other member can serve them before it has stopped. The result is the
// failure of a store that has ended the period early, or nil.
func (b *Broker) serveThroughGrace() error {
	if b.config.StopGracePeriod == 0 {
		return nil
	}
	b.transferring.Store(true) // the stop is decided, so a transfer must be refused
	done := make(chan struct{})
	b.loop.Post(func() { b.core.ServeThroughGrace(func() { close(done) }) })
	select {
	case <-done:
	case h := <-b.decidedHandOver(): // the master is too sick to serve anybody
		b.logHandOver(h)
	case err := <-b.failed:
		b.log.Warn("the grace period ends early", "why", err.Error())
		return err
	case <-time.After(b.config.StopGracePeriod + phaseTimeout): // the next phase reports that
	}
	return nil
}

// end makes Wait return err.
func (b *Broker) end(err error) {
	b.lapses.end(err)
	b.machine.Close()
	b.err = err
	b.log.Info("stopped")
	close(b.done)
}

// errStopped is the error for a request to a broker that has stopped.
func (b *Broker) errStopped() error {
	return message.Errorf(message.Unavailable, "broker %s has stopped", b.config.Name)
}

// shutdown stops the broker in the phases that the package comment lists. cause is the failure of
// the store or the temp store, or nil for a clean stop.
func (b *Broker) shutdown(cause error) error {
	b.stopBegun.Store(true)
	if b.withdraw != nil {
		b.withdraw()
	}
	b.relay.close()
	b.readiness.Close()
	for _, l := range b.allListeners() {
		l.Close()
	}
	if b.inProcess != nil {
		_ = b.inProcess.Close() // it never fails
	}
	failed := cause
	if cause == nil {
		cause = errors.Join(within(phaseTimeout+inquiry.LeaveTime+b.config.StopGracePeriod, b.evacuate),
			runPhase(b.stopBridges), b.stopCore(), b.flush())
		b.logDiscards()
	}
	b.group.Stop()
	timeout := phaseTimeout
	if failed != nil {
		timeout = failedTimeout
	}
	errs := []error{cause, b.group.Wait(), within(timeout, b.committer.Close)}
	b.closeManagementPorts() // before the store, because a slave on this machine may need them
	b.loops.Stop()
	errs = append(errs, b.loops.Wait())
	// Also before the store: a slave that finds the temp store locked runs without one.
	if err := b.tempStore.remove(); err != nil {
		b.log.Warn("the temp store could not be removed; the next start removes it", "error", err)
	}
	b.history.wait() // also before the store, whose next master takes the file over
	errs = append(errs, b.store.Close())
	b.events.Flush()
	if b.control != nil {
		closeControl := b.control.Close
		if errors.Is(failed, disk.ErrLockLost) {
			closeControl = b.control.Abandon
		}
		_ = runPhase(func(ctx context.Context) error { closeControl(ctx); return nil })
	}
	errs = append(errs, b.controls.Wait())
	if failed == nil && b.isDeposed() {
		failed = <-b.failed
	}
	if failed != nil {
		return failed // the other errors are its consequences
	}
	return errors.Join(errs...)
}

// isDeposed reports whether the master of a group has lost that role. It can then neither write nor
// answer, so a clean stop waits for nothing more.
func (b *Broker) isDeposed() bool {
	select {
	case <-b.deposed:
		return true
	default:
		return false
	}
}

// flush waits until the sessions have sent their remaining output.
func (b *Broker) flush() error {
	if b.isDeposed() {
		return nil
	}
	return runPhase(b.hub.Flushed)
}

// runPhase runs one phase of a stop with phaseTimeout.
func runPhase(phase func(context.Context) error) error { return within(phaseTimeout, phase) }

func within(most time.Duration, phase func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), most)
	defer cancel()
	return phase(ctx)
}

// evacuate disconnects the clients, and lets the bridges forward the messages that they have left.
// The neighbours then get the ids of duplicateWindow.
// The master of a group skips that, because its successor has those messages.
func (b *Broker) evacuate(ctx context.Context) error {
	done := make(chan struct{})
	b.loop.Post(func() {
		b.core.LeaveCluster()
		if b.isReplicated() {
			close(done)
			return
		}
		b.core.Evacuate(func() { b.core.LeaveIDs(func() { close(done) }) })
	})
	select {
	case <-done:
	case <-b.deposed:
	case <-ctx.Done(): // the loop is held up, which the next phase reports
	}
	return nil
}

// stopper is an outbound or an accepted bridge.
type stopper interface{ Stop(done func()) }

// stopBridges stops all bridges and waits for their peers' answers.
func (b *Broker) stopBridges(ctx context.Context) error {
	done := make(chan struct{})
	b.loop.Post(func() {
		var all []stopper
		for _, c := range b.connectors {
			all = append(all, c)
		}
		for _, a := range b.bridgeManager.Accepted() {
			all = append(all, a)
		}
		forAll(all, stopper.Stop, func() {
			b.saveSpokes()
			close(done)
		})
	})
	select {
	case <-done:
		return nil
	case <-b.deposed:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("not all peers confirmed their messages within %s", phaseTimeout)
	}
}

// stopCore disconnects the clients and makes the last writes durable. Each of the core's phases has
// its own timeout.
func (b *Broker) stopCore() error {
	next, done := make(chan struct{}, 1), make(chan struct{})
	stop := b.core.Stop
	if b.isReplicated() {
		stop = b.core.StopForSuccessor
	}
	b.loop.Post(func() {
		stop(func() {
			select {
			case next <- struct{}{}:
			default: // the previous signal is still pending
			}
		}, func() { close(done) })
	})
	if !awaitPhases(next, done, b.deposed) {
		return fmt.Errorf("not all pending writes and answers were completed within %s", phaseTimeout)
	}
	return nil
}

// awaitPhases waits for done or deposed. Each signal on next is progress, such as another phase. It
// reports false if there is none for phaseTimeout.
func awaitPhases(next, done, deposed <-chan struct{}) bool {
	for {
		select {
		case <-next:
		case <-done:
			return true
		case <-deposed:
			return true
		case <-time.After(phaseTimeout):
			return false
		}
	}
}
