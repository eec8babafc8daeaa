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

// Tool says how the regions that name it are checked. The fields from Model on are services that any kind may use.
// Code outside a kind's package asks for these, and never for the kind.
type Tool struct {
	Kind    string  // as the recipe names it
	Checker Checker // nil: its regions are UNDETERMINED
	Bit     int     // in PartFindings.FailedTools, 0 to LastToolBit

	Model    ModelSelector        // through which the engine runs each crop; zero: none
	Classes  map[string]ClassRule // for ToolResult.Scored, as Recipe.Classes
	Identity IdentityRule         // for ToolResult.Reading
	Colour   bool                 // frames are decoded in colour, also where no model needs that
}

// plainTool has none of Tool's methods.
type plainTool Tool

// GobEncode leaves out the Checker, which gob cannot encode. A worker process needs a recipe only to cut its regions.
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

// judge returns what the tool says of a region. stated is the identity that the frame came with.
func (t Tool) judge(o Observation, stated Identity) ToolResult {
	if t.Checker == nil || !o.Completed {
		return ToolResult{}
	}
	o.Stated = stated
	return t.Checker.Judge(o)
}

// IsScored reports whether a class rule decides a defect by its score. All others are called without a score: a wrong
// count, a fault of identity, or a value outside its limits.
func (r *Recipe) IsScored(d Defect) bool {
	t, known := r.Tools[d.Tool]
	return d.Count == nil && (!known || len(t.Classes) > 0)
}

// IsAuxiliary reports whether one of the judgement's defects is no proof that its recipe's models find anything. That
// holds for a fault of identity, and for a defect of a tool that has no model while another has one.
func (j *Judgement) IsAuxiliary(d Defect) bool {
	withoutModel := func(g RegionResult) bool { return g.Name == d.Region && g.Model.Name == "" }
	return IsCodeFault(d.Class) || j.Model.Name != "" && slices.ContainsFunc(j.Regions, withoutModel)
}

// NoMaximum is a Count.Max that does not limit.
const NoMaximum = math.MaxInt32

// Count is a range of whole numbers, both ends included.
type Count struct {
	Min int `json:"min"`
	Max int `json:"max"`
}

// String writes "4", "2 to 4" or "at least 1".
func (c Count) String() string {
	switch c.Max {
	case c.Min:
		return fmt.Sprint(c.Min)
	case NoMaximum:
		return fmt.Sprintf("at least %d", c.Min)
	}
	return fmt.Sprintf("%d to %d", c.Min, c.Max)
}

// The classes of a defect that stands for a wrong count.
const (
	ClassMissing = "missing" // fewer were found than ClassRule.Expect demands
	ClassSurplus = "surplus" // more were found
)

// WrongCount says what a defect of ClassMissing or ClassSurplus has counted.
type WrongCount struct {
	Class    string `json:"class"` // the model's label
	Found    int    `json:"found"`
	Expected Count  `json:"expected"`
}

// RegionResult is what a tool found in one of its regions.
type RegionResult struct {
	Name    string   `json:"name"`
	Tool    string   `json:"tool"`
	Model   ModelRef `json:"model,omitzero"` // zero if the tool has none
	Box     Box      `json:"box"`            // around the region, in pixels of the frame
	Crop    Box      `json:"crop"`           // Region.Rect: what the tool saw, in the coordinates of the recipe's regions
	Verdict Verdict  `json:"verdict"`        // of this region alone
	Score   float64  `json:"score"`          // the highest of a defect class, called or not; 0 below report_at

	Values  []Value `json:"values,omitempty"`
	Edges   []Edge  `json:"edges,omitempty"`
	Warning string  `json:"warning,omitempty"` // a code for what makes the values less reliable, such as overexposed
}

// Box returns the smallest box around the region.
func (g Region) Box() Box { return Area{Polygon: g.Polygon}.Bounds() }

// Rect returns the whole pixels of Box. They are the crop that the region's tool sees.
func (g Region) Rect() image.Rectangle {
	b := g.Box()
	return image.Rect(int(math.Floor(b.X1)), int(math.Floor(b.Y1)), int(math.Ceil(b.X2)), int(math.Ceil(b.Y2)))
}

// BoxOf returns the box of whole pixels.
func BoxOf(r image.Rectangle) Box {
	return Box{X1: float64(r.Min.X), Y1: float64(r.Min.Y), X2: float64(r.Max.X), Y2: float64(r.Max.Y)}
}

// Overlaps reports whether two regions share a view, and each reaches into the box around the other. Neighbours with a
// common edge do not.
func (g Region) Overlaps(other Region) bool {
	return (other.View == "" || g.applies(other.View)) && g.enters(other.Box()) && other.enters(g.Box())
}

// Hides reports whether the region is an exclude region that covers the box around another, in all views of that one.
func (g Region) Hides(other Region) bool {
	return g.Exclude && g.applies(other.View) && g.covers(other.Box())
}

// knowsView reports whether the recipe says which tools a view needs. Where they differ by view, a frame with a
// misspelt view would otherwise get only the common ones.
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

// ToolRegions returns the regions of a view that have a tool, in the recipe's order.
func (r *Recipe) ToolRegions(view string) (regions []Region) {
	for _, g := range r.Regions {
		if g.Tool != "" && g.applies(view) {
			regions = append(regions, g)
		}
	}
	return regions
}

// ModelTools returns the names of the tools that have a model, sorted. A recipe without tools is one tool, named "".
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
		return Tool{Model: r.Model, Classes: r.Classes}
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

// ClassKey names an entry of a tool's classes within its recipe: "screws/seated", or only the class for the tool "".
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

// RuleByKey returns the entry that a ClassKey names. Unlike Rule, it does not fall back to "*".
func (r *Recipe) RuleByKey(key string) (ClassRule, bool) {
	tool, class := r.SplitClassKey(key)
	rule, ok := r.Tool(tool).Classes[class]
	return rule, ok
}

// ForTool returns the recipe as one tool sees it: a recipe without tools that has this tool's model and classes, and
// none of the other tools' regions. It is for reading settings, and must not be prepared. For "" it returns r.
func (r *Recipe) ForTool(name string) *Recipe {
	if name == "" {
		return r
	}
	one := *r
	one.Model = r.Tools[name].Model
	one.Classes = r.Tools[name].Classes
	one.Tools = nil
	one.Regions = slices.DeleteFunc(slices.Clone(r.Regions), func(g Region) bool {
		return g.Tool != "" && g.Tool != name
	})
	return &one
}

// Models returns the models that the recipe needs, each once, sorted. There may be none.
func (r *Recipe) Models() []ModelSelector {
	var all []ModelSelector
	for _, name := range r.ModelTools() {
		all = append(all, r.Tool(name).Model)
	}
	slices.SortFunc(all, func(a, b ModelSelector) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version))
	})
	return slices.Compact(all)
}

// ResolveModels returns the versions that resolve gives for Models, joined. It is zero if one of them is.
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

// ModelOf returns a tool's version out of all, the joined versions of Models. It is zero if the tool has no model.
func (r *Recipe) ModelOf(tool string, all ModelRef) ModelRef {
	members := all.Members()
	at := slices.Index(r.Models(), r.Tool(tool).Model)
	if at < 0 || at >= len(members) {
		return ModelRef{}
	}
	return members[at]
}

// sameCrops reports whether two recipes give the same crops to the same kinds of tool and the same models.
func (r *Recipe) sameCrops(other *Recipe) bool {
	withTool := func(regions []Region) []Region {
		return slices.DeleteFunc(slices.Clone(regions), func(g Region) bool { return g.Tool == "" })
	}
	return slices.EqualFunc(withTool(r.Regions), withTool(other.Regions), func(a, b Region) bool {
		ours := r.Tools[a.Tool]
		theirs := other.Tools[b.Tool]
		sameInput := ours.Kind == theirs.Kind && ours.Model == theirs.Model && ours.Colour == theirs.Colour
		return sameInput && a.Name == b.Name && a.Tool == b.Tool && a.View == b.View && a.Rect() == b.Rect()
	})
}
