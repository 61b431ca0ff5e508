package manage

// Certificate is a certificate or revocation list that the broker uses for TLS.
type Certificate struct {
	Use         string `json:"use"` // key store, trust store or revocation list
	File        string `json:"file"`
	Subject     string `json:"subject"`     // of a revocation list: its issuer
	NotAfter    string `json:"notAfter"`    // in RFC 3339
	ExpiresInMs int64  `json:"expiresInMs"` // negative once it has expired
	Expiring    bool   `json:"expiring"`    // the end is near or past
	// Unusable means that it has expired, and that a port has no other certificate.
	Unusable bool `json:"unusable,omitempty"`
}
