package network

// These commands are new since the last release. They move to released with the next one.
func init() {
	released = append(released, `hopwire/4 direct […]`, `hopwire/4 flood-check #`,
		`hopwire/4 flood-checked #`, `hopwire/4 flood-arrived #`)
}
