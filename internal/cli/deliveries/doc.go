// Package deliveries implements the commands "assay deliveries" and "assay receive".
package deliveries
