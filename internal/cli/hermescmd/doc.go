// Package hermescmd implements the command "assay hermes", which runs a Hermes bridge in an SMT line.
package hermescmd
