// Package modelcmd implements the command "assay models" and its subcommands.
package modelcmd
