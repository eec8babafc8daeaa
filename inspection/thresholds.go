package inspection

// Thresholds are the scores from which a class gives REVIEW and FAIL. RejectAt may be NeverReject.
type Thresholds struct {
	ReviewAt float64 `yaml:"review_at"`
	RejectAt float64 `yaml:"reject_at"`
}

// Truth is what operators found a part to be, from the viewpoint of one class.
type Truth string

// The truths.
const (
	TruthUndecided   Truth = "undecided"
	TruthGood        Truth = "good"
	TruthDefective   Truth = "defective"
	TruthOtherDefect Truth = "other_defect" // defective, but not known to have a defect of this class
)

// NoScore stands for a score that was not recorded. It reaches no threshold.
const NoScore = -1

// ScoredPart holds what decides a part's verdict under any thresholds of one class.
type ScoredPart struct {
	ID     ResultID
	Serial string
	Truth  Truth

	Score       float64 // the highest that the recipe's regions and sizes admit, or NoScore
	DefectScore float64 // the highest at a defect that operators found, or NoScore
	CountScore  float64 // a count limit fails the part if this reaches review_at, or NoScore
	Floor       float64 // scores below it were not recorded

	Others        Verdict // by the other classes alone
	FoundByOthers bool    // another class calls a defect that operators found
}

// Verdict returns what the part would get.
func (p ScoredPart) Verdict(t Thresholds) Verdict {
	switch {
	case reaches(p.Score, t.RejectAt), reaches(p.CountScore, t.ReviewAt):
		return Fail
	case reaches(p.Score, t.ReviewAt):
		return Strictest(Review, p.Others)
	}
	return p.Others
}

// Missed reports whether the part is defective and none of its defects would be called. A false call elsewhere on the
// part does not help: an operator would clear it.
func (p ScoredPart) Missed(t Thresholds) bool {
	return (p.Truth == TruthDefective || p.Truth == TruthOtherDefect) && !p.FoundByOthers &&
		!reaches(p.DefectScore, t.ReviewAt)
}

// ConfirmedDefect is a defect that an operator found, and that the current thresholds call.
type ConfirmedDefect struct {
	Result ResultID
	Score  float64
}

// CalledBy reports whether thresholds would call the defect.
func (d ConfirmedDefect) CalledBy(t Thresholds) bool {
	return reaches(d.Score, t.ReviewAt)
}
