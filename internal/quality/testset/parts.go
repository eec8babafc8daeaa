package testset

import (
	"cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// PartKeys returns the keys by which an item's physical part is recognised in other items, in results and in the
// training images of a model. Two images show the same part if they share a key.
func PartKeys(it inspection.TestItem) []string {
	it.Frame.Serial = it.Serial
	if it.Serial != "" {
		it.Frame.RunID = "" // A client may use one run ID with several serials.
	}
	return append(models.PartKeys(it.Frame, it.Image), it.ID)
}

// ResultKeys is like PartKeys, but for a result.
func ResultKeys(r inspection.Result) []string {
	return PartKeys(inspection.TestItem{ID: string(r.ID), Serial: r.Frame.Serial, Frame: r.Frame, Image: r.Image})
}

// SetSharedSerials sets the function that reports whether a serial at a station stands for many parts, as the serial of
// a carrier or a no-read text does. The function must not access the database.
func (k *Keeper) SetSharedSerials(isShared func(at inspection.FrameKey, serial string) bool) {
	k.isSharedSerial.Store(&isShared)
}

// joinParts sets Part and Serial of the items, and gives all images of one part the same Use. A reservation for testing
// wins, so that a test image is not learned when it comes again from the line.
func (k *Keeper) joinParts(items []inspection.TestItem) {
	parent := make([]int, len(items)) // union-find over the items' indices
	root := func(i int) int {
		for parent[i] != i {
			parent[i] = parent[parent[i]]
			i = parent[i]
		}
		return i
	}
	isShared := k.isSharedSerial.Load()
	seen := map[string]int{}
	for i := range items {
		it := &items[i]
		it.Serial = cmp.Or(it.Serial, it.Frame.Serial)
		if isShared != nil && (*isShared)(it.Frame.Key, it.Serial) {
			it.Serial = ""
		}
		parent[i] = i
		for _, key := range PartKeys(*it) {
			if other, found := seen[key]; found {
				parent[root(i)] = root(other)
			}
			seen[key] = i
		}
	}
	uses := map[int]inspection.ImageUse{}
	for i, it := range items {
		if it.Use != "" && uses[root(i)] != inspection.UseTesting {
			uses[root(i)] = it.Use
		}
	}
	for i := range items {
		items[i].Part = items[root(i)].ID
		items[i].Use = uses[root(i)]
	}
}
