// Package results implements the commands "assay results" and "assay export".
package results
