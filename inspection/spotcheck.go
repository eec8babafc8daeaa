package inspection

import (
	"math"
	"sync"
)

// TaughtSpotCheck is the spot_check setting in a recipe that Assay generates from sample images. It sends 1 in 20
// passed frames to review.
const TaughtSpotCheck = "1/20"

const (
	// Passed frames with high defect scores are reviewed more often. The highest-scoring fifth is sampled at three
	// times the average rate (ADR 0177).
	upperStratumOneIn = 5
	upperStratumBoost = 3
	// rankedScores is the number of recent scores against which a new score is ranked.
	rankedScores = 200
	// maxScoreWindows limits the size of SpotChecker.windows, which would otherwise keep entries for old recipe
	// revisions and cameras for ever.
	maxScoreWindows = 4096
)

// SpotChecker picks a random sample of passed frames for an operator to review. Frames with higher defect scores are
// picked more often (stratified Poisson sampling). The zero value is ready to use, and is safe for concurrent use.
type SpotChecker struct {
	mu      sync.Mutex
	windows map[scoreSource]*scoreWindow
}

// scoreSource identifies a group of frames whose scores are comparable.
type scoreSource struct{ recipe, model, line, station, camera, view string }

// scoreWindow is a ring of the latest scores.
type scoreWindow struct {
	scores [rankedScores]float32
	added  int
}

// Draw decides at random whether an operator should review frame f, which passed with judgement j. The recipe r may be
// nil.
//
// The result `chance` is the probability with which f was drawn. While scores are stable, its average is the recipe's
// spot_check rate, with no warm-up period.
//
// The draw is random because taking every n-th frame could keep picking parts from the same cavity of a mould. It is
// seeded by the frame's key, so a resent frame gets the same random numbers.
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
	chance = math.Round(chance*1e9) / 1e9 // round to the precision that is stored
	return draw < chance, chance
}

// rank records a score and returns its rank among recent scores, from 0 (highest) to 1 (lowest). The random number
// tieBreak makes the rank uniformly distributed, even with ties or few earlier scores. Statisticians call this a
// smoothed conformal p-value.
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

// nearestMiss measures how close a passed frame came to REVIEW, from 0 to 1. It is the highest ratio of score to
// review_at among the detections below that threshold. For example, a score of 0.4 with review_at 0.5 gives 0.8.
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

// Rate is an estimated proportion with its 95 % confidence interval, all from 0 to 1. Without data, the field Of is 0
// and the interval is 0 to 1.
type Rate struct {
	Value float64 `json:"Value" yaml:"value"`
	Low   float64 `json:"Low" yaml:"low"`
	High  float64 `json:"High" yaml:"high"`
	// Count is the number of errors observed, and the field Of is the number of frames checked. Value equals Count/Of
	// only if all frames had the same chance of being checked.
	Count int `json:"Count" yaml:"count"`
	Of    int `json:"Of" yaml:"of"`
}

// ErrorRates are the two ways in which a model can be wrong.
type ErrorRates struct {
	// FalseCalls is the fraction of good frames that are wrongly flagged.
	FalseCalls Rate `json:"FalseCalls" yaml:"false_calls"`
	// Escapes is the fraction of defective frames that wrongly pass.
	Escapes Rate `json:"Escapes" yaml:"escapes"`
}

// ReviewedFrames summarises the operators' review of one group of frames, such as all passed frames. It counts the
// frames, and how many were judged good or defective.
type ReviewedFrames struct {
	Frames          int
	Good, Defective int
	Waiting         int // frames that await review
}

// LineRates describes the accuracy of a recipe's active revision and model on recent production frames.
type LineRates struct {
	Called ReviewedFrames
	// Passed counts the PASS frames and the reviews of them. Only reviews from spot checks are counted, because only
	// those are a random sample.
	Passed ReviewedFrames
	// Returned counts the passed parts that later turned out to be defective, for example at another station. It
	// excludes parts found by spot checks.
	Returned int
	// EscapesAtLeast is the best-case escape rate: the fraction of defective frames that passed, from 0 to 1. The best
	// case is that every escape has been reported, and that all flagged frames still awaiting review are really
	// defective.
	EscapesAtLeast float64
	ErrorRates
}
