// Package process tests assayd as an operator meets it: started, killed, drained, and short of disk.
package process
