// Package smalldisk provides a small file system that a test can fill, to see what a node does on a full disk.
package smalldisk
