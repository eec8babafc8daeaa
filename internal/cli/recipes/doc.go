// Package recipes implements the commands about recipes: recipes, thresholds and template.
package recipes
