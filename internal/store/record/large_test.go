package record

import (
	"bytes"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAChecksumInStepsIsThatOfTheWhole(t *testing.T) {
	noise := make([]byte, 3*copyStepBytes+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it never fails
	for _, n := range []int{0, 7, copyStepBytes, copyStepBytes + 1, len(noise)} {
		if got, want := checksumLarge(noise[:n]), crc32.Checksum(noise[:n], castagnoli); got != want {
			t.Errorf("checksum of %d bytes = %#x, want %#x", n, got, want)
		}
	}
}

func TestCopyingInStepsKeepsEveryByte(t *testing.T) {
	noise := make([]byte, 3*copyStepBytes+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it never fails
	sizes := []int{0, 7, copyStepBytes, copyStepBytes + 1, len(noise)}
	for _, m := range sizes {
		for _, n := range sizes {
			head, tail := noise[:m:m], noise[len(noise)-n:]
			want := slices.Concat(head, tail)
			if !bytes.Equal(appendLarge(head, tail), want) || !bytes.Equal(JoinLarge(head, tail), want) {
				t.Errorf("%d and %d bytes are changed", m, n)
			}
		}
	}
}
