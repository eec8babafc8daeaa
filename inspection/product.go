package inspection

import (
	"bytes"
	"math"
	"slices"
)

// Product is a taught model in use on a node, with counts of the operator decisions since its training.
type Product struct {
	Model   ModelRef // the active version
	Recipes []string // that follow the active version
	Images  int      // training images
	// NewGood and NewDefective count decided frames that the active version was neither trained nor compared on.
	NewGood, NewDefective int
	Retracted             int             // training images whose decision was withdrawn or contradicted
	Proposal              *LearningReport // a version that waits for activation; nil: none
}

// LearnRequest asks for the next version of a product. Operator decisions are always used.
type LearnRequest struct {
	Name  string
	By    string
	Grade string // standard or fine; empty: that of the active version
	Files []LabelledFile
}

// LabelledFile is an image with a label that the requester vouches for.
type LabelledFile struct {
	Name      string
	Defective bool
	Class     string                // of the defect; may be empty
	Boxes     []Box                 // around defects, px of the image; may be empty
	Read      func() (Image, error) // may be called more than once
}

// LearningOutcome says whether learning made a version, or why not.
type LearningOutcome string

// The outcomes. Only those that are Proposed leave a version in the repository.
const (
	OutcomeBetter       LearningOutcome = "better"
	OutcomeTradeOff     LearningOutcome = "trade_off" // fewer held-out errors, but it misses defects that are found today
	OutcomeExtended     LearningOutcome = "extended"  // not better, but it has new files, classes or another grade
	OutcomeCorrected    LearningOutcome = "corrected" // not better, but free of images whose decision was retracted
	OutcomeNotBetter    LearningOutcome = "not_better"
	OutcomeLosesDefects LearningOutcome = "loses_defects"
	OutcomeTooFew       LearningOutcome = "too_few"
)

// Proposed reports whether the candidate may be activated.
func (o LearningOutcome) Proposed() bool {
	return o == OutcomeBetter || o == OutcomeTradeOff || o == OutcomeExtended || o == OutcomeCorrected
}

// LearningReport describes one attempt to learn from operator decisions.
type LearningReport struct {
	Outcome   LearningOutcome `json:"outcome"`
	Base      string          `json:"base"`      // the version that was active
	Version   string          `json:"version"`   // the new one; empty unless it is proposed
	Operators []string        `json:"operators"` // whose decisions were added
	Added     FrameCounts     `json:"added"`     // to the training images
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
	// Expected are the errors at that threshold on all training images, each scored out of fold.
	Expected ErrorRates `json:"expected"`
	// RejectAt is above the scores of all held-out good parts, or NeverReject if too few defects are known.
	RejectAt float64      `json:"reject_at"`
	Changes  []RuleChange `json:"changes,omitempty"` // that activation makes to recipes

	// Replays are the ids of those that compared the candidate with the active version.
	Replays []string `json:"replays,omitempty"`
	Draft   string   `json:"draft,omitempty"` // has Version and Changes; empty unless it is proposed
}

// ImageLabel names a labelled image for a person to look at.
type ImageLabel struct {
	Result    ResultID `json:"result,omitempty"` // empty for a file
	Name      string   `json:"name,omitempty"`   // of a file, or of a training image within the active version
	Defective bool     `json:"defective"`
	Score     float64  `json:"score"` // by the candidate, 0..1
}

// RuleChange gives a class rule the thresholds that belong to a new model version.
type RuleChange struct {
	Recipe string     `json:"recipe"`
	Class  string     `json:"class"`
	From   Thresholds `json:"from"`
	To     Thresholds `json:"to"`
	// Widen means that the rule is renamed to "*", so that it covers the classes that the version names.
	Widen bool `json:"widen,omitempty"`
}

// FrameCounts counts frames by their operator's decision.
type FrameCounts struct {
	Good      int `json:"good"`
	Defective int `json:"defective"`
}

// VersionScore is how one version judged the frames of a LearningReport.
type VersionScore struct {
	FalseCalls   int `json:"false_calls"`   // of HeldOut.Good
	Missed       int `json:"missed"`        // of HeldOut.Defective
	Found        int `json:"found"`         // of Confirmed
	PassedCalled int `json:"passed_called"` // of Passed
	// CallRate estimates the share, 0..1, of the line's frames that are called without a confirmed defect.
	CallRate float64 `json:"call_rate"`
}

// NewProduct asks for a model and a recipe from images of good parts.
type NewProduct struct {
	Name           string
	Grade          string // standard or fine; empty: standard
	Size           int    // side of the model's input, px; 0: the grade's default
	Files          []ImageFile
	Results        []ResultID // recorded frames, taken after Files
	Ignore         []Box      // px of the frame
	DryRun         bool       // only screen the images
	AcceptWarnings bool
	AcceptHidden   bool   // Ignore may hide most of the images, see TaughtProduct.Hidden
	By, Peer       string // the requester's name and network address
}

// ImageFile is an uploaded JPEG or PNG. Read may be called more than once.
type ImageFile struct {
	Name string
	Read func() ([]byte, error)
}

// Image reads the file. One that is no PNG is taken for a JPEG, whose decoder refuses anything else.
func (f ImageFile) Image() (Image, error) {
	data, err := f.Read()
	im := Image{Format: FormatJPEG, Data: NewBuffer(nil, data)}
	if bytes.HasPrefix(data, []byte("\x89PNG")) {
		im.Format = FormatPNG
	}
	return im, err
}

// ImageWarning is a reason to look at a training image.
type ImageWarning string

// The warnings.
const (
	WarnUnusable    ImageWarning = "unusable"     // unreadable, blank or a copy; left out
	WarnOutlier     ImageWarning = "outlier"      // unlike the others, as an empty fixture is; left out
	WarnWouldPass   ImageWarning = "would_pass"   // an outlier that the model does not call
	WarnSamePart    ImageWarning = "same_part"    // seems to show the same part as another image
	WarnOtherLight  ImageWarning = "other_light"  // brightness or colour differs from most images
	WarnAnotherSize ImageWarning = "another_size" // than most images
)

// ScreenedImage is the result of comparing a training image with the others.
type ScreenedImage struct {
	Name      string
	Learned   bool
	Score     float64 // 0..1; from 0.5 it would be called
	Warnings  []ImageWarning
	Detail    string    // why it is unusable
	Heat      []float32 // scores over the whole image, row by row
	HeatWidth int
}

// TaughtProduct is the response to NewProduct.
type TaughtProduct struct {
	Model  ModelRef        // zero after a dry run
	Recipe string          // its YAML
	Images []ScreenedImage // in the order of the request
	Notes  []string        // remaining steps for the user
	// Hidden is the share, 0..1, of the images that the regions hide, if that needs NewProduct.AcceptHidden; else 0.
	Hidden float64
}

// Excludes reports whether the recipe accepts only frames of the given size, and excludes the box b in every view. The
// box is fixed in the frame, so a region that moves with the part must cover it at every allowed shift. With AlignRigid
// none can. A recipe that expects a class excludes nothing, since its count looks into exclude regions too.
func (r *Recipe) Excludes(frame Size, b Box) bool {
	for _, rule := range r.Classes {
		if rule.Expect != nil {
			return false
		}
	}
	for _, size := range r.Image.Size {
		if size != frame {
			return false
		}
	}
	if r.Reference.Align == AlignTranslation {
		shift := math.Round(r.Reference.MaxShiftPx)
		b = Box{
			X1: max(b.X1-shift, 0),
			X2: min(b.X2+shift, float64(frame.Width)),
			Y1: max(b.Y1-shift, 0),
			Y2: min(b.Y2+shift, float64(frame.Height)),
		}
	}
	return len(r.Image.Size) > 0 && r.Reference.Align != AlignRigid &&
		slices.ContainsFunc(r.Regions, func(g Region) bool {
			return g.Exclude && g.View == "" && g.covers(b)
		})
}
