package learn

import (
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// Product is a taught model in use on a node, with counts of the operator decisions since its training.
type Product struct {
	Model   inspection.ModelRef // the active version
	Recipes []string            // that follow the active version
	Images  int                 // training images
	// NewGood and NewDefective count decided frames that the active version was neither trained nor compared on.
	NewGood, NewDefective int
	Retracted             int            // training images whose decision was withdrawn or contradicted
	Proposal              *Report        // a version that waits for activation; nil: none
	HeldOut               models.HeldOut // of the active version; zero: unknown
}

// Request asks for the next version of a product. Operator decisions are always used.
type Request struct {
	Name  string
	By    string
	Grade string // standard or fine; empty: that of the active version
	Files []inspection.LabelledFile
}

// Outcome says whether learning made a version, or why not.
type Outcome string

// The outcomes. Only those that are Proposed leave a version in the repository.
const (
	OutcomeBetter       Outcome = "better"
	OutcomeTradeOff     Outcome = "trade_off"     // fewer held-out errors, but it misses defects that are found today
	OutcomeExtended     Outcome = "extended"      // not better, but it has new files, classes or another grade
	OutcomeCorrected    Outcome = "corrected"     // not better, but free of images whose decision was retracted
	OutcomeRecalibrated Outcome = "recalibrated"  // not better, but nearer to the review share
	OutcomeAwaitsReview Outcome = "awaits_review" // not better so far; it calls passed parts that wait for review
	OutcomeNotBetter    Outcome = "not_better"
	OutcomeLosesDefects Outcome = "loses_defects"
	OutcomeTooFew       Outcome = "too_few"
)

// Proposed reports whether the candidate may be activated.
func (o Outcome) Proposed() bool {
	return o == OutcomeBetter || o == OutcomeTradeOff || o == OutcomeExtended || o == OutcomeCorrected ||
		o == OutcomeRecalibrated
}

// Report describes one attempt to learn from operator decisions.
type Report struct {
	Outcome   Outcome     `json:"outcome"`
	Base      string      `json:"base"`      // the version that was active
	Version   string      `json:"version"`   // the new one; empty unless it is proposed
	Operators []string    `json:"operators"` // whose decisions were added
	Added     FrameCounts `json:"added"`     // to the training images
	// training images removed because their decision was withdrawn or contradicted
	Retracted int          `json:"retracted"`
	Disputed  int          `json:"disputed"`  // frames not used: a decision on the same part contradicts them
	Unusable  int          `json:"unusable"`  // frames not used: the image is gone, or no model could judge it
	HeldOut   FrameCounts  `json:"held_out"`  // added frames of new parts, which the candidate scores out of fold
	Confirmed int          `json:"confirmed"` // all defective frames that were judged, held out or not
	Passed    int          `json:"passed"`    // sampled frames that passed and were never reviewed
	Active    VersionScore `json:"active"`
	Candidate VersionScore `json:"candidate"`
	// Lost lists the defective images that only the candidate passes.
	Lost []ImageLabel `json:"lost,omitempty"`
	// Outliers were added as good although they are unlike most training images.
	Outliers []ImageLabel `json:"outliers,omitempty"`
	// Doubtful lists the labels that the candidate contradicts, the most doubtful first.
	Doubtful []ImageLabel `json:"doubtful,omitempty"`
	Notes    []string     `json:"notes,omitempty"` // about files that were not learned, or that the recipe refuses

	Grade      string   `json:"grade"`
	Classifier bool     `json:"classifier"`        // it has one beside the nearest-neighbour score
	Classes    []string `json:"classes,omitempty"` // that it names
	// Threshold is the score, on the scale that training proposed, that the candidate's graph maps to 0.5.
	Threshold float64 `json:"threshold"`
	// ReviewShare, 0..1, of the line's latest LineParts caps it. Without those, it applies to the first version's images.
	ReviewShare float64 `json:"review_share"`
	LineParts   int     `json:"line_parts"`
	InReview    int     `json:"in_review"` // frames that had passed, that it calls, and that wait for review
	// Expected are the errors at that threshold on all training images, each scored out of fold. Escapes count only
	// defective parts that no model has selected.
	Expected inspection.ErrorRates `json:"expected"`
	// RejectAt is above the scores of all held-out good parts, or NeverReject if too few defects are known.
	RejectAt float64                 `json:"reject_at"`
	Changes  []inspection.RuleChange `json:"changes,omitempty"` // that activation makes to recipes

	// Replays are the ids of those that compared the candidate with the active version.
	Replays []string `json:"replays,omitempty"`
	Draft   string   `json:"draft,omitempty"` // has Version and Changes; empty unless it is proposed
}

// ImageLabel names a labelled image for a person to look at.
type ImageLabel struct {
	Result    inspection.ResultID `json:"result,omitempty"` // empty for a file
	Name      string              `json:"name,omitempty"`   // of a file, or of a training image within the active version
	Defective bool                `json:"defective"`
	Score     float64             `json:"score"` // by the candidate, 0..1
}

// FrameCounts counts frames by their operator's decision.
type FrameCounts struct {
	Good      int `json:"good"`
	Defective int `json:"defective"`
}

// VersionScore is how one version judged the frames of a Report.
type VersionScore struct {
	FalseCalls   int `json:"false_calls"`   // of HeldOut.Good
	Missed       int `json:"missed"`        // of HeldOut.Defective
	Found        int `json:"found"`         // of Confirmed
	PassedCalled int `json:"passed_called"` // of Passed
	// CallRate estimates the share, 0..1, of the line's parts without a confirmed defect that are called.
	CallRate float64 `json:"call_rate"`
	Parts    int     `json:"parts"` // behind CallRate; 0: it is unknown
}

// NewProduct asks for a model and a recipe from images of good and bad parts.
type NewProduct struct {
	Name           string
	Grade          string // standard or fine; empty, and no Size: teaching chooses both
	Size           int    // side of the model's input, px; 0: the grade's default
	Files          []inspection.ImageFile
	Results        []inspection.ResultID // recorded frames, taken after Files
	Labels         []SampleLabel         // an image without one shows a good part
	CycleTime      time.Duration         // see teach.Request
	ReviewShare    float64               // see teach.Request
	Ignore         []inspection.Box      // px of the frame
	Outline        []inspection.Point    // px of the frame; what lies outside its convex hull is ignored too
	Job            string                // an idempotency key, see jobs; may be empty
	AddToTestSet   bool                  // for TeachTool; Create always does that
	DryRun         bool                  // only screen the images
	Evaluate       bool                  // teach and report, but save nothing
	AcceptWarnings bool
	AcceptHidden   bool   // Ignore may hide most of the images, see TaughtProduct.Hidden
	By, Peer       string // the requester's name and network address
}

// TaughtProduct is the response to NewProduct.
type TaughtProduct struct {
	Model  inspection.ModelRef    // zero if nothing was saved
	Report *worker.Report         // nil after a dry run
	Recipe string                 // its YAML
	Images []worker.ScreenedImage // in the order of the request
	Notes  []string               // remaining steps for the user
	// Hidden is the share, 0..1, of the images that the regions hide, if that needs NewProduct.AcceptHidden; else 0.
	Hidden float64
}
