package message

// The sequence of a queue entry has two parts: its band in the top byte, and its position within
// the band below that. A queue that orders by priority uses one band for each priority, so that the
// order of sequences is the order of dispatch, in memory and in the store. All other entries are in
// band 0, where the sequence equals the position.
const (
	// Bands is the number of bands: band 0, and bands 1 to 10 for the priorities 9 down to 0.
	Bands = maxPriority + 2

	maxPriority = 9
	bandShift   = 56
)

// PriorityBand returns the band for a JMSPriority. A value above 9 counts as 9.
func PriorityBand(priority uint8) int { return 1 + maxPriority - int(min(priority, maxPriority)) }

// BandPriority is the inverse of PriorityBand.
func BandPriority(band int) int { return 1 + maxPriority - band }

// BandOf returns the band of a sequence. Sequences beyond the last band count as part of it.
func BandOf(seq uint64) int { return min(int(seq>>bandShift), Bands-1) }

// BandStart returns the sequence at position 0 of a band, which no entry has.
func BandStart(band int) uint64 { return uint64(band) << bandShift }

// Position returns the position of a sequence within its band.
func Position(seq uint64) uint64 { return seq & (1<<bandShift - 1) }
