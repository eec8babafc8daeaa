package models_test

import (
	"fmt"
	"log"

	"github.com/assay-vision/assay/models"
)

// A repository finds a model's active version. Add models.Dir("/path") to the roots for models of your own.
func Example() {
	repo, err := models.Open(models.Shipped())
	if err != nil {
		log.Fatal(err)
	}
	model, err := repo.Get("steel", "")
	if err != nil {
		log.Fatal(err)
	}
	manifest := model.Manifest
	input := manifest.Inputs[0]
	fmt.Printf("%s@%s: %s, %d labels\n", model.Ref.Name, model.Ref.Version, manifest.Task, len(manifest.Labels))
	fmt.Printf("input %s: %dx%d %s\n", input.Name, input.Width, input.Height, input.Color)
	// Output:
	// steel@1: classify, 7 labels
	// input image: 128x128 gray
}
