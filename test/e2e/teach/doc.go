// Package teach tests how a node teaches products and learns from dispositions.
package teach
