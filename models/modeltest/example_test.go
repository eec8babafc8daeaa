package modeltest_test

import (
	"fmt"

	"github.com/assay-vision/assay/models/modeltest"
)

// A model with small batches loads faster, because each batch size is warmed up.
func ExampleSmallBatches() {
	manifest := []byte("task: detect\nbatch_sizes: [1, 2, 4, 8]\n")
	fmt.Print(string(modeltest.SmallBatches(manifest)))
	// Output:
	// task: detect
	//
	// batch_sizes: [1, 2]
}
