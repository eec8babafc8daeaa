package recipe_test

// The kinds import this package, so only an external test can link them for the others.
import _ "github.com/assay-vision/assay/inference/tools"
