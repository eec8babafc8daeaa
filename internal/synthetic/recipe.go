package synthetic

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// recipeText is a recipe that inspects rendered boards with the built-in model. It keeps every image, so that a person
// can check each verdict.
const recipeText = `# Judges rendered boards, each compared with its product's template.
name: %[1]s
model: pcb-pair
reference: {folder: %[1]s, align: translation, max_shift_px: 6, unseen_margin_px: 6}
px_per_mm: 48
%[3]sreport_at: 0.05
budget: %[2]s
fallback: REVIEW
classes:
  open:      {review_at: 0.3, reject_at: 0.49, severity: 5, label: {en: Open circuit, zh-CN: 断路}}
  short:     {review_at: 0.3, reject_at: 0.49, severity: 5, label: {en: Short circuit, zh-CN: 短路}}
  mousebite: {review_at: 0.3, reject_at: 0.49, severity: 3, label: {en: Mouse bite, zh-CN: 缺口}}
  spur:      {review_at: 0.3, reject_at: 0.49, severity: 3, label: {en: Spur, zh-CN: 毛刺}}
  copper:    {review_at: 0.3, reject_at: 0.49, severity: 3, label: {en: Spurious copper, zh-CN: 残铜}}
  pin-hole:  {review_at: 0.3, reject_at: 0.49, severity: 2, label: {en: Pinhole, zh-CN: 针孔}}
noun: {en: board, zh-CN: 板}
views: [top]
keep: {pass: all}
`

// WriteRecipe writes a recipe for inspecting this series to dir/name.yaml, and the template images to dir/name/. The
// directory should be a node's recipes.dir, and is created if necessary. The name must be a valid file name, and budget
// is the time allowed per frame. The recipe's limits on image quality are derived from defect-free boards.
func (s *Series) WriteRecipe(dir, name string, budget time.Duration) error {
	if err := s.WriteTemplates(filepath.Join(dir, name)); err != nil {
		return err
	}
	good, err := s.goodFacts()
	if err != nil {
		return fmt.Errorf("measure the boards of recipe %s: %w", name, err)
	}
	text := fmt.Appendf(
		nil,
		recipeText,
		name,
		budget,
		inspection.LimitsFor(good, inspection.ImageNeeds{NeedsPart: true}).YAML(),
	)
	if err := os.WriteFile(filepath.Join(dir, name+".yaml"), text, 0o600); err != nil {
		return fmt.Errorf("write recipe %s: %w", name, err)
	}
	return nil
}

// WriteTemplates writes each product's template to dir/<key>.png, creating dir if necessary. A recipe can use dir as
// its reference folder.
func (s *Series) WriteTemplates(dir string) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return fmt.Errorf("write templates: %w", err)
	}
	for p := range s.Products() {
		key, img, err := s.Template(p)
		if err != nil {
			return fmt.Errorf("draw template %d: %w", p, err)
		}
		data, err := PNG(img)
		if err != nil {
			return fmt.Errorf("encode template %s: %w", key, err)
		}
		if err := os.WriteFile(filepath.Join(dir, key+".png"), data, 0o600); err != nil {
			return fmt.Errorf("write template %s: %w", key, err)
		}
	}
	return nil
}
