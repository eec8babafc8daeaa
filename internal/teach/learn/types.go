package learn

import (
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Product describes a model that can be retrained, and how many dispositions have been made since its last training.
type Product struct {
	Model   inspection.ModelRef // the active version
	Recipes []string            // the recipes that use the active version
	Images  int                 // Images is the number of images on which the active version was trained.
	// NewGood and NewDefective count the reviewed frames that were not used to train or evaluate the active version.
	NewGood, NewDefective int
	// Retracted counts the training images whose label an operator has since withdrawn or contradicted.
	Retracted int
	// Proposal is the report on a retrained version that awaits activation. It is nil if there is no such version.
	Proposal *Report
	HeldOut  models.HeldOut // the active version's cross-validation counts; zero if unknown
}

// Request asks Service.Learn to retrain a model. Retraining uses the dispositions, plus any images in Files.
type Request struct {
	Name  string
	By    string
	Grade string // Grade is the model type, "standard" or "fine". If it is empty, the type stays the same.
	Files []inspection.LabelledFile
}

// Outcome says why a retrained model version was kept or discarded.
type Outcome string

// The outcomes of learning. The new version is kept only if Outcome.Proposed is true.
const (
	OutcomeBetter Outcome = "better"
	// OutcomeTradeOff means that the new version has advantages, but in cross-validation misses defects that the active
	// version finds.
	OutcomeTradeOff Outcome = "trade_off"
	// OutcomeExtended means that the new model version is no more accurate, but has newly uploaded training images, new
	// defect classes or a different type of model.
	OutcomeExtended Outcome = "extended"
	// OutcomeCorrected means that mislabelled training images were removed, although accuracy has not improved.
	OutcomeCorrected Outcome = "corrected"
	// OutcomeRecalibrated means that the new model version is no more accurate, but moves the share of flagged parts in
	// the direction of the target.
	OutcomeRecalibrated Outcome = "recalibrated"
	// OutcomeAwaitsReview means that the new version flags parts that had passed. Operators must review those parts to
	// show whether it is better.
	OutcomeAwaitsReview Outcome = "awaits_review"
	OutcomeNotBetter    Outcome = "not_better"
	OutcomeLosesDefects Outcome = "loses_defects"
	OutcomeTooFew       Outcome = "too_few"
)

// Proposed reports whether the retrained model version was kept and may be activated.
func (o Outcome) Proposed() bool {
	return o == OutcomeBetter || o == OutcomeTradeOff || o == OutcomeExtended || o == OutcomeCorrected ||
		o == OutcomeRecalibrated
}

// Report describes one attempt to retrain a model, and compares the new version (the candidate) with the active one.
type Report struct {
	Outcome Outcome `json:"outcome"`
	Base    string  `json:"base"` // the version that was active
	// Version is the new model version. It is empty if that version was discarded.
	Version string `json:"version"`
	// Operators names the people whose dispositions supplied new training labels.
	Operators []string    `json:"operators"`
	Added     FrameCounts `json:"added"` // frames added to the training images
	// Retracted counts the training images that were removed because their disposition was withdrawn or contradicted.
	Retracted int `json:"retracted"`
	// Disputed counts the frames that were left out because the dispositions on their part conflict.
	Disputed int `json:"disputed"`
	// Unusable counts the frames that were left out because the image is missing or could not be judged.
	Unusable int `json:"unusable"`
	// HeldOut counts the new training frames on which the two versions were compared by cross-validation.
	HeldOut FrameCounts `json:"held_out"`
	// Confirmed counts the known defective frames on which both versions were tested.
	Confirmed int `json:"confirmed"`
	// Passed counts the sampled production frames that passed inspection and were never reviewed.
	Passed    int          `json:"passed"`
	Active    VersionScore `json:"active"`
	Candidate VersionScore `json:"candidate"`
	// Lost lists the defective images that the active version finds but the new version misses.
	Lost []ImageLabel `json:"lost,omitempty"`
	// Outliers lists the images that were added as good although they look unlike most training images.
	Outliers []ImageLabel `json:"outliers,omitempty"`
	// Doubtful lists the images that the new version considers mislabelled, the most doubtful first.
	Doubtful []ImageLabel `json:"doubtful,omitempty"`
	// Notes contains messages for the user, for example why an uploaded file was not used for training.
	Notes []string `json:"notes,omitempty"`

	Grade string `json:"grade"`
	// Classifier is true if the new version includes a classifier that was trained on defective images.
	Classifier bool `json:"classifier"`
	// Classes lists the defect classes that the new model version recognises.
	Classes []string `json:"classes,omitempty"`
	// Threshold is the new model version's threshold, as a raw score. The model rescales its scores so that this value
	// becomes 0.5.
	Threshold float64 `json:"threshold"`
	// ReviewShare is the fraction of good parts that may get REVIEW at this Threshold. It was measured on LineParts
	// recent production parts or, if LineParts is 0, on the original training images.
	ReviewShare float64 `json:"review_share"`
	LineParts   int     `json:"line_parts"`
	// InReview counts the frames that had passed, but now await review because the new version flags them.
	InReview int `json:"in_review"`
	// Expected contains the new version's error rates, estimated by cross-validation. Defects that a model helped to
	// find are left out of the miss rate, because they are not a fair test.
	Expected inspection.ErrorRates `json:"expected"`
	// RejectAt is the suggested threshold for FAIL. It is above the cross-validation scores of all good parts. It is
	// NeverReject if too few defects are known.
	RejectAt float64                 `json:"reject_at"`
	Changes  []inspection.RuleChange `json:"changes,omitempty"` // the recipe changes that activation will make

	// Replays lists the IDs of the test runs that compared the two model versions on stored images.
	Replays []string `json:"replays,omitempty"`
	// Draft is the ID of the draft that would activate the new model version. It is empty if the version was discarded.
	Draft string `json:"draft,omitempty"`
}

// ImageLabel identifies a labelled image that a person should check.
type ImageLabel struct {
	Result    inspection.ResultID `json:"result,omitempty"` // Result is empty if the image is an uploaded file.
	Name      string              `json:"name,omitempty"`   // name of the uploaded file or stored training image
	Defective bool                `json:"defective"`
	// Score is the retrained model's anomaly score for the image, from 0 to 1.
	Score float64 `json:"score"`
}

// FrameCounts counts frames by their operator's disposition.
type FrameCounts struct {
	Good      int `json:"good"`
	Defective int `json:"defective"`
}

// VersionScore contains one model version's results in a Report's comparison.
type VersionScore struct {
	// FalseCalls is how many good frames the version flagged, out of Report.HeldOut.Good.
	FalseCalls int `json:"false_calls"`
	// Missed is how many defective frames the version passed, out of Report.HeldOut.Defective.
	Missed int `json:"missed"`
	// Found is how many known defective frames the version flagged, out of Report.Confirmed.
	Found int `json:"found"`
	// PassedCalled is how many previously passed frames the version flags, out of Report.Passed.
	PassedCalled int `json:"passed_called"`
	// CallRate is the estimated share (0..1) of production parts that this model version flags although they have no
	// confirmed defect.
	CallRate float64 `json:"call_rate"`
	// Parts is the number of parts on which CallRate was measured. It is 0 if the rate is unknown.
	Parts int `json:"parts"`
}

// NewProduct is a request to teach a model from the images of a product's collection.
type NewProduct struct {
	Name string // Name is the model's name, which for a new product is also that of the recipe.
	// Grade is the model type, "standard" or "fine". It is chosen automatically if both Grade and Size are unset.
	Grade string
	// IgnoreColour is the switch "Ignore colour". If it is nil, the model compares colours, unless its active version
	// was taught to ignore them.
	IgnoreColour *bool
	Size         int // Size is the side length of the model's input, in pixels. 0 selects a default.
	// Only has the IDs of the only images to teach from. If it is empty, all images for teaching are candidates.
	Only  []string
	items []inspection.TestItem // the images that were chosen from the collection
	// CycleTime is the time from one part to the next. It limits how slow the model may be.
	CycleTime time.Duration
	// ReviewShare is the fraction of a new product's good parts that may be sent to review. 0 selects a default.
	ReviewShare float64
	Ignore      []inspection.Box // areas to ignore, in px of the frame
	// Outline is an optional set of points around the part, in frame pixels. Everything outside their convex hull is
	// ignored.
	Outline []inspection.Point
	Align   teach.AlignOptions // Align says how the parts are located.
	// Job is an optional idempotency key. Repeating a request with the same key does not train again.
	Job string
	// DryRun only checks the images for problems such as outliers, and saves nothing.
	DryRun   bool
	By, Peer string // the requester's name and network address
}

// TaughtProduct is the response to NewProduct.
type TaughtProduct struct {
	Model  inspection.ModelRef     // zero if nothing was saved
	Report *worker.Report          // nil after a dry run
	Recipe inspection.RecipeChange // Recipe has the text and the templates of a new product's recipe.
	Items  []string                // Items has the IDs of the chosen images, in the order of teaching.
	Images []worker.ScreenedImage  // Images contains the result of checking each image, in the order of Items.
	Notes  []string                // remaining steps for the user
	// Classes contains the cross-validation of a classifier, and is nil for a surface model.
	Classes *assayv1.ClassReport
	// Changes has the thresholds that the recipe needs with the new version.
	Changes []inspection.RuleChange
	// RejectNotes says what becomes of the verdict FAIL with those thresholds. See Service.RejectNotes.
	RejectNotes []inspection.Problem
	// Hidden is the fraction of the image that is excluded from inspection, if that is more than half.
	Hidden float64
}
