package inspection

import (
	"bytes"
	"maps"
	"time"
)

// Recipe is one revision of a product's inspection settings: which model to run, what counts as a defect, and which
// verdict to give if a frame cannot be judged. It is parsed by package inspection/recipe. After that it is read-only
// and may be shared by goroutines.
type Recipe struct {
	Name     string
	Revision int
	Digest   string // Digest is the hex-encoded SHA-256 of the recipe's YAML and template images.
	Number   uint16 // the number by which a PLC selects the recipe, or 0

	// Noun maps a language tag to the word that the review page uses for a part. The default is "part".
	Noun map[string]string

	// Model selects the model that inspects the whole image. It is zero if the recipe has Tools.
	Model     ModelSelector
	Reference ReferenceSpec
	Image     ImageLimits
	Tiling    Tiling
	// Classifier is set instead of Classes if Model is a taught classifier.
	Classifier *ClassifierRules
	// Detector is set if Model is a taught detector.
	Detector DetectorUse
	Objects  DetectorRules // Objects is zero unless Model is a taught detector that counts.

	// Belt is nil unless the parts move past a camera without a trigger. The recipe's images are then windows.
	Belt *Belt

	// CameraSettings contains settings such as exposure for each view. The key "*" covers all other views. Use
	// SettingsFor to look up a view.
	CameraSettings map[string]CameraSettings

	// PxPerMM is the image scale, keyed by view, with "*" for all other views. Sizes in mm cannot be used without it.
	PxPerMM map[string]float64
	// PxPerMMOrigin says where each entry of PxPerMM was measured: OriginFile, or a camera's full name. An entry is
	// missing if the recipe does not say.
	PxPerMMOrigin map[string]string

	Regions []Region
	// Classes maps each of the model's labels to a rule. The key "*" covers all other labels. Classes is empty if the
	// recipe has Tools.
	Classes map[string]ClassRule
	// Tools is keyed by tool name. If it is empty, Model and Classes act as a single tool on the whole image.
	Tools map[string]Tool
	// PLCValues lists up to MaxPLCValues values that a PLC receives with each verdict. A zero entry leaves its position
	// unused.
	PLCValues []ValueRef

	// Calibration names the camera calibration that this product requires. The value NoCalibration disables
	// calibration. If the field is empty, the node decides whether to use DefaultCalibration.
	Calibration string
	// Imported is true for a recipe from another plant. Its camera-specific settings, such as the scale, must be
	// confirmed with a known part before use.
	Imported bool

	// ViewUnits is for parts that consist of several pieces, such as a panel of boards. It maps each view to the name
	// of the piece in that view.
	ViewUnits map[string]string

	ReportAt float64 // ReportAt is the lowest score, from 0 to 1, at which a detection is stored.
	// MaxCandidates limits how many detections are stored besides those that count as defects.
	MaxCandidates int
	// MaxDefects makes a frame FAIL if it has more defects than this. The value 0 means no limit.
	MaxDefects int
	// MinIgnoredScore applies to a softmax classifier. A frame passes only if the scores of the good (ignored) classes
	// add up to at least this value. The range is 0 to 1, and 0 means no limit.
	MinIgnoredScore float64

	// Views names the images that each part needs, such as "top" and "bottom". If it is empty, one frame is enough.
	Views []string
	// PartTimeout is how long to wait for a part's remaining frames after the first has arrived.
	PartTimeout time.Duration
	// Budget is the time allowed from receiving a frame to its verdict, unless the frame has its own budget.
	Budget time.Duration
	// Fallback is the verdict for a frame that is not judged in time. It is FAIL, REVIEW or UNDETERMINED.
	Fallback Verdict
	Keep     KeepPolicy
	// SpotCheckEvery sends a random sample of passed frames to an operator. For example, 100 samples one frame in 100
	// on average. The value 0 disables these spot checks. See SpotChecker.
	SpotCheckEvery int
	// EjectOnly keeps frames that fail for a called defect out of the review queue. See SkipsReview.
	EjectOnly bool
	// ReviewShare is the largest fraction of good parts (0 to 1) that may be sent to review. Assay uses it to choose
	// thresholds for the models that it trains. 0 means not set.
	ReviewShare float64

	// Challenge configures a regular test of each station with known good and bad parts. It is nil if there is no such
	// test.
	Challenge *Challenge

	// Release says which tests a change to this recipe must pass before it becomes active. If Release is nil, the
	// changed recipe only has to keep finding the defects that operators have confirmed.
	Release *ReleaseRule
	// Replaces optionally names an older recipe. This recipe inherits the older recipe's release rule and test images,
	// and the bindings of unchanged constants.
	Replaces string
	// FittedTo contains the ShortID of each labelled image that has chosen settings or limits of the recipe.
	FittedTo []string

	// OnlyStated makes tools check a printed lot, serial or date only if the frame supplies the expected value. It is
	// set for test images, which often lack these values.
	OnlyStated bool
}

// Ref returns the name, revision and digest that identify r in a judgement. The receiver may be nil.
func (r *Recipe) Ref() RecipeRef {
	if r == nil {
		return RecipeRef{}
	}
	return RecipeRef{Name: r.Name, Revision: r.Revision, Digest: r.Digest}
}

// SameReference reports whether two recipes prepare images in the same way. They must have the same templates,
// alignment and tiling, and crop the same regions for the same models.
func (r *Recipe) SameReference(other *Recipe) bool {
	return r.sameCrops(other) && r.Tiling == other.Tiling && r.Reference.Align == other.Reference.Align &&
		(!r.Reference.Align.Locates() ||
			r.Reference.MaxShiftPx == other.Reference.MaxShiftPx && r.Reference.Search.equal(other.Reference.Search)) &&
		maps.EqualFunc(r.Reference.Templates, other.Reference.Templates, func(a, b Template) bool {
			// Fall back to comparing the bytes, because a recipe built in code may lack digests.
			return a.Digest == b.Digest && (a.Digest != "" || bytes.Equal(a.Data, b.Data))
		})
}

// RecipeChange is a request to create a new revision of a recipe. The recipe's name is taken from the YAML.
type RecipeChange struct {
	YAML []byte
	// Templates must each have Key, Path and Format. If Data is empty, Digest refers to an image that is already
	// stored.
	Templates []Template
	// Base is the number of the revision that the author edited. If it is 0, SplitBase reads the number from the first
	// line of the YAML. A base is required unless the recipe is new.
	Base       int
	By, Reason string
	Subject    string // Subject is put before the reason in the audit log. It may be empty.
	Override   bool   // Override asks to make the change even if the release checks object. See draft.ReleaseRequest.
	// Accept names the bad images that the change may newly miss. See draft.ReleaseRequest.
	Accept []string
	// OnNotes receives the gate's notes once the change is committed. It may be nil.
	OnNotes func([]Problem)
}

// RecipeRequest asks to roll a recipe back, or to take it out of use.
type RecipeRequest struct {
	Name       string
	Base       int // Base is the revision that the requester believes to be active.
	By, Reason string
}

// ModelSelector names a model and optionally a version. A recipe writes it as "model" or "model@version".
type ModelSelector struct {
	Name    string
	Version string // Version is empty to select the active version.
}

// String writes the selector as the recipe's YAML does.
func (m ModelSelector) String() string {
	if m.Version == "" {
		return m.Name
	}
	return m.Name + "@" + m.Version
}

// Align says how a frame is lined up with its template before inference.
type Align uint8

// The alignment modes.
const (
	AlignNone Align = iota // no alignment
	// AlignTranslation measures the part's shift and undoes it, up to ReferenceSpec.MaxShiftPx.
	AlignTranslation
	AlignRigid // AlignRigid finds the part's position and angle, and cuts the part out in its upright position.
	// AlignSilhouette is like AlignRigid for a part without an exact shape, which it separates from the background.
	AlignSilhouette
)

// Locates reports whether the part is located in each frame and cut out, so that a judgement needs a Pose.
func (a Align) Locates() bool { return a == AlignRigid || a == AlignSilhouette }

var alignNames = [...]string{
	AlignNone:        "none",
	AlignTranslation: "translation",
	AlignRigid:       "rigid",
	AlignSilhouette:  "silhouette",
}

// String returns the name as the recipe's YAML writes it.
func (a Align) String() string { return enumName(alignNames[:], uint8(a), "Align") }

// ReferenceSpec contains the recipe's templates (images of a good part), and says how frames are aligned with them.
type ReferenceSpec struct {
	// Templates maps a file name without its extension to the template image. It is empty if no templates are used.
	Templates map[string]Template
	Align     Align
	// MaxShiftPx is how far the frame may be shifted from the template, in frame pixels. A larger shift gives
	// ReasonAlignment. For a located part, the shift is measured between their centres, and 0 means no limit.
	MaxShiftPx float64
	// UnseenMarginPx is the width of the template's border that may leave the frame with AlignTranslation. It is nil if
	// the recipe does not say, and no border may then leave it.
	UnseenMarginPx *float64
	Search         // used only if Align.Locates
}

// KeyFor returns the key of the template image to use for a frame that asks for `named`.
//
// A recipe with a locator and only one template uses that template whatever the frame asks for. This allows a recipe
// to be generated before it is known which key the camera will send. It is safe, because alignment fails if the
// template does not match the part. All other recipes return `named` unchanged.
func (s *ReferenceSpec) KeyFor(named string) string {
	if s.Align.Locates() && len(s.Templates) == 1 {
		for key := range s.Templates {
			return key
		}
	}
	return named
}

// Template is one template image as it was read when the recipe was parsed.
type Template struct {
	Key    string
	Path   string
	Format ImageFormat
	Data   []byte // the file's bytes; read-only
	Digest string // SHA-256 of Data, hexadecimal
}

// ImageLimits are the quality limits that an image must meet to pass. A nil bound does not limit.
type ImageLimits struct {
	// Size maps each view to its required image size. The key "*" covers all other views. A view without an entry may
	// have any size, unless the recipe has settings in pixels.
	Size             map[string]Size
	MinMean, MaxMean *float64 // MinMean and MaxMean limit the image's mean grey value, from 0 to 255.
	// MinContrast is the lowest allowed standard deviation of the grey values, from 0 to 255.
	MinContrast *float64
	// MinSharpness is the lowest allowed sharpness, measured as the variance of the grey image's Laplacian.
	MinSharpness *float64
	// MinSharpnessFromContrast is the contrast from which MinSharpness holds in full. See SharpnessShare.
	MinSharpnessFromContrast *float64
	// MaxSharpness refuses an image of noise, which is far sharper than any image of a part.
	MaxSharpness *float64
	// SharpnessScale is the factor by which an image of any format is shrunk before it is measured. If it is 0, the
	// image is measured as it was decoded for the model, which may be at a reduced size for a JPEG.
	SharpnessScale int
	// Profile refuses an image of another product.
	Profile *ProfileLimit
	// By default, an image that is identical to the camera's previous one passes no further part. RefuseRepeated is
	// true if the recipe states refuse_repeated: true, which also refuses a deliberate repeat and one for the same part.
	RefuseRepeated bool
	// AllowRepeated is true if the recipe states refuse_repeated: false, which switches the comparison off.
	AllowRepeated bool
}

// Tiling says how a large image is cut into tiles. The zero value disables tiling.
type Tiling struct {
	Width, Height int // tile size in frame pixels
	Overlap       int // minimum overlap of adjacent tiles, px
}

// Region is a named area of the image. Its polygon is normally in frame pixels. If the recipe aligns frames, the
// polygon is in pixels of the template image and moves with the part.
type Region struct {
	Name string
	// View limits the region to images of one view. If it is empty, the region applies to all images.
	View string
	// Exclude makes the recipe ignore defects that lie entirely inside this region. A region with neither Exclude nor
	// Tool is an include region. If there are include regions, a defect counts only if it touches one of them.
	Exclude bool
	Unit    string // Unit names the piece of the part that the region covers, such as one board of a panel.
	Polygon []Point
	// Tool names the entry of Recipe.Tools that inspects this region. It is empty if the region only includes or
	// excludes an area.
	Tool string
	// Demand names the only class of the tool's Classifier that passes in this region. It may be empty.
	Demand string
	// Each is set if the region stands for each object that another region finds. Polygon and View are then those of
	// that other region.
	Each *ObjectRule

	// The following fields are set only for a region that repeats in a grid. The parser creates one Region for each
	// cell of the grid.
	Offset Point // Offset is this cell's position relative to the first cell, in pixels and not rounded.
	// Divided is true if the grid's cells are pieces of one large area, and so may look different. If it is false, each
	// cell contains a copy of the same object.
	Divided bool
}

// NeverReject is a value for ClassRule.RejectAt that is above every possible score. A defect then gives at most REVIEW,
// and a person decides.
const NeverReject = 2

// ClassRule holds the thresholds, limits and metadata for one class of a model.
type ClassRule struct {
	// Ignore means that the class is not a defect. Its detections are only stored as evidence.
	Ignore   bool
	ReviewAt float64 // minimum score for REVIEW
	// RejectAt is the minimum score for FAIL, or NeverReject. It must not be below ReviewAt.
	RejectAt  float64
	MinSizePx float64 // the minimum length of the box's longer side, or 0
	// MinSizeMM is like MinSizePx, but in millimetres. It works only if Recipe.PxPerMM gives the image's scale.
	MinSizeMM float64
	// MaxCount is the most defects of this class that a frame may have. The value 0 means no limit.
	MaxCount int
	// Severity ranges from 1 (cosmetic) to 5 (a safety risk). It is used for sorting and statistics.
	Severity int
	Code     string            // the plant's defect code
	Labels   map[string]string // Labels maps a language tag, such as "en" or "zh-CN", to the class's display name.
	// Expect, if not nil, is how many objects of this class each region should contain. The objects themselves are not
	// defects, so setting Expect implies Ignore.
	Expect    *Count
	PresentAt float64 // PresentAt is the minimum score at which an object counts towards Expect.
	// Offered, if not nil, is a wider range that teaching has offered in place of Expect. Until a person accepts it, an
	// image that only the offered ranges admit gives REVIEW.
	Offered *Count
	// DoubtfulAt is the minimum score of a box that may be an object. A count gives REVIEW if such boxes would change its
	// verdict. The value 0 means that no box is doubtful.
	DoubtfulAt float64
}

// KeepPolicy says which images of PASS frames are kept. Images of all other frames are always kept.
type KeepPolicy struct {
	PassEvery int // PassEvery keeps every n-th PASS image of each camera. The value 1 keeps all, and 0 keeps none.
	// PassBytesPerSecond limits the rate at which each camera's PASS images are stored, averaged over a minute. The
	// value 0 means no limit.
	PassBytesPerSecond float64
	// Reduced keeps a compact copy (FormatReduced) of each PASS image that would otherwise be discarded. If the copy
	// would be no smaller, the original is kept instead.
	Reduced bool
}

// Rule returns the rule for a model label, and false if the recipe has none. For a recipe with tools, use Tool.Rule
// instead.
func (r *Recipe) Rule(class string) (ClassRule, bool) {
	return r.Tool("").Rule(class)
}

// Scale returns the pixels per millimetre of a view, and 0 when the recipe states none.
func (r *Recipe) Scale(view string) float64 {
	if s, ok := r.PxPerMM[view]; ok {
		return s
	}
	return r.PxPerMM["*"]
}

// HasNoToolFor reports whether the recipe has tools, but none of them inspects the given view.
func (r *Recipe) HasNoToolFor(view string) bool {
	return len(r.Tools) > 0 && (!r.knowsView(view) || len(r.ToolRegions(view)) == 0)
}

// DefaultPartTimeout is how long to wait for a part's frames if the recipe sets no part_timeout.
const DefaultPartTimeout = 30 * time.Second

// PartSpec says which frames are needed to inspect a part completely, and how long to wait for them.
type PartSpec struct {
	// Views names the required images, such as "top" and "bottom". If it is empty, one frame is enough.
	Views []string `json:"Views"`
	// Timeout is how long to wait for the remaining frames after the first has arrived. The value 0 means
	// DefaultPartTimeout.
	Timeout time.Duration `json:"Timeout"`
}

// PartSpec returns the recipe's requirements for a part, or the zero value for a nil recipe.
func (r *Recipe) PartSpec() PartSpec {
	if r == nil {
		return PartSpec{}
	}
	return PartSpec{Views: r.Views, Timeout: r.PartTimeout}
}
