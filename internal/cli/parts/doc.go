// Package parts implements the commands about parts: parts, interlock, release and job.
package parts
