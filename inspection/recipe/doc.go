// Package recipe parses a recipe's YAML and template images into an *inspection.Recipe. It reports every error with
// line, field and remedy, computes the digest, converts to and from revisions, and follows a folder of recipe files.
//
// It does not judge (see inspection.Recipe.Judge), know which revision is active or which models exist, or decode
// images.
package recipe
