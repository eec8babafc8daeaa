package inspection

import (
	"math"
	"sync"
)

// TaughtSpotCheck is the spot_check of a taught product's first recipe.
const TaughtSpotCheck = "1/20"

const (
	// The highest-scoring fifth of the passed frames is checked three times as often as the mean (ADR 0093).
	upperStratumOneIn = 5
	upperStratumBoost = 3
	// rankedScores is how many earlier frames a score is ranked among.
	rankedScores = 200
	// maxScoreWindows bounds the memory that old revisions and cameras take.
	maxScoreWindows = 4096
)

// SpotChecker draws the passed frames that go to review, by stratified Poisson sampling. The zero value is ready, and
// safe for concurrent use.
type SpotChecker struct {
	mu      sync.Mutex
	windows map[scoreSource]*scoreWindow
}

// scoreSource names frames whose scores are comparable.
type scoreSource struct{ recipe, model, line, station, camera, view string }

// scoreWindow is a ring of the latest scores.
type scoreWindow struct {
	scores [rankedScores]float32
	added  int
}

// Draw says whether a frame that passed with judgement j is a spot check, and which chance, 0..1, it had. The mean
// chance is the recipe's spot_check from the first frame on, unless scores drift. r may be nil.
//
// The random numbers are hashes of the frame's key. So they are the same for a resent frame, and they cannot fall in
// step with the cavities of a mould, as every n-th frame would.
func (s *SpotChecker) Draw(r *Recipe, f *Frame, j *Judgement) (drawn bool, chance float64) {
	if r == nil || r.SpotCheckEvery <= 0 {
		return false, 0
	}
	source := scoreSource{r.Digest, j.Model.Digest, f.Key.Line, f.Key.Station, f.Key.Camera, f.View}
	draw, tieBreak := f.Key.uniforms()
	every := float64(r.SpotCheckEvery)
	chance = min(upperStratumBoost/every, 1)
	if s.rank(source, r.nearestMiss(j), tieBreak) >= 1.0/upperStratumOneIn {
		chance = (upperStratumOneIn/every - chance) / (upperStratumOneIn - 1)
	}
	chance = math.Round(chance*1e9) / 1e9 // as the record keeps it
	return draw < chance, chance
}

// rank adds a score, and returns its place among the latest: 0 is the highest, and 1 the lowest. It is a smoothed
// conformal p-value, so it is uniform also with ties, and with few earlier scores or none.
func (s *SpotChecker) rank(source scoreSource, score float32, tieBreak float64) float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.windows[source]
	if w == nil {
		if s.windows == nil || len(s.windows) >= maxScoreWindows {
			s.windows = map[scoreSource]*scoreWindow{}
		}
		w = new(scoreWindow)
		s.windows[source] = w
	}
	earlier := w.scores[:min(w.added, rankedScores)]
	var higher, equal int
	for _, other := range earlier {
		if other > score {
			higher++
		}
		if other == score {
			equal++
		}
	}
	w.scores[w.added%rankedScores] = score
	w.added++
	return (float64(higher) + tieBreak*float64(equal+1)) / float64(len(earlier)+1)
}

// nearestMiss returns the highest score that stayed below its review_at, as a share of that. Without one it is 0.
func (r *Recipe) nearestMiss(j *Judgement) (share float32) {
	for i := range j.Defects {
		d := &j.Defects[i]
		if rule, _ := r.Tool(d.Tool).Rule(d.Class); !rule.Ignore && d.Score < rule.ReviewAt {
			share = max(share, float32(d.Score/rule.ReviewAt))
		}
	}
	return share
}

// uniforms hashes the key to two independent numbers in [0, 1).
func (k FrameKey) uniforms() (a, b float64) {
	h := uint64(14695981039346656037) // FNV-1a, written out because hash.Hash would allocate
	for _, s := range [...]string{k.Line, k.Station, k.Camera, k.Session} {
		for i := range len(s) {
			h = (h ^ uint64(s[i])) * 1099511628211
		}
	}
	h += k.Seq * 0x9e3779b97f4a7c15 // SplitMix64
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	h ^= h >> 31
	return float64(h>>32) / (1 << 32), float64(h&(1<<32-1)) / (1 << 32)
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
	// Returned counts the parts that passed, and were found defective outside a spot check, as at a later station.
	Returned int
	// EscapesAtLeast is the escape rate, 0..1, if no further defect has passed and each undecided call is a defect.
	EscapesAtLeast float64
	ErrorRates
}
