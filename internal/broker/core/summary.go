package core

// Summary describes a series of values, such as sizes or times. Its zero value is an empty series.
type Summary struct{ Count, Sum, Min, Max int64 }

// Add adds a value.
func (s *Summary) Add(value int64) { s.Merge(Summary{1, value, value, value}) }

// Merge adds the values of another series.
func (s *Summary) Merge(o Summary) {
	if o.Count > 0 && (s.Count == 0 || o.Min < s.Min) {
		s.Min = o.Min
	}
	s.Count, s.Sum, s.Max = s.Count+o.Count, s.Sum+o.Sum, max(s.Max, o.Max)
}

// Average returns the mean, or 0 for an empty series.
func (s Summary) Average() float64 { return float64(s.Sum) / float64(max(1, s.Count)) }
