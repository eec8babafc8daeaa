package inspection

// Thresholds are the minimum scores at which a defect gives REVIEW and FAIL. RejectAt may be NeverReject.
type Thresholds struct {
	ReviewAt float64 `json:"ReviewAt" yaml:"review_at"`
	RejectAt float64 `json:"RejectAt" yaml:"reject_at"`
}

// Truth says whether a part really has a defect of a given class, according to the operators.
type Truth string

// The values of Truth.
const (
	TruthUndecided   Truth = "undecided"
	TruthGood        Truth = "good"
	TruthDefective   Truth = "defective"
	TruthOtherDefect Truth = "other_defect" // defective, but not known to have a defect of this class
)

// NoScore stands for a score that was not recorded. It is below every threshold.
const NoScore = -1

// ScoredPart contains a part's scores for one defect class. They are enough to work out the part's verdict for any
// thresholds of that class.
type ScoredPart struct {
	ID     ResultID
	Serial string
	Truth  Truth

	// Score is the part's highest score for the class, or NoScore. Detections that are too small or outside the
	// inspected regions are ignored.
	Score float64
	// DefectScore is the model's highest score at any place where operators found a real defect, or NoScore.
	DefectScore float64
	// CountScore is the highest review_at threshold at which the part would fail for having too many defects. It is
	// NoScore if there is no such threshold.
	CountScore float64
	Floor      float64 // Floor is the score below which detections were not recorded.

	Others Verdict // Others is the verdict that the part would get from all the other defect classes.
	// FoundByOthers is true if the rule for a different defect class already catches a real defect on this part.
	FoundByOthers bool
}

// Verdict returns the verdict that the part would get with thresholds t.
func (p ScoredPart) Verdict(t Thresholds) Verdict {
	switch {
	case reaches(p.Score, t.RejectAt), reaches(p.CountScore, t.ReviewAt):
		return Fail
	case reaches(p.Score, t.ReviewAt):
		return Strictest(Review, p.Others)
	}
	return p.Others
}

// Missed reports whether p is a defective part whose defects would all go undetected with thresholds t. The part is
// missed even if a false alarm flags it, because an operator would dismiss that alarm.
func (p ScoredPart) Missed(t Thresholds) bool {
	return (p.Truth == TruthDefective || p.Truth == TruthOtherDefect) && !p.FoundByOthers &&
		!reaches(p.DefectScore, t.ReviewAt)
}

// ConfirmedDefect is a defect that an operator found to be real, and that the current thresholds detect.
type ConfirmedDefect struct {
	Result ResultID
	Score  float64
}

// CalledBy reports whether the defect would still be detected with thresholds t.
func (d ConfirmedDefect) CalledBy(t Thresholds) bool {
	return reaches(d.Score, t.ReviewAt)
}
