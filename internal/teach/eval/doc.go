// Package eval compares model output with ground truth: average precision for detection, confusion matrices for
// classification, AUROC and AUPRO for anomaly detection. Package layout reads its data sets.
//
// It does not depend on nodes, recipes or the wire format.
package eval
