package benchmarks

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/internal/synthetic"
)

// networks returns the names of the neural networks that were generated for the benchmarks.
func networks() (all []string) {
	for _, k := range networkFamilies() {
		all = append(all, k.networks...)
	}
	return all
}

// writeRecipe writes a recipe file for the named benchmark model into dir.
func writeRecipe(dir, name string) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	text := fmt.Sprintf("name: %s\nmodel: %s\nreport_at: %v\nbudget: 60s\nfallback: REVIEW\nkeep: {pass: none}\n"+
		"image: {refuse_repeated: false}\n"+
		"classes:\n  hot: {review_at: 0.3, reject_at: 0.6}\n  warm: {ignore: true}\n", name, name, reportAt)
	return os.WriteFile(filepath.Join(dir, name+".yaml"), []byte(text), 0o600)
}

// writeRecipes writes the recipes for all benchmarks. They store no PASS images, and have a generous budget of 60 s.
// Benchmarks that test deadlines override the budget in each frame.
func writeRecipes(dir string, series *synthetic.Series) error {
	for _, name := range networks() {
		if err := writeRecipe(dir, name); err != nil {
			return err
		}
	}
	// The circuit board recipe reports defects but its threshold is the highest possible score. Every board therefore
	// passes, and no image is saved.
	text := fmt.Sprintf(
		"name: pcb-pair\nmodel: pcb-pair\nreference: {folder: templates, align: none}\nreport_at: %v\nbudget: 60s\n"+
			"fallback: REVIEW\nimage: {refuse_repeated: false}\n"+
			"keep: {pass: none}\nclasses:\n  \"*\": {review_at: 1}\n",
		reportAt,
	)
	if err := os.WriteFile(filepath.Join(dir, "pcb-pair.yaml"), []byte(text), 0o600); err != nil {
		return err
	}
	return series.WriteTemplates(filepath.Join(dir, "templates"))
}
