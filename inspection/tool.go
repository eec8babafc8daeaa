package inspection

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"fmt"
	"image"
	"maps"
	"math"
	"slices"
	"strings"
)

// Tool configures one check, such as a gauge or a code reader, that a recipe applies to some of its regions.
//
// Code that handles tools in general should not switch on Kind. To learn what a tool needs, look at Model, Classes,
// Identity and Colour, which any kind of tool may set.
type Tool struct {
	Kind    string  // Kind is the type of tool as written in a recipe, such as "gauge".
	Checker Checker // Checker implements the tool. If it is nil, the tool's regions are UNDETERMINED.
	// Bit is the tool's position in the bit mask of failed tools that a PLC receives, from 0 to LastToolBit.
	Bit int
	// Origins lists where the tool's constants were measured. Each entry is OriginFile or a camera's full name. The
	// list is empty if the recipe does not say.
	Origins []string
	// Faults contains the plant's names for the faults that the tool finds. It may be nil.
	Faults map[Fault]FaultName
	// Outdated is set if the tool was made for a method that this version no longer has, and says what a person must
	// do. No frame of the recipe passes until then. See ADR 0205.
	Outdated Problem

	Model ModelSelector // the model that runs on each crop, if any
	// Classifier is set instead of Classes if the model is a taught classifier.
	Classifier *ClassifierRules
	// Detector is set if the model is a taught detector.
	Detector DetectorUse
	Objects  DetectorRules // Objects is zero unless the model is a taught detector of parts.
	// Classes contains the rules that decide which of the model's detections are defects, as in Recipe.Classes.
	Classes  map[string]ClassRule
	Identity IdentityRule // Identity says how to use a serial or lot that the tool reads from the image.
	Colour   bool         // Colour makes the engine decode frames in colour, even if no model needs colour.
}

// plainTool is Tool without its methods, so that GobEncode and GobDecode do not recurse.
type plainTool Tool

// GobEncode encodes the tool without its Checker, which gob cannot encode. Worker processes do not need the Checker,
// because they use a recipe only to crop regions.
func (t Tool) GobEncode() ([]byte, error) {
	t.Checker = nil
	var data bytes.Buffer
	err := gob.NewEncoder(&data).Encode(plainTool(t))
	return data.Bytes(), err
}

// GobDecode reads what GobEncode wrote.
func (t *Tool) GobDecode(data []byte) error {
	return gob.NewDecoder(bytes.NewReader(data)).Decode((*plainTool)(t))
}

// judge returns the tool's result for one region. The argument `stated` contains the serial and lot numbers from the
// frame's metadata.
func (t Tool) judge(g Region, o Observation, stated Identity) ToolResult {
	if t.Checker == nil || !o.Completed {
		return ToolResult{}
	}
	if t.Classifier != nil {
		return t.Classifier.judge(g, o.Sorted)
	}
	o.Stated = stated
	return t.Checker.Judge(o)
}

// OutdatedTool returns a tool that refuses every region for the given reason. It stands in for settings that this
// version cannot read, so that their recipe can still be listed, exported and edited.
func OutdatedTool(why Problem) Tool { return Tool{Checker: outdatedChecker{why}, Outdated: why} }

type outdatedChecker struct{ why Problem }

func (outdatedChecker) Load(NetworkRuntime) error { return nil }

func (outdatedChecker) Run(Crop) (output any, err error) { return struct{}{}, nil }

func (c outdatedChecker) Judge(Observation) ToolResult { return Refused(c.why) }

// Outdated returns the Tool.Outdated of the first tool that has one, or the zero Problem.
func (r *Recipe) Outdated() (p Problem) {
	first := ""
	for name, tool := range r.Tools {
		if !tool.Outdated.IsZero() && (p.IsZero() || name < first) {
			first = name
			p = tool.Outdated.Prefixed("tool " + name + ": ")
		}
	}
	return p
}

// IsScored reports whether defect d is judged by comparing its score with a threshold. It returns false for a wrong
// count, a barcode fault, an out-of-limits measurement, an object at the border or with two classes, or a Classifier's answer.
func (r *Recipe) IsScored(d Defect) bool {
	t, known := r.Tools[d.Tool]
	return d.hasScore() && r.Classifier == nil && (!known || len(t.Classes) > 0)
}

// NoMaximum is the value of Count.Max that means no upper limit.
const NoMaximum = math.MaxInt32

// Count is a range of whole numbers, both ends included.
type Count struct {
	Min int `json:"min"`
	Max int `json:"max"`
}

// String formats the range, for example as "4", "2 to 4" or "at least 1".
func (c Count) String() string {
	switch c.Max {
	case c.Min:
		return fmt.Sprint(c.Min)
	case NoMaximum:
		return fmt.Sprintf("at least %d", c.Min)
	}
	return fmt.Sprintf("%d to %d", c.Min, c.Max)
}

// Defect classes for a wrong number of objects.
const (
	ClassMissing = "missing" // fewer objects than expected
	ClassSurplus = "surplus" // more objects than expected
)

// WrongCount gives the expected and actual number of objects for a ClassMissing or ClassSurplus defect.
type WrongCount struct {
	Class    string `json:"class"` // the model's label
	Found    int    `json:"found"`
	Expected Count  `json:"expected"`
}

// RegionResult is what a tool found in one of its regions.
type RegionResult struct {
	Name  string   `json:"name"`
	Tool  string   `json:"tool"`
	Model ModelRef `json:"model,omitzero"` // Model is zero if the tool uses no model.
	Box   Box      `json:"box"`            // the region's bounding box, in frame pixels
	// Crop is the rectangle that the tool inspected, as given by Region.Rect. Unlike Box, it is in the coordinates in
	// which the recipe defines its regions.
	Crop    Box     `json:"crop"`
	Verdict Verdict `json:"verdict"` // the verdict for this region alone
	// Score is the region's highest defect score, even if that is too low to affect the verdict. It is 0 if no score
	// reaches report_at.
	Score float64 `json:"score"`

	Values []Value `json:"values,omitempty"`
	Edges  []Edge  `json:"edges,omitempty"`
	// Warning is a code, such as "overexposed", for a condition that makes the values less reliable.
	Warning string `json:"warning,omitempty"`
	// Cause says why this region could not be judged. It is zero if the cause lies in the whole image.
	Cause Problem `json:"cause,omitzero"`
	// Objects lists the objects of a region with an ObjectRule. Verdict and Score are then those of the worst object.
	Objects []ObjectResult `json:"objects,omitempty"`
	// ClassEvidence is nil unless a classifier has flagged the region.
	ClassEvidence *ClassEvidence `json:"class_evidence,omitempty"`
}

// Box returns the smallest box around the region.
func (g Region) Box() Box { return Area{Polygon: g.Polygon}.Bounds() }

// Rect returns Box rounded outwards to whole pixels. This is the crop that the region's tool sees.
func (g Region) Rect() image.Rectangle {
	b := g.Box()
	return image.Rect(int(math.Floor(b.X1)), int(math.Floor(b.Y1)), int(math.Ceil(b.X2)), int(math.Ceil(b.Y2)))
}

// BoxOf converts an image.Rectangle to a Box.
func BoxOf(r image.Rectangle) Box {
	return Box{X1: float64(r.Min.X), Y1: float64(r.Min.Y), X2: float64(r.Max.X), Y2: float64(r.Max.Y)}
}

// Overlaps reports whether two regions can overlap in the same image. The test is approximate: each region must overlap
// the other's bounding box. Sharing an edge is not enough.
func (g Region) Overlaps(other Region) bool {
	return (other.View == "" || g.applies(other.View)) && g.enters(other.Box()) && other.enters(g.Box())
}

// Hides reports whether g is an exclusion region that leaves nothing of `other` to inspect. That is so if g applies to
// other's view and covers its bounding box.
func (g Region) Hides(other Region) bool {
	return g.Exclude && g.applies(other.View) && g.covers(other.Box())
}

// knowsView reports whether view, such as "top", is a valid view name for the recipe. It catches misspelt names, which
// would silently skip that view's tools. If no tool is tied to a view, every name is valid.
func (r *Recipe) knowsView(view string) bool {
	differ := false
	for _, g := range r.Regions {
		if g.Tool != "" && g.View != "" {
			if g.View == view {
				return true
			}
			differ = true
		}
	}
	return !differ || slices.Contains(r.Views, view)
}

// ToolRegions returns the regions that tools inspect in the given view. They are in the recipe's order.
func (r *Recipe) ToolRegions(view string) (regions []Region) {
	for _, g := range r.Regions {
		if g.Tool != "" && g.applies(view) {
			regions = append(regions, g)
		}
	}
	return regions
}

// ModelTools returns the sorted names of the tools that use a model. A recipe without tools is treated as having a
// single tool named "".
func (r *Recipe) ModelTools() []string {
	if len(r.Tools) == 0 {
		return []string{""}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.Tools)), func(name string) bool {
		return r.Tools[name].Model.Name == ""
	})
}

// Tool returns a tool by its name. The name "" stands for the recipe's own model and classes.
func (r *Recipe) Tool(name string) Tool {
	if name == "" {
		return Tool{
			Model:      r.Model,
			Classes:    r.Classes,
			Classifier: r.Classifier,
			Detector:   r.Detector,
			Objects:    r.Objects,
		}
	}
	return r.Tools[name]
}

// Rule returns the rule for a model label, and false when the tool has none.
func (t Tool) Rule(class string) (ClassRule, bool) {
	if c, ok := t.Classes[class]; ok {
		return c, true
	}
	c, ok := t.Classes["*"]
	return c, ok
}

// CountsAsGood reports whether the score of a softmax classifier's label counts towards Recipe.MinIgnoredScore.
func (t Tool) CountsAsGood(class string) bool {
	rule, _ := t.Rule(class)
	return rule.Ignore && (rule.Expect == nil || rule.Expect.Max > 0)
}

// ClassKey returns the key that identifies a tool's class within a recipe, such as "screws/seated". If tool is empty,
// the key is just the class.
func ClassKey(tool, class string) string {
	if tool == "" {
		return class
	}
	return tool + "/" + class
}

// SplitClassKey undoes ClassKey. A tool's name has no slash, but a class may.
func (r *Recipe) SplitClassKey(key string) (tool, class string) {
	if tool, class, ok := strings.Cut(key, "/"); ok && len(r.Tools) > 0 {
		return tool, class
	}
	return "", key
}

// RuleByKey returns the class rule for a key made by ClassKey, such as "screws/seated". Unlike Rule, it does not fall
// back to the wildcard rule "*".
func (r *Recipe) RuleByKey(key string) (ClassRule, bool) {
	tool, class := r.SplitClassKey(key)
	rule, ok := r.Tool(tool).Classes[class]
	return rule, ok
}

// ForTool returns a copy of the recipe that describes only the named tool. The tool's model and classes move to the top
// level, and other tools' regions are removed. The copy is only for reading settings, and must not be used for
// inference. If name is empty, ForTool returns r.
func (r *Recipe) ForTool(name string) *Recipe {
	if name == "" {
		return r
	}
	one := *r
	one.Model = r.Tools[name].Model
	one.Classes = r.Tools[name].Classes
	one.Classifier = r.Tools[name].Classifier
	one.Detector = r.Tools[name].Detector
	one.Objects = r.Tools[name].Objects
	one.Tools = nil
	one.Belt = nil
	one.Regions = slices.DeleteFunc(slices.Clone(r.Regions), func(g Region) bool {
		return g.Tool != "" && g.Tool != name
	})
	return &one
}

// Models returns the distinct models that the recipe needs: its CheckModels, and then the detector of its belt. The list
// may be empty.
func (r *Recipe) Models() []ModelSelector {
	all := r.CheckModels()
	if r.Belt != nil && !slices.Contains(all, r.Belt.Detector) {
		all = append(all, r.Belt.Detector)
	}
	return all
}

// CheckModels returns a sorted list of the distinct models that judge the recipe's images. The list may be empty.
func (r *Recipe) CheckModels() []ModelSelector {
	var all []ModelSelector
	for _, name := range r.ModelTools() {
		all = append(all, r.Tool(name).Model)
	}
	slices.SortFunc(all, func(a, b ModelSelector) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version))
	})
	return slices.Compact(all)
}

// ResolveModels calls resolve to find the version of each model that the recipe needs. It combines the versions with
// JoinModels. It returns the zero ModelRef if any model cannot be resolved.
func (r *Recipe) ResolveModels(resolve func(ModelSelector) ModelRef) ModelRef {
	var refs []ModelRef
	for _, s := range r.Models() {
		ref := resolve(s)
		if ref == (ModelRef{}) {
			return ref
		}
		refs = append(refs, ref)
	}
	return JoinModels(refs...)
}

// ModelOf picks one tool's model version out of `all`, the result of ResolveModels. It returns the zero ModelRef if the
// tool has no model.
func (r *Recipe) ModelOf(tool string, all ModelRef) ModelRef {
	members := all.Members()
	at := slices.Index(r.Models(), r.Tool(tool).Model)
	if at < 0 || at >= len(members) {
		return ModelRef{}
	}
	return members[at]
}

// sameCrops reports whether two recipes cut the same regions out of a frame, and pass each region to the same kind of
// tool and model.
func (r *Recipe) sameCrops(other *Recipe) bool {
	withTool := func(regions []Region) []Region {
		return slices.DeleteFunc(slices.Clone(regions), func(g Region) bool { return g.Tool == "" })
	}
	return slices.EqualFunc(withTool(r.Regions), withTool(other.Regions), func(a, b Region) bool {
		ours := r.Tools[a.Tool]
		theirs := other.Tools[b.Tool]
		sameInput := ours.Kind == theirs.Kind && ours.Model == theirs.Model && ours.Colour == theirs.Colour
		return sameInput && a.Name == b.Name && a.Tool == b.Tool && a.View == b.View && a.Rect() == b.Rect() &&
			a.Each.cutsLike(b.Each)
	})
}
