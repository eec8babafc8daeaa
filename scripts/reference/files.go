package main

import (
	"reflect"

	_ "github.com/assay-vision/assay/inference/tools"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/capture/agent"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/models"
)

const notation = "In a key, `[]` stands for each entry of a list, and `NAME` for a name that you choose."

func writeSettings(p *page) {
	p.paragraph("# Settings")
	p.paragraph("A node reads its settings from the YAML file of `assayd --config`. Every key may be left out. " +
		"`assayd config` prints the values that result.")
	p.paragraph("The environment overrides the file: `%sLISTEN__GRPC` is `listen.grpc`. "+
		"`--set listen.grpc=...` overrides both.", config.EnvPrefix)
	p.paragraph("Write a duration as `150ms`, `2s` or `8h`, and bytes as a number or as `64MiB`. " +
		"In a key, `[]` stands for each entry of a list.")
	p.paragraph("The sections %s are the plant's settings. They are kept in the database, are the same on all nodes, "+
		"and change without a restart. `assay settings export` shows those in effect. "+
		"All other sections belong to one node, and need a restart.", codes(config.Sections()))
	p.sections(newKeyReader(p, "koanf").keys(reflect.ValueOf(config.Default())))
}

func writeRecipe(p *page) {
	p.paragraph("# Recipe file")
	p.paragraph("A recipe is one YAML file that says how a product is inspected. Unknown keys, duplicate keys, " +
		"YAML anchors and numbers out of range are refused, each with its line and a remedy.")
	writeFile(p, recipe.Schema{})
	for _, kind := range recipe.ToolKinds() {
		p.paragraph("## The %s tool", kind.Name)
		p.table(keyColumns, keyRows("tools.NAME.", newKeyReader(p, "yaml").keys(reflect.ValueOf(kind.Keys))))
	}
}

func writeManifest(p *page) {
	p.paragraph("# Model manifest")
	p.paragraph(
		"The manifest `model.yaml` lies beside `model.onnx`, and says what the graph cannot say about itself. " +
			"Unknown keys, duplicate keys, YAML anchors and keys without effect are refused, each with its line and a remedy.",
	)
	writeFile(p, models.Manifest{})
}

func writeFile(p *page, schema any) {
	keys := newKeyReader(p, "yaml").keys(reflect.ValueOf(schema))
	p.paragraph("%s", notation)
	p.paragraph("## Top level")
	p.overview(keys)
	p.sections(keys)
}

func writeCamerasFile(p *page) {
	r := newKeyReader(p, "yaml")
	p.paragraph("# Cameras file")
	p.paragraph("`assay cameras run` reads the cameras of one computer from `cameras.yaml`. Unknown keys and keys " +
		"without a value are refused, with their line. Relative paths start at the file's folder.")
	p.paragraph("## Top level")
	p.overview(append(r.keys(reflect.ValueOf(agent.Config{})), key{
		name:    "cameras",
		kind:    "mapping",
		preset:  "none",
		meaning: "One entry for each camera, under its name.",
		joint:   ".NAME.",
	}))
	camera := r.keys(reflect.ValueOf(agent.Camera{}))
	p.paragraph("## cameras")
	p.paragraph("These are the keys of one camera. It has exactly one source, such as `genicam` or `watch`. " +
		"A key that is also at the top level overrides it for this camera.")
	p.overview(camera)
	p.sections(camera)
}
