// Package pbe derives keys from passwords as PKCS #12 does, for key stores and for Jasypt.
package pbe

import (
	"bytes"
	"encoding/binary"
	"hash"
	"slices"
	"unicode/utf16"
)

// The purposes of DeriveKey.
const (
	ForKey = 1
	ForIV  = 2
	ForMAC = 3
)

// DeriveKey is the function of RFC 7292, appendix B.2. It returns size bytes.
func DeriveKey(digest func() hash.Hash, password string, salt []byte, iterations int, purpose byte,
	size int) (out []byte) {
	h := digest()
	block := h.BlockSize()
	fill := func(b []byte) []byte { // repeats b up to a whole number of blocks
		return bytes.Repeat(b, block/max(1, len(b))+2)[:(len(b)+block-1)/block*block]
	}
	var wide []byte
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		wide = binary.BigEndian.AppendUint16(wide, unit)
	}
	input := slices.Concat(fill(salt), fill(wide))
	for len(out) < size {
		sum := slices.Concat(fill([]byte{purpose}), input)
		for range iterations {
			h.Reset()
			h.Write(sum)
			sum = h.Sum(sum[:0])
		}
		out = append(out, sum...)
		addend := fill(sum)
		for part := range slices.Chunk(input, block) { // part += addend + 1, in big-endian order
			for i, carry := block-1, 1; i >= 0; i-- {
				carry += int(part[i]) + int(addend[i])
				part[i], carry = byte(carry), carry>>8
			}
		}
	}
	return out[:size]
}
