// Package released tests the promise that stored data survives an upgrade. Its test data are stores
// that the released version wrote, in every store format; see testdata/README.md.
package released
