package control

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
)

// socketName is the control socket's name in a data directory.
const socketName = "control.sock"

// socketPath returns the absolute path of a broker's socket: in its data directory, or in the
// registry if it has none.
func socketPath(name, dir, registry string) (string, error) {
	if dir != "" {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return "", err
		}
		return filepath.Abs(filepath.Join(dir, socketName))
	}
	path := filepath.Join(registry, entryName(name)+".sock")
	if len(path) > maxSocketPath {
		sum := sha256.Sum256([]byte(name))
		path = filepath.Join(registry, entryName(hex.EncodeToString(sum[:8]))+".sock")
	}
	return filepath.Abs(path)
}
