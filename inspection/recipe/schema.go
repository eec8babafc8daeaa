package recipe

import (
	"reflect"
	"time"
)

// keysOf returns the keys that the parser allows in a mapping of Schema.
func keysOf[T any]() []string { return keysOfType(reflect.TypeFor[T]()) }

func keysOfType(t reflect.Type) (keys []string) {
	for f := range t.Fields() {
		keys = append(keys, f.Tag.Get("yaml"))
	}
	return keys
}

// Schema declares the keys of a recipe file. The parser allows only these, and docs/reference/recipe.md is generated
// from their comments. No file is decoded into it, because the parser reports each fault with its line and a remedy.
type Schema struct {
	// The name by which frames and job orders select the recipe. Without slashes and colons. Required.
	Name string `yaml:"name"`
	// The number by which a PLC selects the recipe. No two active recipes may share one. Values: 1 to 65535. Default:
	// none.
	Number int `yaml:"number"`
	// `name`: the active version of the model. `name@version`: that one. Required unless there are `tools`.
	Model string `yaml:"model"`
	// The recipe's template images, and how a frame is aligned with them. Default: the model takes no template.
	Reference referenceKeys `yaml:"reference"`
	// Image quality limits. Default: no limits.
	Image imageKeys `yaml:"image"`
	// Cuts large images into tiles. Default: the model sees every image whole.
	Tiling tilingKeys `yaml:"tiling"`
	// The scale, which sizes in mm need. Write `view: number` lines if views differ, with `"*"` for every other view.
	// A gauge uses it only at [the cameras for which it is confirmed](../how-to/gauging.md#confirm-with-a-known-part).
	// Values: px/mm. Default: none.
	PxPerMM float64 `yaml:"px_per_mm"`
	// Which of its camera's [calibrations](../how-to/gauging.md#products-of-different-heights) a gauge uses in place of
	// `px_per_mm`. At a camera without it, the gauge is UNDETERMINED. Values: a name, or `none`. Default: what the
	// product has used at that camera so far; for a new product `none` if it has `px_per_mm`, and otherwise `default`.
	Calibration string `yaml:"calibration"`
	// An import sets this key. The recipe's scales, colours and grey levels then hold for no camera until a known part
	// confirms them. Removing the key after the first release changes nothing.
	Imported bool `yaml:"imported"`
	// Areas that say where defects count, or which tool checks them. Default: the whole image counts.
	Regions []regionKeys `yaml:"regions"`
	// A rule for each label of the model; `"*"` covers every other label. Required unless there are `tools`.
	Classes map[string]classKeys `yaml:"classes"`
	// Tools by name, instead of `model` and `classes`. Each has the keys of one kind. At most 256 regions may have one.
	// Default: one tool on the whole image.
	Tools map[string]toolKeys `yaml:"tools"`
	// The lowest score at which a candidate is kept as evidence. Values: 0 to 1. Default: 0.05.
	ReportAt float64 `yaml:"report_at"`
	// Candidates kept beyond the called defects. Values: 0 to 10000. Default: 100.
	MaxCandidates int `yaml:"max_candidates"`
	// More called defects than this in one frame, of all classes together, is FAIL. Values: from 1. Default: no limit.
	MaxDefects int `yaml:"max_defects"`
	// A frame is at least REVIEW if the ignored classes of a softmax classifier together score less. 0: no limit.
	// Values: score, 0 to 1. Default: 0.5.
	MinIgnoredScore float64 `yaml:"min_ignored_score"`
	// The views that make a part complete. Default: any one frame does.
	Views []string `yaml:"views"`
	// The unit that a whole view shows, as in `{left: 1, right: 2}`. Needs `views`.
	ViewUnits map[string]string `yaml:"view_units"`
	// How long the frames of a part are waited for, from its first one on. Values: 1s to 24h. Default: 30s.
	PartTimeout time.Duration `yaml:"part_timeout"`
	// The time from receipt of a frame to its verdict, for frames that state none. Values: 1ms to 1h. Required.
	Budget time.Duration `yaml:"budget"`
	// The verdict for a frame that was not inspected. PASS is refused. Values: `FAIL`, `REVIEW`, `UNDETERMINED`.
	// Default: `UNDETERMINED`.
	Fallback string `yaml:"fallback"`
	// Which images of PASS frames are kept. Images of all other frames always are.
	Keep keepKeys `yaml:"keep"`
	// This share of the PASS frames goes to review, with its images: at random, and high scores more often. No part is
	// held. A recipe without a model has no spot checks, whatever this key says. Values: `none`, `all`, `1/N`.
	SpotCheck string `yaml:"spot_check"`
	// The share of good parts that the plant is willing to review. It caps the thresholds that are proposed for taught
	// models, and changes no verdict by itself. Values: above `0%`, up to `50%`. Default: 10% of the taught parts, and
	// later 5% of the line's.
	ReviewShare string `yaml:"review_share"`
	// What the page calls a part, by language tag, such as `{en: board, zh-CN: 板}`. Default: part.
	Noun map[string]string `yaml:"noun"`
	// What a report must show before the next change is released. Default: no rule.
	Release releaseKeys `yaml:"release"`
	// The name of an earlier recipe. This one inherits its release rule and its test sets. Default: none.
	Replaces string `yaml:"replaces"`
	// Master parts with which each station proves itself, and when.
	Challenge challengeKeys `yaml:"challenge"`
}

type referenceKeys struct {
	// Folder of templates, relative to the recipe file and inside its directory. Each `.png`, `.jpg` and `.jpeg` is a
	// template under its name without the extension. Values: path. Required.
	Folder string `yaml:"folder"`
	// `translation` measures how far each frame is shifted against its template, and undoes it. `rigid` locates the
	// part at any angle, and cuts it out upright. Values: `none`, `translation`, `rigid`. Default: `none`.
	Align string `yaml:"align"`
	// A frame that is shifted further is refused. With `rigid` it is 1 or more, from the template centred in the frame,
	// and acts as a round `window`. Values: px of the frame, 0 to 10000. Required with `align: translation`.
	MaxShiftPx float64 `yaml:"max_shift_px"`
	// A part that is turned further, either way, is refused. This key and the following ones need `align: rigid`.
	// Values: degrees, 1 to 180. Default: 180.
	MaxAngleDeg float64 `yaml:"max_angle_deg"`
	// The share of the patterns' edges that a match must find. Values: 0.4 to 1. Default: 0.6.
	MinScore float64 `yaml:"min_score"`
	// How many poses in a full turn look alike, such as a gear's number of teeth. `round`: all do, and only the
	// position is found. Values: 1 to 10000, or `round`. Default: 1.
	Symmetry any `yaml:"symmetry"`
	// The areas whose edges are searched for, in px of the template. Each weighs the same. Default: the whole part.
	Patterns []areaKeys `yaml:"patterns"`
	// The outline of the part, in one or more pieces, in px of the template. It must lie within the frame. Default:
	// the part fills the template.
	Mask []areaKeys `yaml:"mask"`
	// Nothing further from the mask is inspected. Values: px, 0 to 1000. Default: 8.
	MaskMarginPx float64 `yaml:"mask_margin_px"`
	// Where the centre of the announced part must lie, in px of the frame. A further object in it refuses the frame,
	// and neighbours outside it do not matter. Default: the whole frame.
	Window []areaKeys `yaml:"window"`
	// Where the frame shows parts of the machine, in px of the frame. Nothing there counts as a further object.
	Fixtures []areaKeys `yaml:"fixtures"`
}

type areaKeys struct {
	// The key of the one template that it belongs to. Default: every template.
	Template string `yaml:"template"`
	// `[left, top, right, bottom]`. Values: px. Required without `polygon`.
	Box []float64 `yaml:"box"`
	// Its corners in order, in place of `box`. Values: px. Required without `box`.
	Polygon [][]float64 `yaml:"polygon"`
}

type imageKeys struct {
	// The size of the images; another size is refused. Write `view: [width, height]` lines if views differ, with `"*"`
	// for every other view. A recipe with values in pixels needs it, or a template. Values: `[width, height]` in px, or
	// `any`. Default: that of the template.
	Size any `yaml:"size"`
	// A darker image is refused. Values: grey value, 0 to 255. Default: no limit.
	MinMean float64 `yaml:"min_mean"`
	// A brighter image is refused. Values: grey value, 0 to 255. Default: no limit.
	MaxMean float64 `yaml:"max_mean"`
	// Minimum standard deviation of the grey image. Values: grey values, 0 to 255. Default: no limit.
	MinContrast float64 `yaml:"min_contrast"`
	// Minimum variance of the Laplacian of the grey image. Values: grey values squared. Default: no limit.
	MinSharpness float64 `yaml:"min_sharpness"`
	// Refuse an image that equals the same camera's previous one, apart from its metadata.
	RefuseRepeated bool `yaml:"refuse_repeated"`
}

type tilingKeys struct {
	// Side of a tile, or `[width, height]`. An image that is not larger is not tiled. Values: px of the frame, 64 to
	// 16384. Required.
	Size int `yaml:"size"`
	// Minimum overlap of adjacent tiles. Values: px of the frame, from 8 to half of the shorter side. Required.
	Overlap int `yaml:"overlap"`
}

type regionKeys struct {
	// Name of the region; a defect in it carries the name. Must be unique. Required.
	Name string `yaml:"name"`
	// The view to which it applies. Default: every view.
	View string `yaml:"view"`
	// If a view has `include` regions, only a defect that touches one is called. A defect wholly inside one `exclude`
	// region is not called. Values: `include`, `exclude`. Required without `tool`.
	Kind string `yaml:"kind"`
	// The key in `tools` of what checks the region.
	Tool string `yaml:"tool"`
	// The unit of a multi-unit part, such as one board of a panel.
	Unit string `yaml:"unit"`
	// `[left, top, right, bottom]`. Values: px of the frame. Required without `polygon`.
	Box []float64 `yaml:"box"`
	// 3 to 1000 corners `[x, y]` in order around the region, origin top left. Edges must not cross. Values: px of the
	// frame. Required without `box`.
	Polygon [][]float64 `yaml:"polygon"`
	// [Repeats the region](../how-to/recipes.md#repeat-a-region) in rows and columns. Each cell is a region of its own,
	// with a name such as `pocket-r2c3` for row 2, column 3. Default: one region.
	Repeat repeatKeys `yaml:"repeat"`
}

type repeatKeys struct {
	// The number of rows. Row 1 is at the top. Values: 1 to 256. Default: 1.
	Rows int `yaml:"rows"`
	// The number of columns. Column 1 is at the left. Values: 1 to 256. Default: 1.
	Columns int `yaml:"columns"`
	// Copies the region, which is then the top left cell. The pitch is the distance from one column to the next, and from
	// one row to the next. Values: `[x, y]` in px, also fractions. Required without `overlap_px`.
	PitchPx []float64 `yaml:"pitch_px"`
	// Divides the region's box into equal cells, of which neighbours share at least this much. Values: px, from 0 to half
	// of a cell. Required without `pitch_px`.
	OverlapPx int `yaml:"overlap_px"`
}

type classKeys struct {
	// Minimum score for REVIEW. Values: score, 0 to 1. Default: as `reject_at`: no REVIEW band.
	ReviewAt float64 `yaml:"review_at"`
	// Minimum score for FAIL. With `review_at` alone, nothing fails without an operator. Values: score, 0 to 1.
	// Required without `review_at`, `ignore` or `expect`.
	RejectAt float64 `yaml:"reject_at"`
	// Called only if the longer side of the box, upright or rotated, is at least this long. Values: px of the frame.
	// Default: any size.
	MinSizePx float64 `yaml:"min_size_px"`
	// The same in millimetres. Needs `px_per_mm` for every view of `views`. Not together with `min_size_px`. Values:
	// mm. Default: any size.
	MinSizeMM float64 `yaml:"min_size_mm"`
	// More called defects of this class in one frame is FAIL, even if each alone gives only REVIEW. Values: from 1.
	// Default: no limit.
	MaxCount int `yaml:"max_count"`
	// How serious the class is, for sorting and statistics. It does not change the verdict. Values: 1 (cosmetic) to 5
	// (safety). Default: 3.
	Severity int `yaml:"severity"`
	// The plant's defect code; it goes with each defect of the class.
	Code string `yaml:"code"`
	// Display names by language tag, as in `{en: open circuit, zh-CN: 开路}`. Default: the model's label.
	Label map[string]string `yaml:"label"`
	// Never called; kept as evidence.
	Ignore bool `yaml:"ignore"`
	// How many of this class each region must have. Another number is FAIL. Not together with thresholds. Values: a
	// count, or a range such as `{min: 1, max: 4}`. Default: any number.
	Expect countKeys `yaml:"expect"`
	// Minimum score to be counted by `expect`. Values: score, 0 to 1. Default: 0.5.
	PresentAt float64 `yaml:"present_at"`
}

type countKeys struct {
	// The lower end, if `expect` is a range. Default: 0.
	Min int `yaml:"min"`
	// The upper end, if `expect` is a range. Default: no limit.
	Max int `yaml:"max"`
}

// toolKeys are those of every kind. ToolKind.Keys has the others.
type toolKeys struct {
	// The tool's bit in a PLC's result. Tools may share one. Values: 0 to 31. Default: the lowest free bit, in the
	// order of the file.
	Bit int `yaml:"bit"`
	// The settings that the editor has taken from the template. The editor marks a setting as proposed for as long as
	// it has the value that stands here. No verdict depends on this key. Values: `key: value` lines. Default: none.
	Proposed any `yaml:"proposed"`
}

type keepKeys struct {
	// `1/20`: every twentieth PASS image of each camera. `1MB/s`: all, up to that rate for each camera, averaged over a
	// minute. Values: `none`, `all`, `1/N`, a rate. Default: `none`.
	Pass string `yaml:"pass"`
	// Of each other PASS frame, keep the pixels that its tools were given, or the frame if that is no larger. A replay
	// gives the same scores on them. One that needs other pixels leaves the frame unjudged. Default: `false`.
	Reduced bool `yaml:"reduced"`
}

type releaseKeys struct {
	// Defective images of a test set that may go uncalled. Default: 0.
	MaxEscapes int `yaml:"max_escapes"`
	// The share of a test set's good images that may be called. Values: `0%` to `100%`. Default: no limit.
	MaxFalseCalls string `yaml:"max_false_calls"`
	// `other`: whoever releases a draft must not be its author. Values: `any`, `other`. Default: `any`.
	Approver string `yaml:"approver"`
}

type challengeKeys struct {
	// A check is due this long after the last good one. Values: 1s to a year. Default: never by time.
	Every time.Duration `yaml:"every"`
	// Events after which a check is due. Give this key, `every`, or both. Values: `changeover`, `release`.
	After []string `yaml:"after"`
	// How long parts may be inspected while a check is due, from the first one. It adds up over changeovers. Values:
	// 0s to 24h. Default: 15m, or a tenth of `every` if less.
	Grace time.Duration `yaml:"grace"`
	// `stop`: an overdue check stops the station, besides its alarm. Values: `alarm`, `stop`. Default: `alarm`.
	Overdue string `yaml:"overdue"`
	// Up to 32 masters by serial. At least one must be bad. Required.
	Parts map[string]masterKeys `yaml:"parts"`
}

type masterKeys struct {
	// Whether the master is good or bad. A call with REVIEW counts as FAIL. Values: `PASS`, `FAIL`. Required.
	Verdict string `yaml:"verdict"`
	// Where a bad master must be called. Values: a region's name. Default: anywhere, by a model if the recipe has
	// one, and not in a code.
	Region string `yaml:"region"`
	// The value of that region which a bad master must have outside its limits, so that dust on an oversize master
	// cannot stand in for its size. Values: a value's name, such as `diameter`. Default: any call in the region.
	Value string `yaml:"value"`
}
