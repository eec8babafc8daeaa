// Package admin implements the commands for administrators: keys, users, certs and cluster.
package admin
