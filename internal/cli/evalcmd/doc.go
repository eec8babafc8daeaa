// Package evalcmd implements the commands "assay eval" and "assay render".
package evalcmd
