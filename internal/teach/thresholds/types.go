package thresholds

import "github.com/assay-vision/assay/inspection"

// Outcome counts the verdicts that parts would have received with the given thresholds.
type Outcome struct {
	inspection.Thresholds
	Pass, Review, Fail int
	// Unknown counts the parts whose verdict cannot be recomputed, because very low scores were not recorded.
	Unknown           int
	Missed            int // Missed counts the defective parts whose defect would not be reported.
	FalseCalls        int // good parts with REVIEW or FAIL
	FalseRejects      int // good parts with FAIL
	Saved             int // good parts that are flagged now but would pass
	UndecidedReleased int // unreviewed parts that are flagged now but would pass

	// Escapes is the estimated fraction of defective frames that would be missed. Parts on which the model was trained
	// are excluded.
	Escapes inspection.Rate
}

// ClassScores shows how parts scored for one of a recipe's class rules.
type ClassScores struct {
	Class   string
	Parts   []inspection.ScoredPart // newest first
	Current Outcome
	// Proposal shows the effect of the suggested thresholds. It is nil if there is too little data for a suggestion.
	Proposal *Outcome
	// WeakestConfirmed is the confirmed defect with the lowest score that the recipe still catches, or nil if there is
	// none. It may be older than the parts in this report, or have been scored by an earlier model version.
	WeakestConfirmed *inspection.ConfirmedDefect
}

// ScoreReport shows how the last parts of a recipe scored.
type ScoreReport struct {
	Recipe  inspection.RecipeRef
	Model   inspection.ModelRef
	Classes []ClassScores // sorted by name, excluding ignored classes
	History []string      // the recipe's latest revisions with time, author and reason, newest first
	// Sources has the source of each part of a collection, by its ID. All other parts come from the line.
	Sources map[inspection.ResultID]Source
	// Stopped is true for the ID of each part of the line that did not pass when it was inspected.
	Stopped map[inspection.ResultID]bool

	Parts int // total number of parts read, including skipped parts
	// NotJudged counts the parts that were skipped because an image is missing or has no usable scores.
	NotJudged  int
	OtherModel int // OtherModel counts the parts that were skipped because another model version scored them.
	// OtherSettings counts the parts that were skipped because they were scored with another template, alignment or
	// tiling.
	OtherSettings int
}

// Change is a request to set new thresholds for one defect class of a recipe.
type Change struct {
	Recipe string
	Draft  string // Draft is the ID of a draft to amend. If it is empty, the active revision is changed.
	// Digest identifies the recipe revision that the author saw. The change fails if another revision is active now.
	Digest string
	// ModelDigest, if set, is the model version for which the thresholds were chosen. The change fails if that version
	// is no longer active.
	ModelDigest string
	Class       string
	To          inspection.Thresholds
	By, Reason  string
	DryRun      bool // only check that the edit is possible
	Override    bool // Override applies the change even if it fails the checks that protect production.
	// Accept names the bad images that the change may newly miss. See draft.ReleaseRequest.
	Accept []string
}

// Saved is the outcome of a Change. After a dry run, only the share is set.
type Saved struct {
	Revision int    // the new active revision, or 0 if a draft was amended
	Draft    string // the ID of the draft that replaces Change.Draft
	MatchedShare
}
