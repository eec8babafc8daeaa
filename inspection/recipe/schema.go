package recipe

import (
	"reflect"
	"time"
)

// keysOf returns the yaml tags of the fields of struct T. The parser uses the tags as the list of allowed keys.
func keysOf[T any]() []string { return keysOfType(reflect.TypeFor[T]()) }

func keysOfType(t reflect.Type) (keys []string) {
	for f := range t.Fields() {
		keys = append(keys, f.Tag.Get("yaml"))
	}
	return keys
}

// Schema declares the keys that are allowed in a recipe file. Its field comments generate docs/reference/recipe.md.
// Files are never decoded into a Schema. The parser walks the YAML tree instead, so that each error has a line number
// and a remedy.
type Schema struct {
	// The name by which frames and job orders select the recipe. It must not contain slashes or colons. Required.
	Name string `yaml:"name"`
	// The number by which a PLC selects the recipe. No two active recipes may share one. Values: 1 to 65535. Default:
	// none.
	Number int `yaml:"number"`
	// The model to run. Write `name` for its active version, or `name@version` for a fixed version. Required unless
	// there are `tools`.
	Model string `yaml:"model"`
	// The recipe's template images, and how a frame is aligned with them. Default: the model takes no template.
	Reference referenceKeys `yaml:"reference"`
	// Image quality limits. Default: no limits.
	Image imageKeys `yaml:"image"`
	// The [exposure, gain or user set](../how-to/exposure.md) that each camera must use, as in `{"*": {exposure_us:
	// 800}}`. Each key is a name from `views`. The key `"*"` covers all other views. Default: the camera's own
	// settings.
	CameraSettings map[string]cameraKeys `yaml:"camera_settings"`
	// Gives each part on a [moving belt](../how-to/belt.md) one record, without a trigger. The recipe's images are then
	// windows around single parts. Default: each frame shows a part.
	Belt beltKeys `yaml:"belt"`
	// Cuts large images into tiles. Default: the model sees every image whole.
	Tiling tilingKeys `yaml:"tiling"`
	// The image scale, which is needed for sizes in mm. If views differ, write `view: number` lines, with `"*"` for all
	// other views. Before a gauge can use the scale with a camera, the scale must be [confirmed for that
	// camera](../how-to/known-part.md). Values: px/mm. Default: none.
	PxPerMM float64 `yaml:"px_per_mm"`
	// The [origin](../how-to/known-part.md#where-a-constant-holds) of `px_per_mm`. If views differ, write `view: origin`
	// lines with the keys of `px_per_mm`. Values: `file`, or a camera as `LINE/STATION/CAMERA`. Default: the scale
	// belongs to the first camera that uses it.
	PxPerMMOrigin string `yaml:"px_per_mm_origin"`
	// The name of the camera [calibration](../how-to/calibrate.md#products-of-different-heights) that gauges use instead
	// of `px_per_mm`. Gauges give UNDETERMINED on a camera that lacks this calibration. Without this key, a new product
	// uses the calibration named `default`, or `none` if it has `px_per_mm`. Values: a name, or `none`. Default: the
	// calibration that the product has used at that camera so far.
	Calibration string `yaml:"calibration"`
	// Marks a recipe that was imported from another plant. Its scales, colours and grey levels must then be confirmed
	// with a known part at each camera. Once the recipe has been active, removing this key has no effect.
	Imported bool `yaml:"imported"`
	// Areas of the image that are included, excluded or checked by a tool. Default: the whole image is inspected.
	Regions []regionKeys `yaml:"regions"`
	// A rule for each label of the model; `"*"` covers every other label. Required without `tools` or `sort`.
	Classes map[string]classKeys `yaml:"classes"`
	// The classes of a taught classifier, which gives the image exactly one class. This key takes the place of
	// `classes`. The answer is recorded under a region named `image`. Values: 2 to 20 classes.
	Sort []sortClassKeys `yaml:"sort"`
	// With `sort`, the verdict if two classes are close, or if the image is unlike the examples of its class. Values:
	// `REVIEW`, `FAIL`. Default: `REVIEW`.
	Unsure string `yaml:"unsure"`
	// Says that the model is a [taught detector](../how-to/detect.md), and what its boxes are for. Each class with
	// `expect` is recorded as the value `objects_CLASS`, under a region named `image`. Values: `count`, `defects`.
	// Default: teaching gives a surface model.
	Detector string `yaml:"detector"`
	// With `detector: count`, the rules for the detector's objects and for what lies between them. Teaching writes most
	// of them. Default: only the count of each class is checked.
	Objects detectorKeys `yaml:"objects"`
	// Named tools, used instead of `model` and `classes`. The keys of a tool depend on its kind. At most 256 regions
	// may have a tool. Default: one tool on the whole image.
	Tools map[string]toolKeys `yaml:"tools"`
	// Up to eight [measured values that the PLC receives](../how-to/plc.md#send-measured-values) with each verdict. The
	// first entry is value 0. Write `none` in place of an entry that you no longer need, so that the later values keep
	// their positions. Default: no values.
	PLCValues []plcValueKeys `yaml:"plc_values"`
	// The lowest score at which a detection is recorded in the result. Values: 0 to 1. Default: 0.05.
	ReportAt float64 `yaml:"report_at"`
	// How many detections are recorded in the result, in addition to the reported defects. Values: 0 to 10000. Default:
	// 100.
	MaxCandidates int `yaml:"max_candidates"`
	// A frame fails if it has more reported defects than this, counting all classes. Values: from 1. Default: no limit.
	MaxDefects int `yaml:"max_defects"`
	// The combined score that the ignored (good) classes of a softmax classifier must reach. A frame with a lower score
	// gets at least REVIEW. Write 0 to turn the check off. Values: score, 0 to 1. Default: 0.5.
	MinIgnoredScore float64 `yaml:"min_ignored_score"`
	// The names of the images that each part needs, such as `[top, bottom]`. The part is complete when all have
	// arrived. Default: any one frame completes the part.
	Views []string `yaml:"views"`
	// Which unit each view shows, as in `{left: 1, right: 2}`. Use this for a part with several units, such as a panel
	// of boards. Needs `views`.
	ViewUnits map[string]string `yaml:"view_units"`
	// How long to wait for the rest of a part's frames after the first has arrived. Values: 1s to 24h. Default: 30s.
	PartTimeout time.Duration `yaml:"part_timeout"`
	// The time allowed from receiving a frame to its verdict, unless the frame sets its own budget. Values: 1ms to 1h.
	// Required.
	Budget time.Duration `yaml:"budget"`
	// The verdict for a frame that was not inspected. PASS is refused. Values: `FAIL`, `REVIEW`, `UNDETERMINED`.
	// Default: `UNDETERMINED`.
	Fallback string `yaml:"fallback"`
	// Which images of PASS frames are kept. Images of all other frames are always kept.
	Keep keepKeys `yaml:"keep"`
	// The share of PASS frames that is sent to review, with their images. Frames are picked at random, with a
	// preference for high scores, and their parts are not put on hold. The key has no effect in a recipe without a
	// model. Values: `none`, `all`, `1/N`.
	SpotCheck string `yaml:"spot_check"`
	// Keeps frames that FAIL for a defect out of the review queue, for [a line that only ejects](../how-to/eject.md).
	// They stay failed, and can still be found and decided. REVIEW, holds, spot checks and frames that were not judged
	// still enter the queue. Nobody confirms the ejected defects, so add images of bad parts for the gate yourself.
	EjectOnly bool `yaml:"eject_only"`
	// The share of good parts that you are willing to review. When Assay trains a model, it uses this share to cap the
	// thresholds that it proposes. The key alone changes no verdict. Values: above `0%`, up to `50%`. Default: 10% of
	// the parts used for teaching (5% from 150 parts on), and later 5% of production parts.
	ReviewShare string `yaml:"review_share"`
	// The word that the web console uses for a part, by language tag, such as `{en: board, zh-CN: 板}`. Default: part.
	Noun map[string]string `yaml:"noun"`
	// How well a change to this recipe must do on test images before the change can become active. Default: no rule.
	Release releaseKeys `yaml:"release"`
	// The name of an earlier recipe whose release rule and test sets this recipe inherits. Constants that are
	// unchanged also keep their [bindings](../how-to/known-part.md#where-a-constant-holds). Default: none.
	Replaces string `yaml:"replaces"`
	// The labelled images that have [chosen settings or limits](../how-to/limits.md#counts-from-the-same-images) of the
	// recipe. The editor writes this key. It affects no verdict, but these images are no independent defects. Values: a
	// list of image ids, each shortened to its first and last six characters. Default: none.
	FittedTo []string `yaml:"fitted_to"`
	// A recurring test of each station with known good and bad parts. This section lists the parts and says when the
	// test is due.
	Challenge challengeKeys `yaml:"challenge"`
}

type cameraKeys struct {
	// The exposure time. Stating it turns the camera's automatic exposure off. Values: microseconds, 0.1 to 60000000.
	// Default: the user set's exposure time, or else the camera's own.
	ExposureUS float64 `yaml:"exposure_us"`
	// The gain. Stating it turns the camera's automatic gain off. Values: in the camera's unit, usually dB. Default: the
	// user set's gain, or else the camera's own.
	Gain float64 `yaml:"gain"`
	// A user set that is stored in the camera, such as `UserSet1`. The pixel format, region and trigger still come from
	// `cameras.yaml`. Default: none.
	UserSet string `yaml:"user_set"`
}

type referenceKeys struct {
	// The folder of template images, relative to the recipe file and inside its directory. Each `.png`, `.jpg` and
	// `.jpeg` file is a template. The template's key is the file name without the extension. Values: path. Required.
	Folder string `yaml:"folder"`
	// Where each template was taken, as in `{part: line-1/gauge/top}` or `{part: file}`. The editor copies this origin
	// to the constants that it takes from the template. This key does not affect verdicts. Values: `template: origin`
	// lines. Default: unknown.
	Origins any `yaml:"origins"`
	// How a frame is aligned with its template. `translation` measures the frame's shift and corrects it. `rigid`
	// locates the part by its edges at any angle, and cuts it out upright. `silhouette` does so for a part without an
	// exact shape, which it separates from the background. Values: `none`, `translation`, `rigid`, `silhouette`.
	// Default: `none`.
	Align string `yaml:"align"`
	// The largest accepted shift of the part. For a located part, this is the distance from the part's centre to the
	// centre of the frame, and must be at least 1. Values: px of the frame, 0 to 10000. Required with `align:
	// translation`.
	MaxShiftPx float64 `yaml:"max_shift_px"`
	// The width of the template's border that [a shift may move out of the image](../how-to/recipes.md#the-margin-of-a-shifted-part).
	// A defect in that border can go unseen. A part that is shifted further cannot pass, unless regions say that the
	// unseen strip does not matter. The key needs `align: translation`, and has no effect on tools, whose regions must
	// always be seen. Values: px, 0 to 10000. Default: 0, which allows a shift of 1 px. The status then asks for the key.
	UnseenMarginPx float64 `yaml:"unseen_margin_px"`
	// The largest accepted rotation of the part, in either direction. This key and the following keys need `align:
	// rigid` or `align: silhouette`. Values: degrees, 1 to 180. Default: 180.
	MaxAngleDeg float64 `yaml:"max_angle_deg"`
	// The share of the edges in `patterns` that must be found in the frame to locate the part. It needs `align:
	// rigid`. Values: 0.4 to 1. Default: 0.6.
	MinScore float64 `yaml:"min_score"`
	// The number of rotations at which the part looks the same, such as a gear's number of teeth. Write `round` if it
	// looks the same at every angle, so that only its position is found. A silhouette allows 1, 2 and `round`.
	// Values: 1 to 10000, or `round`. Default: 1.
	Symmetry any `yaml:"symmetry"`
	// The areas whose edges are used to locate the part, in px of the template. All areas have equal weight. They need
	// `align: rigid`. Default: the whole part.
	Patterns []areaKeys `yaml:"patterns"`
	// The outline of the part, in one or more pieces, in px of the template. With `align: rigid`, it must lie within
	// the frame. Default: the part fills the template.
	Mask []areaKeys `yaml:"mask"`
	// How far outside the mask the image is still inspected. Values: px, 0 to 1000. Default: 8.
	MaskMarginPx float64 `yaml:"mask_margin_px"`
	// The area in which the part's centre must lie, in px of the frame. The frame cannot pass if the window contains a
	// second object. Objects outside the window are ignored. Default: the whole frame.
	Window []areaKeys `yaml:"window"`
	// The areas that show the machine, in px of the frame. They are ignored when Assay looks for a second object.
	Fixtures []areaKeys `yaml:"fixtures"`
	// How much a pixel must differ from the background to belong to the silhouette, as a share of the part's contrast.
	// Lower it to include a pale piece of the part, and raise it to leave out a shadow. This key and the following keys
	// need `align: silhouette`. Values: 0.05 to 0.9. Default: 0.35.
	SilhouetteThreshold float64 `yaml:"silhouette_threshold"`
	// The limits of the silhouette's area with its holes filled, `[least, most]`. A part beyond them is inspected, but
	// cannot pass. Values: px of the frame. Default: within 15 % of the template's.
	AreaPx []float64 `yaml:"area_px"`
	// The limits of the silhouette's largest diameter, `[least, most]`. Values: px of the frame. Default: within 6 % of
	// the template's.
	LengthPx []float64 `yaml:"length_px"`
	// Hide the belt from surface models. Everything beyond a small margin around each frame's silhouette gets the
	// colour of that frame's background, unless it touches the part and has a sharp outline. Other tools see the
	// original pixels. Teach the model again after a change.
	PaintBackground bool `yaml:"paint_background"`
}

type areaKeys struct {
	// The key of the template to which the area applies. Default: every template.
	Template string `yaml:"template"`
	// The area as a rectangle, `[left, top, right, bottom]`. Values: px. Required without `polygon`.
	Box []float64 `yaml:"box"`
	// The area's corners in order, instead of `box`. Values: px. Required without `box`.
	Polygon [][]float64 `yaml:"polygon"`
}

type imageKeys struct {
	// The size that images must have. If views differ, write `view: [width, height]` lines, with `"*"` for all other
	// views. A recipe with settings in pixels needs either this key or a template. Values: `[width, height]` in px, or
	// `any`. Default: the size of the template.
	Size any `yaml:"size"`
	// Minimum mean brightness of the image. Values: grey value, 0 to 255. Default: no limit.
	MinMean float64 `yaml:"min_mean"`
	// Maximum mean brightness of the image. Values: grey value, 0 to 255. Default: no limit.
	MaxMean float64 `yaml:"max_mean"`
	// Minimum standard deviation of the grey image. Values: grey values, 0 to 255. Default: no limit.
	MinContrast float64 `yaml:"min_contrast"`
	// Minimum variance of the Laplacian of the grey image. Values: grey values squared. Default: no limit.
	MinSharpness float64 `yaml:"min_sharpness"`
	// Keeps an empty belt from being called blurred. In an image with less contrast than this, `min_sharpness` falls with
	// the square of the contrast. It does not apply at all if a finder or a taught count finds no object. Values: grey
	// values, 0 to 255. Default: `min_sharpness` holds for every image.
	MinSharpnessFromContrast float64 `yaml:"min_sharpness_from_contrast"`
	// Maximum variance of the Laplacian. It refuses an image of noise, in which a detector would find nothing. Values:
	// grey values squared. Default: no limit.
	MaxSharpness float64 `yaml:"max_sharpness"`
	// The factor by which each image is shrunk before it is measured, so that the limits mean the same for JPEG, PNG and
	// raw frames. Teaching and the editor write it with a limit of sharpness. The same image has another sharpness at
	// each scale, so set the limits again if you change it. Values: 1 to 8. Default: the scale at which the image is
	// decoded, which is 1 except for a large JPEG and a model with `decode: scaled`.
	SharpnessScale int `yaml:"sharpness_scale"`
	// The histogram of the product's images, which the node writes for a model that would pass another product. The
	// pixels are sorted from dark to bright into 16 equal groups, and each number is a group's mean grey level. Values:
	// 16 numbers, in per cent of the image's mean. Required with `max_profile_change`.
	GreyProfile []float64 `yaml:"grey_profile"`
	// How far an image's numbers may differ from `grey_profile` on average. Raise it if good images are refused, for
	// example those of a further view. 200 switches the check off. Values: 0 to 200. Default: 10.
	MaxProfileChange float64 `yaml:"max_profile_change"`
	// Whether an image that is identical to the camera's previous one is refused as
	// [frozen](../how-to/cameras.md#a-frozen-camera). The comparison ignores metadata. With `true`, it never passes.
	// Write `false` for a benchmark or a camera without noise. Default: refused, unless the sender states the same
	// serial and view again, or marks the repeat as deliberate.
	RefuseRepeated bool `yaml:"refuse_repeated"`
	// The limits that the recipe editor proposed from good images. The editor may change a limit again while it still has
	// the value listed here. This key does not affect verdicts. Values: `key: value` lines. Default: none.
	Proposed any `yaml:"proposed"`
}

type tilingKeys struct {
	// The side length of a square tile, or `[width, height]`. An image that fits in one tile is not tiled. Values: px
	// of the frame, 64 to 16384. Required.
	Size int `yaml:"size"`
	// Minimum overlap of adjacent tiles. Values: px of the frame, from 8 to half of the shorter side. Required.
	Overlap int `yaml:"overlap"`
}

type regionKeys struct {
	// The region's name, which must be unique. The name is recorded with each defect in the region. Required.
	Name string `yaml:"name"`
	// The view (side of the part) to which the region applies. Default: every view.
	View string `yaml:"view"`
	// Whether defects in the region are reported. If an image has any `include` regions, only defects that touch one of
	// them are reported. A defect wholly inside one `exclude` region is not reported. Values: `include`, `exclude`.
	// Required without `tool`.
	Kind string `yaml:"kind"`
	// The name of the tool in `tools` that checks the region.
	Tool string `yaml:"tool"`
	// If the tool has `sort`, the name of the only class that passes in this region. Default: every class that has
	// `pass: true`.
	Demand string `yaml:"demand"`
	// For a multi-unit part, the unit to which the region belongs, such as one board of a panel.
	Unit string `yaml:"unit"`
	// The region as a rectangle, `[left, top, right, bottom]`. Values: px of the frame. Required without `polygon`.
	Box []float64 `yaml:"box"`
	// The region's outline, as 3 to 1000 corners `[x, y]` in order. The origin is at the top left. Edges must not
	// cross. Values: px of the frame. Required without `box`.
	Polygon [][]float64 `yaml:"polygon"`
	// [Repeats the region](../how-to/assembly.md#repeat-a-region) in rows and columns. Each cell is a region of its own,
	// with a name such as `pocket-r2c3` for row 2, column 3. Default: one region.
	Repeat repeatKeys `yaml:"repeat"`
	// Makes the region stand for [each object](../how-to/objects.md) that another region finds. The region then has
	// no `box`, `polygon` or `view`, and its tool needs a model. Its values are `objects`, `failed_objects`,
	// `ignored_objects`, and one such as `objects_screw` for each class. Default: the region has a fixed place.
	Each eachKeys `yaml:"each"`
}

type eachKeys struct {
	// The name of the region that finds the objects. It must come earlier in the list, and its tool must be a count or
	// a detector. An object that is not found is not inspected. Required.
	Of string `yaml:"of"`
	// The largest number of objects in an image. An image with more is UNDETERMINED, and none of its objects is
	// checked. Values: 1 to 256. Required.
	Max int `yaml:"max"`
	// The smallest number of objects that passes. Write 0 if an image without objects may pass. A black or white
	// image never passes. Values: 0 to `max`. Default: 1.
	Min int `yaml:"min"`
	// The classes that a detector hands on, from the score `report_at`. They need `ignore` or `expect` in the
	// detector's rules, because they are no defects by themselves. Default: every class.
	Classes []string `yaml:"classes"`
	// The margin that is cut out with each object. Values: px, 0 to 1000. Default: 0.
	MarginPx float64 `yaml:"margin_px"`
	// The least size of a crop, as `[width, height]`. Small objects then keep their scale, instead of being enlarged
	// to fill the model's input. The crop of a larger object keeps these proportions. Values: px, 8 to 8192.
	// Default: the object's box with its margin.
	SizePx []int `yaml:"size_px"`
	// Turn each object so that its long axis is vertical. The finder must be a count, or a detector that gives rotated
	// boxes or masks.
	Upright bool `yaml:"upright"`
	// The sides at which a partly visible object is ignored, as in `[left, right]` for a belt whose frames overlap by
	// more than `max_length_px`. At any other side of the image or of the finder's region, such an object gives
	// REVIEW. Values: a list of `left`, `top`, `right`, `bottom`. Default: none.
	IgnoreBorder []string `yaml:"ignore_border"`
	// The length of the longest good object. A longer object at the border is never ignored. Values: px. Required
	// with `ignore_border`.
	MaxLengthPx float64 `yaml:"max_length_px"`
	// The ranges of a good object's measures, which teaching writes. An object outside a range gives REVIEW, even if the
	// model passes it. Default: any object.
	Ranges []rangeKeys `yaml:"ranges"`
}

type rangeKeys struct {
	// The number of the class under `sort` to which the entry applies, if that class passes. Values: 1 to 32767.
	// Default: all objects whose class has no entry of its own.
	Number int `yaml:"number"`
	// Under `objects`, the detector's class to which the entry applies. Default: all objects whose class has no entry of
	// its own.
	Class string `yaml:"class"`
	// The area within the object's outline, or else the area of its box. Values: `[low, high]` in square px. Default:
	// any area.
	AreaPx []float64 `yaml:"area_px"`
	// The largest diameter of the object's outline, or else the diagonal of its box. Values: `[low, high]` in px.
	// Default: any length.
	LengthPx []float64 `yaml:"length_px"`
	// The object's area divided by that of its convex hull. Two parts that touch have a lower solidity than one part. A
	// box always has 1. Values: `[low, high]`, 0 to 1. Default: any solidity.
	Solidity []float64 `yaml:"solidity"`
	// The area of the convex hull of what stands out within a taught detector's box. It shows a broken part, whose box
	// may be nearly whole. Only a detector with `objects.background` measures it. Values: `[low, high]` in square px.
	// Default: any area.
	SilhouettePx []float64 `yaml:"silhouette_px"`
	// The object's grey level, corrected for the light. Only a count with `find_only` and a detector with
	// `objects.background` measure it. Values: `[low, high]`, 0 to 255. Default: any grey level.
	Grey []float64 `yaml:"grey"`
}

type repeatKeys struct {
	// The number of rows. Row 1 is at the top. Values: 1 to 256. Default: 1.
	Rows int `yaml:"rows"`
	// The number of columns. Column 1 is at the left. Values: 1 to 256. Default: 1.
	Columns int `yaml:"columns"`
	// The distance from one column to the next, and from one row to the next. The region is the top left cell, and is
	// copied at these distances. Values: `[x, y]` in px, also fractions. Required without `overlap_px`.
	PitchPx []float64 `yaml:"pitch_px"`
	// Divides the region's box into equal cells that overlap by at least this much. Values: px, from 0 to half of a
	// cell. Required without `pitch_px`.
	OverlapPx int `yaml:"overlap_px"`
}

type sortClassKeys struct {
	// The name that is recorded for the class. It can be changed without teaching the model again. Required.
	Name string `yaml:"name"`
	// The number by which the model and a PLC know the class. Values: 1 to 32767. Required.
	Number int `yaml:"number"`
	// Whether the class passes. A region's `demand` overrides this key. Default: `false`.
	Pass bool `yaml:"pass"`
}

type classKeys struct {
	// Minimum score for REVIEW. Values: score, 0 to 1. Default: the same as `reject_at`, so that no score gives REVIEW.
	ReviewAt float64 `yaml:"review_at"`
	// Minimum score for FAIL. If only `review_at` is set, no score gives FAIL, and an operator decides. Values: score,
	// 0 to 1. Required without `review_at`, `ignore` or `expect`.
	RejectAt float64 `yaml:"reject_at"`
	// The smallest defect that is reported. The size of a defect is the longer side of its box, which may be upright or
	// rotated. Values: px of the frame. Default: any size.
	MinSizePx float64 `yaml:"min_size_px"`
	// An alternative to `min_size_px`, in millimetres. It needs `px_per_mm` for every view in `views`. Values: mm.
	// Default: any size.
	MinSizeMM float64 `yaml:"min_size_mm"`
	// The most defects of this class that a frame may have. A frame with more fails, even if each defect alone gives
	// only REVIEW. Values: from 1. Default: no limit.
	MaxCount int `yaml:"max_count"`
	// How serious the class is, for sorting and statistics. It does not change the verdict. Values: 1 (cosmetic) to 5
	// (safety). Default: 3.
	Severity int `yaml:"severity"`
	// The plant's defect code, which is recorded with each defect of the class.
	Code string `yaml:"code"`
	// Display names by language tag, as in `{en: open circuit, zh-CN: 开路}`. Default: the model's label.
	Label map[string]string `yaml:"label"`
	// Never treat this class as a defect. Its detections are still kept as evidence.
	Ignore bool `yaml:"ignore"`
	// How many objects of this class each region must contain. Any other number gives FAIL. This key cannot be combined
	// with thresholds. Values: a count, or a range such as `{min: 1, max: 4}`. Default: any number.
	Expect countKeys `yaml:"expect"`
	// A wider range that teaching has offered in place of `expect`, because its images differ. An image that only the
	// offered ranges admit gives REVIEW instead of FAIL. To accept the offer, move its value to `expect`. Values: as for
	// `expect`. Default: none.
	Offered any `yaml:"offered"`
	// The lowest score at which a detected object counts towards `expect`. Values: score, 0 to 1. Default: 0.5.
	PresentAt float64 `yaml:"present_at"`
	// The lowest score at which a box may be an object. If the boxes from this score up to `present_at` would change the
	// verdict of `expect`, the verdict is REVIEW. Values: score, `report_at` to `present_at`. Default: no box is doubtful.
	DoubtfulAt float64 `yaml:"doubtful_at"`
}

type countKeys struct {
	// The smallest allowed number of objects, if `expect` is a range. Default: 0.
	Min int `yaml:"min"`
	// The largest allowed number of objects, if `expect` is a range. Default: no limit.
	Max int `yaml:"max"`
}

// toolKeys declares the keys common to all kinds of tool. Kind-specific keys are declared in ToolKind.Keys.
type toolKeys struct {
	// The bit that represents this tool in the result sent to a PLC. Several tools may share a bit. Values: 0 to 31.
	// Default: the lowest free bit, in the order of the file.
	Bit int `yaml:"bit"`
	// The [origin](../how-to/known-part.md#where-a-constant-holds) of the tool's colour, grey levels, masters or size in
	// px. Every other camera needs a known part. Write a list if these constants come from different places. Values:
	// `file`, or a camera as `LINE/STATION/CAMERA`. Default: the constants belong to the first camera that uses them.
	Origin any `yaml:"origin"`
	// The values that the recipe editor proposed from good images. The editor marks a setting as proposed while it
	// still has the value listed here. This key does not affect verdicts. Values: `key: value` lines. Default: none.
	Proposed any `yaml:"proposed"`
	// The plant's [names for the tool's faults](../how-to/limits.md#name-the-faults). They do not affect verdicts or
	// defect classes. A tool with a model names its classes instead. Default: the built-in names.
	Faults faultsKeys `yaml:"faults"`
}

type faultsKeys struct {
	// The tool's main value, such as a diameter or a count, is below its lower limit.
	TooLow faultKeys `yaml:"too_low"`
	// The tool's main value is above its upper limit.
	TooHigh faultKeys `yaml:"too_high"`
	// The tool has found no edge to measure (`edge_not_found`), or no barcode to read (`code_unread`).
	NotFound faultKeys `yaml:"not_found"`
	// A gauge has found no level, because its box is full, so the level is too high. Default: the name of `not_found`.
	Full faultKeys `yaml:"full"`
	// A gauge has found no level, because its box is empty, so the level is too low. Default: the name of `not_found`.
	Empty faultKeys `yaml:"empty"`
}

type faultKeys struct {
	// Display names by language tag, as in `{en: Cap missing, zh-CN: 缺盖}`. Default: the built-in name.
	Label map[string]string `yaml:"label"`
	// The plant's defect code, which is recorded with each such defect.
	Code string `yaml:"code"`
}

type plcValueKeys struct {
	// The region in which the value is measured. For a repeated region, name one cell, such as `pocket-r2c3`. Required.
	Region string `yaml:"region"`
	// The name of a number that the region's tool measures, such as `diameter` or `class_number`. Required.
	Value string `yaml:"value"`
	// The view (side of the part) on which the value is measured. Set this key if the region applies to several of the
	// recipe's `views`. Default: the region's view.
	View string `yaml:"view"`
}

type keepKeys struct {
	// How many PASS images are kept for each camera. For example, `1/20` keeps every twentieth, and `1MB/s` keeps all
	// up to that rate, averaged over a minute. Values: `none`, `all`, `1/N`, a rate. Default: `none`.
	Pass string `yaml:"pass"`
	// Keeps a compact copy of each PASS image that would otherwise be discarded. The copy contains only the pixels that
	// the tools used. If that saves no space, the whole image is kept. Inspecting the copy again gives the same scores,
	// but a recipe that needs other pixels cannot judge it. Default: `false`.
	Reduced bool `yaml:"reduced"`
}

type releaseKeys struct {
	// How many defective images of a test set may be missed. Default: 0.
	MaxEscapes int `yaml:"max_escapes"`
	// The share of a test set's good images that may be wrongly flagged as defective. Values: `0%` to `100%`. Default:
	// no limit.
	MaxFalseCalls string `yaml:"max_false_calls"`
	// Who may release a change to the recipe. With `other`, it must be somebody other than the change's author. Values:
	// `any`, `other`. Default: `any`.
	Approver string `yaml:"approver"`
}

type challengeKeys struct {
	// How often a station must be tested with the known good and bad parts. The interval starts when the station passes
	// a test. Values: 1s to a year. Default: no interval.
	Every time.Duration `yaml:"every"`
	// Events after which the station must be tested again with the known parts. Give this key, `every`, or both.
	// Values: `changeover`, `release`.
	After []string `yaml:"after"`
	// How long production may continue once a test of the station is due. The time starts with the next part that is
	// inspected, and a changeover does not reset it. Values: 0s to 24h. Default: 15m, or a tenth of `every` if less.
	Grace time.Duration `yaml:"grace"`
	// What happens if the station is not tested in time. An alarm is always raised. With `stop`, the station is also
	// stopped. Values: `alarm`, `stop`. Default: `alarm`.
	Overdue string `yaml:"overdue"`
	// The known good and bad parts that test the station (challenge parts), listed by serial. There may be up to 32,
	// and at least one must be bad. Required.
	Parts map[string]challengePartKeys `yaml:"parts"`
}

type challengePartKeys struct {
	// The verdict that the station must give this known part. REVIEW counts as FAIL. Values: `PASS`, `FAIL`. Required.
	Verdict string `yaml:"verdict"`
	// The region in which the station must find the defect of this known bad part. Without this key, a defect anywhere
	// counts, with two exceptions. Faults in a barcode or 2D code do not count. If the recipe has a model, only defects
	// found by a model count. Values: a region's name. Default: any region.
	Region string `yaml:"region"`
	// The measurement in `region` that must be outside its limits on this known bad part. This ensures, for example,
	// that an oversize part fails for its size and not for dust. Values: a value's name, such as `diameter`. Default:
	// any defect in the region.
	Value string `yaml:"value"`
}
