package proof

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// newVersion returns the files of a version with the candidates that have passed, or nil if none has. The main graph,
// the golden set and the variants of other people stay as they are, so a node without OpenVINO runs what it ran before.
func (b *bench) newVersion(report *Report) (map[string][]byte, error) {
	variants := slices.Clone(b.manifest.Variants)
	hasPassed := false
	for _, c := range report.Candidates {
		isEarlier := func(v models.Variant) bool {
			return v.Name == c.Variant.Name || v.File == c.Variant.File && v.Precision == c.Variant.Precision
		}
		switch {
		case c.Dropped.IsZero():
			hasPassed = true
			variants = append(slices.DeleteFunc(variants, isEarlier), c.Variant)
		case c.Time > 0 && c.Dropped.Code != codeNotFaster && slices.ContainsFunc(variants, isEarlier):
			variants = slices.DeleteFunc(variants, isEarlier)
			report.Notes = append(report.Notes, inspection.Problemf("OPTIMIZE_EARLIER_VARIANT",
				"version %s has an earlier variant in %s, which may have the same fault: release a version without it",
				b.task.Model.Version, c.Variant.Precision).
				With("version", b.task.Model.Version).With("precision", c.Variant.Precision))
		case c.Variant.Name == Int8.Name: // An earlier variant stays, so it needs its own graph back.
			b.files[Int8.File] = b.task.Files[b.folder()+"/"+Int8.File]
		}
	}
	if !hasPassed {
		return nil, nil
	}
	text, err := withSections(b.files[models.ManifestFile], models.VariantsText(variants), "variants")
	if err != nil {
		return nil, err
	}
	manifest, err := models.ParseManifest(models.ManifestFile, text)
	if err != nil {
		return nil, fmt.Errorf("the new version: %w", err)
	}
	files := map[string][]byte{}
	for _, name := range manifest.Files() {
		files[name] = b.files[name]
	}
	files[models.ManifestFile] = text
	return files, nil
}

// withSections returns a manifest without some keys, and with more text at its end. It edits the parsed document,
// because a program may have written the manifest in any style of YAML. Comments stay.
func withSections(manifest []byte, added string, removed ...string) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(manifest, &doc); err != nil {
		return nil, err
	}
	root := doc.Content[0] // The manifest has been parsed before, so it is a mapping.
	root.Style = 0
	var kept []*yaml.Node
	for pair := range slices.Chunk(root.Content, 2) {
		if !slices.Contains(removed, pair[0].Value) {
			kept = append(kept, pair...)
		}
	}
	root.Content = kept
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(&doc), encoder.Close())
	return append(text.Bytes(), added...), err
}
