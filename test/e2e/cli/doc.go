// Package cli tests the command line tool, as a user runs it, against assayd.
package cli
