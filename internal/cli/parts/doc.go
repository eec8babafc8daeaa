// Package parts implements the commands "assay parts", "assay interlock", "assay free" and "assay job".
package parts
