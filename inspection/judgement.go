package inspection

import "time"

// JudgementKind says why a judgement was made, and so whether it affects the verdict. The zero value is
// JudgementPrimary.
type JudgementKind uint8

// The values of JudgementKind. All except JudgementRejudge affect the frame's effective verdict.
const (
	JudgementPrimary JudgementKind = iota // JudgementPrimary is the judgement that was used to answer the camera.
	JudgementLate                         // JudgementLate is a judgement that arrived after the deadline for the answer.
	// JudgementDuplicate is an extra judgement of the same frame. Either a second node also judged the frame, or the
	// camera resent it with a different image.
	JudgementDuplicate
	// JudgementRejudge comes from inspecting the stored image again later. This is done to search for wrongly passed
	// parts, or to apply a newly trained model.
	JudgementRejudge
)

var judgementKindNames = [...]string{
	JudgementPrimary:   "primary",
	JudgementLate:      "late",
	JudgementDuplicate: "duplicate",
	JudgementRejudge:   "rejudge",
}

// Counts reports whether a judgement of this kind affects the frame's effective verdict.
func (k JudgementKind) Counts() bool { return k != JudgementRejudge }

// String returns the kind's name.
func (k JudgementKind) String() string { return enumName(judgementKindNames[:], uint8(k), "Role") }

// ParseJudgementKind is the inverse of JudgementKind.String.
func ParseJudgementKind(s string) (JudgementKind, error) {
	i, err := parseEnum(judgementKindNames[:], s, "role")
	return JudgementKind(i), err
}

// MarshalText implements encoding.TextMarshaler.
func (k JudgementKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *JudgementKind) UnmarshalText(b []byte) (err error) {
	*k, err = ParseJudgementKind(string(b))
	return err
}

// Source says what produced a verdict. The zero value is SourceFallback: the frame was not judged.
type Source uint8

// The sources.
const (
	SourceFallback Source = iota // the node could not judge in time, or at all
	SourceModel                  // the recipe was applied to a model's complete output
	// SourceRule means that a rule decided instead of the model, for example because the image was too dark or was
	// resent too often.
	SourceRule
	SourceCamera   // SourceCamera means that the camera client used its own fallback verdict.
	SourceOperator // SourceOperator means that an operator decided.
)

var sourceNames = [...]string{
	SourceFallback: "fallback",
	SourceModel:    "model",
	SourceRule:     "rule",
	SourceCamera:   "camera",
	SourceOperator: "operator",
}

// String returns the source's name.
func (s Source) String() string { return enumName(sourceNames[:], uint8(s), "Source") }

// ParseSource is the inverse of Source.String.
func ParseSource(s string) (Source, error) {
	i, err := parseEnum(sourceNames[:], s, "source")
	return Source(i), err
}

// MarshalText implements encoding.TextMarshaler.
func (s Source) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Source) UnmarshalText(b []byte) (err error) {
	*s, err = ParseSource(string(b))
	return err
}

// Reason is the code for why a verdict is not PASS. The values are part of the API and the database: never rename one.
type Reason string

// The reasons.
const (
	ReasonNone   Reason = ""       // the model ran and found no defect
	ReasonDefect Reason = "DEFECT" // at least one defect was found
	ReasonCount  Reason = "COUNT"  // there are more defects than the recipe allows
	// ReasonContained means that the frame passed, but a containment later put it on hold as possibly defective.
	ReasonContained   Reason = "CONTAINED"
	ReasonImageLimits Reason = "IMAGE_LIMITS" // mean, contrast or sharpness out of the recipe's limits
	// ReasonRepeatedImage means that the image equals the previous one, so the camera is probably frozen.
	ReasonRepeatedImage Reason = "REPEATED_IMAGE"
	ReasonAlignment     Reason = "ALIGNMENT" // the part was not located, or is shifted too far
	// ReasonReference means that the frame's template is missing, or that the image does not resemble it.
	ReasonReference Reason = "REFERENCE"
	ReasonImage     Reason = "IMAGE" // the image is invalid or damaged
	// ReasonImageTooLarge means that the size in the image's header exceeds the node's limits.
	ReasonImageTooLarge Reason = "IMAGE_TOO_LARGE"
	// ReasonModelOutput means that a model's output is missing, has the wrong shape or is not finite.
	ReasonModelOutput   Reason = "MODEL_OUTPUT"
	ReasonUnknownClass  Reason = "UNKNOWN_CLASS"  // the model named a class for which the recipe has no rule
	ReasonUnknownRecipe Reason = "UNKNOWN_RECIPE" // the frame names a recipe that this node does not have
	// ReasonChangeover means that the image may have been taken while the station was assigned a different recipe.
	ReasonChangeover Reason = "CHANGEOVER"
	// ReasonArming means that the image cannot be matched to exactly one inspection request from the PLC.
	ReasonArming        Reason = "ARMING"
	ReasonModelNotReady Reason = "MODEL_NOT_READY" // the recipe's model is not loaded
	ReasonDeadline      Reason = "DEADLINE"        // no judgement in time
	ReasonOverloaded    Reason = "OVERLOADED"      // a queue was full
	// ReasonExpired means that the image arrived so late that retention has already deleted other results of its age.
	ReasonExpired Reason = "EXPIRED"
	// ReasonPoison means that the frame was delivered too many times without getting an answer.
	ReasonPoison      Reason = "POISON"
	ReasonConflict    Reason = "FRAME_CONFLICT" // the frame's key was already used for a different image
	ReasonNotRecorded Reason = "NOT_RECORDED"   // the store could not commit in time or is full
	// ReasonSourceGap means that the camera dropped the frame or skipped its sequence number.
	ReasonSourceGap Reason = "SOURCE_GAP"
	ReasonShutdown  Reason = "SHUTDOWN" // the node stopped before the frame was judged
	// ReasonStationStopped means that the station's challenge has failed or is overdue.
	ReasonStationStopped Reason = "STATION_STOPPED"
	// ReasonSetup means that the station was, or may have been, in setup mode when the image was taken or the verdict
	// was sent.
	ReasonSetup Reason = "SETUP"
	// ReasonCutOff means that this node may have missed changes, because it lost contact with the shared database while
	// another node could still reach it.
	ReasonCutOff Reason = "CUT_OFF"
	// ReasonUnconfirmed means that a tool has camera-specific settings (scale, offset, colour or grey levels) that
	// nobody has confirmed for this camera.
	ReasonUnconfirmed Reason = "UNCONFIRMED"
	// ReasonCameraSettings means that the image was not taken with the exposure, gain or user set of its recipe.
	ReasonCameraSettings Reason = "CAMERA_SETTINGS"
	// ReasonFinding means that the part has an unresolved defect, was judged bad, or is on hold.
	//
	// Like ReasonSerialConflict and ReasonSuspect, it comes from the part's history (see interlock.Veto), so it is
	// recorded on the part and not on the frame.
	ReasonFinding Reason = "FINDING"
	// ReasonSerialConflict means that the same serial was seen with a different GTIN or part number.
	ReasonSerialConflict Reason = "SERIAL_CONFLICT"
	// ReasonSuspect means that the part's verdict cannot be trusted, because the station later failed its challenge.
	ReasonSuspect Reason = "SUSPECT"
	// ReasonInvalid means that the frame's header is invalid. A streamed frame is then answered, but not recorded under
	// its key.
	ReasonInvalid  Reason = "INVALID"
	ReasonInternal Reason = "INTERNAL" // a fault inside the node
)

// Point is a position in pixels of the original frame, origin top left.
type Point struct {
	X float64 `json:"x"`
	Y float64 `json:"y"`
}

// Box is a rectangle in pixels of the original frame. X1, Y1 (top left) are inclusive; X2, Y2 are exclusive.
type Box struct {
	X1 float64 `json:"x1"`
	Y1 float64 `json:"y1"`
	X2 float64 `json:"x2"`
	Y2 float64 `json:"y2"`
}

// W returns the width in pixels.
func (b Box) W() float64 { return b.X2 - b.X1 }

// H returns the height in pixels.
func (b Box) H() float64 { return b.Y2 - b.Y1 }

// Candidate is one raw detection. Class is the model's label, Score its raw score in [0, 1].
type Candidate struct {
	Class string  `json:"class"`
	Score float64 `json:"score"`
	Box   Box     `json:"box"`
	Mask  *Mask   `json:"mask,omitempty"` // segmentation mask; nil if the model has none
	// TemplateBox and Polygon have the same meaning as in [Defect].
	TemplateBox *Box    `json:"template_box,omitempty"`
	Polygon     Polygon `json:"polygon,omitempty"`
}

// Defect is a detection after the recipe's rules have been applied. It counts against the part only if the field Called
// is true. Other detections are kept as evidence if their score reaches report_at.
type Defect struct {
	// ID numbers the defects of a judgement from 1. Defects with Called set come first, and the rest follow by
	// descending score.
	ID       int     `json:"id"`
	Class    string  `json:"class"`
	Code     string  `json:"code,omitempty"`
	Severity int     `json:"severity,omitempty"`
	Score    float64 `json:"score"` // the model's raw score
	Box      Box     `json:"box"`
	// BoxMM is Box in millimetres. It is nil unless the recipe sets px_per_mm for the view.
	BoxMM  *Box   `json:"box_mm,omitempty"`
	Region string `json:"region,omitempty"` // the recipe region that contains the defect
	// Unit says where the defect is if the part consists of several units, such as the boards of a panel.
	Unit   string `json:"unit,omitempty"`
	Called bool   `json:"called"`
	// Verdict is the verdict for this defect alone. It is FAIL or REVIEW if Called is true, and normally PASS
	// otherwise.
	Verdict Verdict `json:"verdict"`
	Mask    *Mask   `json:"mask,omitempty"` // segmentation mask; nil if the model has none
	Tool    string  `json:"tool,omitempty"` // the tool that found the defect, if the recipe has tools
	// TemplateBox is the defect's box with the part's shift and rotation undone, in pixels of the template image. It is
	// set if the part was located. Size and region checks use TemplateBox, because Box grows when the part is rotated.
	TemplateBox *Box `json:"template_box,omitempty"`
	// Count is set only if the defect is a wrong number of objects.
	Count *WrongCount `json:"count,omitempty"`
	// Polygon is the defect's rotated box in frame pixels, clipped to the area that the model saw. It is nil if the
	// model gives only upright boxes. Polygon lies within Box, and is used instead of Box to check size, regions and
	// overlap.
	Polygon Polygon `json:"polygon,omitempty"`
	// Value is the out-of-limits measurement of a ClassBelowLimit or ClassAboveLimit defect. Box then shows where it
	// was measured.
	Value *Value `json:"value,omitempty"`
	// Object is the ObjectResult.Number of the object of Region that has the defect, or 0 if there is no such object.
	Object int `json:"object,omitempty"`
	// Fill is FaultFull or FaultEmpty if the defect is a level that was not found, and the shades in Region show on which
	// side of Region the level lies. Otherwise it is empty.
	Fill Fault `json:"fill,omitempty"`
}

// ImageFacts contains measurements of a decoded image:
//   - Width and Height are in pixels.
//   - Mean and Contrast are the mean and standard deviation of the grey levels (0..255).
//   - Sharpness is the variance of the grey image's Laplacian.
//   - ShiftX and ShiftY are the offset from the reference image, in pixels. They are valid only if Aligned is true.
//   - Repeated is true if the image is identical to the camera's previous image.
type ImageFacts struct {
	Width     int     `json:"width"`
	Height    int     `json:"height"`
	Mean      float64 `json:"mean"`
	Contrast  float64 `json:"contrast"`
	Sharpness float64 `json:"sharpness"`
	// SharpnessScale is the factor by which the image was shrunk before it was measured. It is 0 if that is not known.
	SharpnessScale int `json:"sharpness_scale,omitempty"`
	// Profile is measured only for a recipe that limits it, and is not a part of the result.
	Profile GreyProfile `json:"-"`

	Aligned  bool    `json:"aligned,omitempty"`
	ShiftX   float64 `json:"shift_x,omitempty"`
	ShiftY   float64 `json:"shift_y,omitempty"`
	Repeated bool    `json:"repeated,omitempty"`
	// Pose is the part's position and rotation. It is nil unless the recipe has a locator that found the part.
	Pose *Pose `json:"pose,omitempty"`
	// Misshapen is true if the located part has a wrong length, area or outline, even if the judgement reports another
	// cause, such as a dark image.
	Misshapen bool `json:"misshapen,omitempty"`
	// IsWindow is true if the image is the window of a belt. PartIsCut is then BeltWindow.Cut.
	IsWindow  bool `json:"is_window,omitempty"`
	PartIsCut bool `json:"part_is_cut,omitempty"`
}

// Observation is an engine's output for one frame, and the input of Recipe.Judge. The zero value is judged
// UNDETERMINED.
type Observation struct {
	Completed bool // inference finished and all outputs were decoded
	// View is the frame's view. It selects the recipe's scale and regions.
	View  string
	Facts *ImageFacts // Facts contains the image's statistics. If it is nil, the frame cannot pass.
	// Compared is true if the frame was compared with its template image, which implies that their sizes match.
	Compared bool
	// InputMismatch explains why the image does not suit the model. It is empty if there is no problem.
	InputMismatch string
	// NotLocated explains why the part was not found, or why a region could not be cut out.
	NotLocated error
	// Misshapen describes what is wrong with the part's shape, such as its length. If it is set, the part cannot pass,
	// but its defects are still reported.
	Misshapen error
	// Lighting says how the lighting differs from the training images. It becomes Judgement.LightingNote.
	Lighting string
	// Candidates lists the model's detections. It includes at least those whose score reaches the recipe's report_at.
	Candidates []Candidate
	// Distributions contains a softmax classifier's score for every class, however low. There is one list for each
	// tile, or a single list if the frame is not tiled. For other models, the lists are missing or empty.
	Distributions [][]Candidate
	// Sorted is the answer of a taught classifier. It is zero for other kinds of model.
	Sorted SortAnswer
	// AnomalyLabels lists the classes that an anomaly model can report. It is nil for other kinds of model.
	//
	// A recipe may expect an object whose class is not in this list, such as "screw". The model cannot report that
	// object, so it counts as present if its region looks like the training images. See Presence.
	AnomalyLabels []string
	// CrossClassIoU removes duplicate detections. If two detections of different classes have an intersection over
	// union above this value, only one is kept. The recipe's rules for each class are applied first. Zero keeps both.
	CrossClassIoU float64
	// Classifies is true if the model is a classifier, whose candidates all have the box of the whole input.
	Classifies bool
	// InputPixel is the width and the height of one pixel of the model's input, in pixels of the frame. It is set for a
	// region's model.
	InputPixel Point
	// TruncationScore is set if the model's list of detections was cut off. Detections up to this score may be missing.
	// It is 0 if the list is complete.
	TruncationScore float64
	// Heatmap is the anomaly map, if any. It is kept as evidence and does not affect the verdict.
	Heatmap *Heatmap
	// Regions contains what the tool of each region observed, keyed by region name. A nested Observation uses only
	// Output and the fields that a model fills in, such as Candidates and Heatmap.
	Regions map[string]Observation
	// Objects is the result of Recipe.ObjectsOf for a region with an ObjectRule. OfObjects has the same length, and
	// contains the model's output for each of these objects.
	Objects   []Object
	OfObjects []Observation

	Output  any      // the output of Checker.Run for one region
	Stated  Identity // Stated contains the serial number and lot that were sent with the frame.
	PxPerMM float64  // PxPerMM is the recipe's scale for this view. It is provided for Checker.Judge.
	// Marking tells Checker.Judge which serial, lot and date should be printed on the part. The engine sets
	// Marking.Time and Marking.Expiry, and the recipe fills in the rest.
	Marking Marking
}

// Ruling is the verdict that Recipe.Judge gives a frame, with the defects and explanations behind it.
type Ruling struct {
	Verdict Verdict
	// Source is SourceRule if some problem, such as a dark image, prevented a full inspection. Otherwise it is
	// SourceModel.
	Source Source
	Reason Reason
	// Detail explains the verdict to a person. For PASS, it is empty or contains only a note on the lighting.
	Detail string
	// LightingNote has the same meaning as in [Judgement].
	LightingNote string
	// Cause has the same meaning as in [Judgement].
	Cause Problem
	// Misshapen has the same meaning as in [ImageFacts].
	Misshapen bool
	// Defects starts with the defects that count against the part. Up to max_candidates other detections follow.
	Defects []Defect
	Heatmap *Heatmap // copied from the Observation
	// Regions contains the result of each region that has a tool. Ruling.Judgement later fills in their Model fields.
	Regions []RegionResult
	Codes   []CodeReading
	// Refusals maps region names to the reason why the region could not be judged. Detail includes only the first few
	// reasons.
	Refusals map[string]string
}

// Timings are the durations of a frame's processing steps, on the judging node's monotonic clock. Zero means that the
// step did not happen.
type Timings struct {
	// Receive is the time from the arrival of the last byte to the start of processing.
	Receive time.Duration `json:"receive_ns,omitempty"`
	Queue   time.Duration `json:"queue_ns,omitempty"`  // Queue is the time spent waiting for a worker.
	Decode  time.Duration `json:"decode_ns,omitempty"` // Decode is the time to decode the image.
	// ComputeInput is the time to convert the pixels to the model's input tensor.
	ComputeInput time.Duration `json:"compute_input_ns,omitempty"`
	ComputeInfer time.Duration `json:"compute_infer_ns,omitempty"` // running the neural network
	// ComputeOutput is the time to decode the network's outputs and apply the recipe.
	ComputeOutput time.Duration `json:"compute_output_ns,omitempty"`
	// Forward is the round-trip time to the peer node that judged the frame, minus the peer's processing time.
	Forward time.Duration `json:"forward_ns,omitempty"`
	Commit  time.Duration `json:"commit_ns,omitempty"` // writing the result to disk
}

// RecipeRef identifies the recipe revision that was applied.
type RecipeRef struct {
	Name     string `json:"name"`
	Revision int    `json:"revision"`
	Digest   string `json:"digest"` // Digest is the hex-encoded SHA-256 of the recipe's YAML and template images.
}

// Judgement is the verdict from one inspection of a frame, with the evidence for it. A stored judgement is never
// changed.
type Judgement struct {
	Kind    JudgementKind `json:"role"`
	Verdict Verdict       `json:"verdict"`
	Source  Source        `json:"source"`
	Reason  Reason        `json:"reason,omitempty"`
	Detail  string        `json:"detail,omitempty"`
	Defects []Defect      `json:"defects,omitempty"`
	Heatmap *Heatmap      `json:"heatmap,omitempty"`
	// Cause says why the recipe could not judge all of the image, such as TOO_DARK. It is also set if a defect fails
	// the frame nevertheless. Its parameter "region" is set if the cause lies in a region. Detail has the text.
	Cause Problem `json:"cause,omitzero"`
	// LightingNote says how the lighting differs from the model's training images, and is empty if it does not. Detail
	// ends with the same text. The note affects no verdict.
	LightingNote string `json:"lighting_note,omitempty"`
	// Regions contains the result for each region that a tool inspects, in the recipe's order.
	Regions []RegionResult `json:"regions,omitempty"`
	Facts   *ImageFacts    `json:"facts,omitempty"`
	Model   ModelRef       `json:"model"`
	Recipe  RecipeRef      `json:"recipe"`
	Node    string         `json:"node"`
	// Device is the Device.ID on which the models ran, or "" if none ran. See JoinDevices for several devices.
	Device string `json:"device,omitempty"`
	// Variant names the graph of the model that ran, such as "default" or "int8". The names for several models are
	// joined by ModelSeparator, in the order of Model.
	Variant string    `json:"variant,omitempty"`
	Timings Timings   `json:"timings"`
	At      time.Time `json:"at"` // wall clock; for display only
	// SpotCheck marks a passed frame that was sampled for operator review. The part is not put on hold. See
	// SpotChecker.
	SpotCheck bool `json:"spot_check,omitempty"`
	// SpotCheckChance is the probability, 0..1, of the frame being sampled as a spot check. It is set even if the frame
	// was not sampled.
	SpotCheckChance float64 `json:"spot_check_chance,omitempty"`
	// EjectOnly marks a FAIL for a called defect that needs no review, because the recipe has the key eject_only. The
	// mark is not a disposition, and changes no verdict. See Recipe.SkipsReview.
	EjectOnly bool `json:"eject_only,omitempty"`

	Codes []CodeReading `json:"codes,omitempty"` // Codes lists the barcodes that tools read in the frame.

	// Reduced is a compact copy of the frame (see FormatReduced), or nil. The engine uses this field to hand the copy
	// to the image store.
	Reduced []byte `json:"-"`
}

// Called returns the defects that count against the part. It omits the detections that are kept only as evidence.
func (j Judgement) Called() []Defect {
	n := 0
	for n < len(j.Defects) && j.Defects[n].Called {
		n++
	}
	return j.Defects[:n]
}
