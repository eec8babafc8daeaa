package thresholds

import "github.com/assay-vision/assay/inspection"

// Outcome counts parts by what would have happened to them.
type Outcome struct {
	inspection.Thresholds
	Pass, Review, Fail int
	Unknown            int // depends on scores that were not recorded; with the three above, all parts
	Missed             int // see ScoredPart.Missed
	FalseCalls         int // good, and REVIEW or FAIL
	FalseRejects       int // good, and FAIL
	Saved              int // good, called by the current thresholds, and PASS by these
	UndecidedReleased  int // undecided, called by the current thresholds, and PASS by these

	Escapes inspection.Rate // of frames, see stats.LineSample; parts that the model has learned are left out
}

// ClassScores shows how parts scored under one entry of a recipe's classes.
type ClassScores struct {
	Class    string
	Parts    []inspection.ScoredPart // newest first
	Current  Outcome
	Proposal *Outcome // nil: there are too few operator decisions
	// WeakestConfirmed may be older than Parts, or scored by an earlier version of the model. nil: there is none.
	WeakestConfirmed *inspection.ConfirmedDefect
}

// ScoreReport shows how the last parts of a recipe scored.
type ScoreReport struct {
	Recipe  inspection.RecipeRef
	Model   inspection.ModelRef
	Classes []ClassScores // by name, without ignored ones
	History []string      // the recipe's latest revisions with time, author and reason, newest first

	Parts         int // that were read; the next three are left out of Classes
	NotJudged     int // incomplete, or a frame got a fallback or was refused
	OtherModel    int // scored by another model version
	OtherSettings int // scored with another template, alignment or tiling
}

// Change asks for new thresholds of one class.
type Change struct {
	Recipe      string
	Digest      string // of the revision that the author saw
	ModelDigest string // of the version whose scores the author saw; empty: not checked
	Class       string
	To          inspection.Thresholds
	By, Reason  string
	DryRun      bool // check that the recipe can be edited so, and make no revision
	Override    bool // see ReleaseRequest
}
