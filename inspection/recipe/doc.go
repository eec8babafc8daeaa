// Package recipe parses a recipe's YAML and template images into an *inspection.Recipe. It reports every error with
// line, field and remedy, computes the digest, and hot-reloads a folder of recipe files.
//
// It does not apply recipes (see inspection.Recipe.Judge), store revisions (see Revisions), know which models exist, or
// decode images.
package recipe
