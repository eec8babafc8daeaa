package binding

import (
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// isSampleFolder reports whether a camera is on the line "samples", on which the page tries a product with a folder of
// image files.
func isSampleFolder(camera string) bool { return strings.HasPrefix(camera, "samples/") }

// provenance says where a tool's constants were measured, and which other views use them. See ADR 0140.
type provenance struct {
	// origins are the sorted origins that the recipe states. Each is inspection.OriginFile or a camera's full name.
	origins []string
	// incomplete is true if the recipe states no origin for at least one of the constants.
	incomplete bool
	// views lists the tool's own view, and every view that shares a constant with the tool.
	views []string
}

// viewConstants maps each view of a recipe to the constants of its tools, by tool name.
type viewConstants map[string]map[string]inspection.Constants

func constantsByView(r *inspection.Recipe) viewConstants {
	all := viewConstants{}
	for _, view := range viewsOf(r) {
		all[view] = r.ConstantsOf(view, inspection.Optics{})
	}
	return all
}

// provenanceOf returns the provenance of the constants c, which a tool uses in the given named view.
func provenanceOf(r *inspection.Recipe, tool, view string, c inspection.Constants, all viewConstants) provenance {
	p := provenance{origins: slices.Clone(r.Tools[tool].Origins), views: []string{view}}
	p.incomplete = len(p.origins) == 0 && !c.OnlyScale
	if origin, isStated := r.PxPerMMOrigin[scaleKey(r, view)]; c.UsesPxPerMM && isStated {
		p.origins = append(p.origins, origin)
	} else if c.UsesPxPerMM {
		p.incomplete = true
	}
	slices.Sort(p.origins)
	p.origins = slices.Compact(p.origins)
	for other, tools := range all {
		for name, k := range tools {
			sharesScale := c.UsesPxPerMM && k.UsesPxPerMM && scaleKey(r, other) == scaleKey(r, view)
			if sharesScale || name == tool && !c.OnlyScale {
				p.views = append(p.views, other)
				break
			}
		}
	}
	return p
}

// scaleKey returns the key of the entry in r.PxPerMM that applies to a view.
func scaleKey(r *inspection.Recipe, view string) string {
	if _, ok := r.PxPerMM[view]; ok {
		return view
	}
	return "*"
}

// viewsOf returns the views that a recipe mentions, and "" for all other views.
func viewsOf(r *inspection.Recipe) []string {
	views := append([]string{""}, r.Views...)
	for view := range r.PxPerMM {
		views = append(views, view)
	}
	for _, g := range r.Regions {
		views = append(views, g.View)
	}
	slices.Sort(views)
	return slices.Compact(views)
}

// isOnly reports whether the recipe states this origin, and no other.
func (p provenance) isOnly(origin string) bool { return slices.Equal(p.origins, []string{origin}) }

// rivals returns the entries of other cameras in the given views. The constants of those views may have been measured
// with such a camera. The entries of all tools count, so that renaming a tool cannot bypass the check.
func (l ledger) rivals(camera string, views []string) ledger {
	return l.where(func(b binding) bool {
		return slices.Contains(views, b.View) && b.Camera != camera && (b.Values != "" || b.Origin == earlierUse)
	})
}

// originObjection returns the reason why constants may have been measured elsewhere than at s.Camera, or "".
func (l ledger) originObjection(s subject, p provenance) cause {
	here := l.at(s.Camera, s.View)
	rivals := l.rivals(s.Camera, p.views)
	switch {
	case p.isOnly(s.Camera):
		// A value that has changed under the same origin may have been typed to fit another line.
		isEdited := here.has(func(b binding) bool { return b.Tool == s.Tool && b.TakenFrom == s.TakenFrom })
		rivals = rivals.where(func(b binding) bool {
			isTrial := isSampleFolder(b.Camera) && b.TakenFrom != ""
			return !isTrial && (isEdited || p.incomplete && b.TakenFrom != s.TakenFrom)
		})
	case len(p.origins) == 0, isSampleFolder(s.Camera):
		// The first camera gets the constants. A new product can thus be tried on a folder, whatever its origin.
	case slices.Contains(p.origins, inspection.OriginFile):
		return fromFile
	default:
		return otherCamera
	}
	switch {
	case len(rivals) == 0:
		return ""
	case len(here) == 0:
		return otherCamera
	}
	return edited
}

// lookUp returns the binding that lets a tool run at s.Camera. A binding that was made under another origin counts too,
// if each of the present origins was bound to the same constants, because all these cameras then measure alike. For
// example, adding the key `origin` to a recipe that runs on two lines stops neither line.
func (l ledger) lookUp(s subject, origins []string) (binding, bool) {
	if b, ok := l.find(s); ok {
		return b, true
	}
	for _, b := range slices.Backward(l) {
		isUnproven := func(origin string) bool {
			return !l.has(func(peer binding) bool {
				return peer.Camera == origin && peer.Tool == b.Tool && peer.Values == b.Values &&
					peer.TakenFrom == b.TakenFrom && peer.RestorePeriod == b.RestorePeriod
			})
		}
		s.TakenFrom = b.TakenFrom
		if b.subject == s && !slices.ContainsFunc(origins, isUnproven) {
			return b, true
		}
	}
	return binding{}, false
}
