package broker

import "hopwire/internal/store"

// Facts is a store, as far as its small facts are read.
type Facts interface {
	Meta(name string) ([]byte, error)
}

// ReadFacts sets the options that say what the last run left in a store beside its destinations.
func (o *Options) ReadFacts(st Facts, headers []store.Header) (err error) {
	if o.NextDest, err = NextDest(st); err != nil {
		return err
	}
	if o.CachedSelectors, err = cachedSelectors(st); err != nil {
		return err
	}
	if o.DoubtPatience, err = DoubtPatience(st); err != nil {
		return err
	}
	if o.NextSequence, err = NextSequence(st); err != nil {
		return err
	}
	if o.ProxyTerms, err = ProxyTerms(st, headers); err != nil {
		return err
	}
	if o.PeerRuns, err = readByPeer[int64](st, metaRuns); err != nil {
		return err
	}
	if o.Drains, err = openDrains(st); err != nil {
		return err
	}
	o.PeersSeen, err = PeersSeen(st)
	return err
}
