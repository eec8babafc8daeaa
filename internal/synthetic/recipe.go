package synthetic

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// recipeText judges rendered boards with the built-in model. Every image is kept, so that a person can look at each
// verdict.
const recipeText = `# Judges rendered boards, each compared with its product's template.
name: %[1]s
model: pcb-pair
reference: {folder: %[1]s, align: translation, max_shift_px: 6}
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

// WriteRecipe writes the recipe name.yaml, which judges the series' boards within the budget, and its templates in the
// folder name beside it. dir is a node's recipes.dir, made when missing; name is a word that is fit for a file.
// The image limits are derived from clean boards of the series.
func (s *Series) WriteRecipe(dir, name string, budget time.Duration) error {
	if err := s.WriteTemplates(filepath.Join(dir, name)); err != nil {
		return err
	}
	good, err := s.goodFacts()
	if err != nil {
		return fmt.Errorf("measure the boards of recipe %s: %w", name, err)
	}
	text := fmt.Appendf(nil, recipeText, name, budget, inspection.LimitsFor(good).YAML())
	if err := os.WriteFile(filepath.Join(dir, name+".yaml"), text, 0o600); err != nil {
		return fmt.Errorf("write recipe %s: %w", name, err)
	}
	return nil
}

// WriteTemplates writes the template of every product as <key>.png into dir, made when missing: a recipe's reference
// folder.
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
