// Package access knows who may call a node and what for: principals with their roles and lines, and the keys that prove
// who somebody is. It knows no network and no calls: whoever serves says which right a call needs.
package access
