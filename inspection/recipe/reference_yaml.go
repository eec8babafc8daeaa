package recipe

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// ReferenceYAML formats ref as the "reference" section of a generated recipe file. The argument `folder` names the
// directory of the template images.
func ReferenceYAML(ref inspection.ReferenceSpec, folder string) string {
	switch {
	case ref.Align.Locates():
	case len(ref.Templates) == 0:
		return ""
	default:
		return fmt.Sprintf("%-30s # regions are drawn on this image\n  folder: %q\n", "reference:", folder)
	}
	var text strings.Builder
	line := func(comment, format string, args ...any) {
		fmt.Fprintf(&text, "%-30s # %s\n", fmt.Sprintf(format, args...), comment)
	}
	line("teach again after a change of template or mask", "reference:")
	fmt.Fprintf(&text, "  folder: %s\n", strconv.Quote(folder))
	line("the part is located, and cut out upright", "  align: %s", ref.Align)
	line("a part that is turned further cannot pass; 180 allows any angle", "  max_angle_deg: %g", ref.MaxAngleDeg)
	if ref.MaxShiftPx > 0 {
		line("from the centre of the frame", "  max_shift_px: %g", ref.MaxShiftPx)
	}
	if ref.Align == inspection.AlignRigid {
		line("share of the patterns' edges that must be found", "  min_score: %g", ref.MinScore)
	} else {
		line("share of the part's contrast that separates it", "  silhouette_threshold: %g", ref.SilhouetteThreshold)
		line("if true, the surface model sees only the part", "  paint_background: %t", ref.PaintBackground)
	}
	limits := func(key string, px [2]float64) {
		if px[1] > 0 {
			line("a part beyond these limits cannot pass", "  %s: [%.0f, %.0f]", key, px[0], px[1])
		}
	}
	limits("area_px", ref.AreaPx)
	limits("length_px", ref.LengthPx)
	if ref.Symmetry == inspection.Round {
		line("only the position is found", "  symmetry: round")
	} else if ref.Symmetry > 1 {
		line("poses that look alike", "  symmetry: %d", ref.Symmetry)
	}
	if len(ref.Window) > 0 {
		line("where the part's centre must lie, in px of the frame", "  window:")
		writeAreas(&text, ref.Window)
	}
	if len(ref.Fixtures) > 0 {
		line("the machine, in px of the frame: no further object", "  fixtures:")
		writeAreas(&text, ref.Fixtures)
	}
	if len(ref.Patterns) > 0 {
		line("what is searched for, in px of the template", "  patterns:")
		writeAreas(&text, ref.Patterns)
	}
	if len(ref.Mask) > 0 {
		line("nothing further from the mask is inspected", "  mask_margin_px: %g", ref.MaskMarginPx)
		line("the part's outline, which must lie within the frame", "  mask:")
		writeAreas(&text, ref.Mask)
	}
	return text.String()
}

func writeAreas(text *strings.Builder, areas []inspection.Area) {
	const cornersPerLine = 8
	for _, a := range areas {
		text.WriteString("    - ")
		if a.Template != "" {
			fmt.Fprintf(text, "template: %s\n      ", strconv.Quote(a.Template))
		}
		if b := a.Bounds(); slices.Equal(a.Polygon, inspection.BoxArea(b).Polygon) {
			fmt.Fprintf(text, "box: [%g, %g, %g, %g]\n", b.X1, b.Y1, b.X2, b.Y2)
			continue
		}
		var lines []string
		for row := range slices.Chunk(a.Polygon, cornersPerLine) {
			var corners []string
			for _, p := range row {
				corners = append(corners, fmt.Sprintf("[%g, %g]", p.X, p.Y))
			}
			lines = append(lines, strings.Join(corners, ", "))
		}
		fmt.Fprintf(text, "polygon: [%s]\n", strings.Join(lines, ",\n                "))
	}
}
