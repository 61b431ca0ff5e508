package repair

import (
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/disk/keys"
)

// A value in a blob file begins with its key, and a key is written only once. So the blob files are
// read on their own, in any order. A body is lost only with its own block.

// scanBlobs reports the damaged blob files.
func (r *repairer) scanBlobs() error {
	for _, name := range r.blobs {
		damage, err := integrity.SalvageBlob(r.ctx, r.fs, r.fs.PathJoin(r.path(r.db), name), nil)
		if err != nil {
			return err
		}
		if damage != nil {
			r.note("%s/%s", r.db, damage.Error())
		}
	}
	return nil
}

// copyBlobs copies the bodies of the messages that the new database has.
func (r *repairer) copyBlobs() error {
	copyValue := func(value []byte) error {
		key := keys.OfBlobValue(value)
		if key == nil {
			return nil
		}
		message, err := r.get(append([]byte{keys.KindMessage}, key[1:keys.SeqSize]...))
		if err != nil || message == nil { // it was consumed or is lost
			return err
		}
		return r.put(key, value)
	}
	for _, name := range r.blobs {
		path := r.fs.PathJoin(r.path(r.db), name)
		if _, err := integrity.SalvageBlob(r.ctx, r.fs, path, copyValue); err != nil {
			return err
		}
	}
	return r.commit()
}
