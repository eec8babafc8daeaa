package inspection

// SpotChecks reports whether a frame belongs to the recipe's random sample, which goes to review although it passed.
// The choice is a hash of the key. So it is the same on every node and for a resent frame, and it cannot fall in step
// with the cavities of a mould, as every n-th frame would.
func (r *Recipe) SpotChecks(key FrameKey) bool {
	if r == nil || r.SpotCheckEvery <= 0 {
		return false
	}
	h := uint64(14695981039346656037) // FNV-1a, written out because hash.Hash would allocate
	for _, s := range [...]string{key.Line, key.Station, key.Camera, key.Session} {
		for i := range len(s) {
			h = (h ^ uint64(s[i])) * 1099511628211
		}
	}
	h += key.Seq * 0x9e3779b97f4a7c15 // SplitMix64
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return (h^h>>31)%uint64(r.SpotCheckEvery) == 0
}

// Rate is an estimated share with its 95 % confidence interval, all 0..1. Without evidence Of is 0, and the interval is
// 0 to 1.
type Rate struct {
	Value float64 `yaml:"value"`
	Low   float64 `yaml:"low"`
	High  float64 `yaml:"high"`
	// Count errors were seen among Of frames. Value is their ratio only if those are a simple random sample.
	Count int `yaml:"count"`
	Of    int `yaml:"of"`
}

// ErrorRates are the two ways in which a model can be wrong.
type ErrorRates struct {
	FalseCalls Rate `yaml:"false_calls"` // the share of the good frames that is called
	Escapes    Rate `yaml:"escapes"`     // the share of the defective frames that passes
}

// ReviewedFrames counts frames with one kind of verdict, and what operators found in those that they were asked about.
type ReviewedFrames struct {
	Frames          int
	Good, Defective int
	Waiting         int // for review
}

// LineRates is how the active revision of a recipe and its model have done on their latest frames.
type LineRates struct {
	Recipe         string
	SpotCheckEvery int // see Recipe
	Called         ReviewedFrames
	Passed         ReviewedFrames // only decisions on spot checks count: the others are no random sample
	ErrorRates
}
