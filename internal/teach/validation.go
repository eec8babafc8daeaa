package teach

const (
	// ProposedScore is the score of the threshold that training proposes. The graph is scaled to it.
	ProposedScore = 0.5
	// MinDefects is the number of defective parts from which a classifier is tried, and the threshold weighs escapes.
	MinDefects = 5
)

// Validation is the result of cross-validation: each learned image is scored by a model that has not seen its part.
type Validation struct {
	// Classifier is true if the model has a classifier beside its nearest-neighbour score.
	Classifier bool
	Scores     []HeldOutScore // the good images first
	// These count Scores, and their errors at ProposedScore.
	Good, FalseCalls, Defective, Escapes int
	// Contradicted lists the images whose label deserves a second look, the most doubtful first.
	Contradicted []HeldOutScore
	// AUROC, 0..1, is that of Scores, and NearestAUROC that of the nearest-neighbour score alone. Both are 0 without
	// defects.
	AUROC, NearestAUROC float64
}

// HeldOutScore is an image's label, and its score by a model that has not seen it.
type HeldOutScore struct {
	Name      string
	Defective bool
	Score     float64 // 0..1, on the scale of the model's scores
}

// At counts the errors among Scores if scores from threshold on are called.
func (v Validation) At(threshold float64) (falseCalls, escapes int) {
	for _, s := range v.Scores {
		switch called := s.Score >= threshold; {
		case called && !s.Defective:
			falseCalls++
		case !called && s.Defective:
			escapes++
		}
	}
	return falseCalls, escapes
}
