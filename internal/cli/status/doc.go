// Package status implements the commands "assay status" and "assay alarms".
package status
