package tiling

import "image"

// small says of a part of a region how far it is from counting. The zero value is what counts by itself.
type small struct {
	cells int // of the tile's map
	least int // that a region must have
}

// takes lets a sighting stand for another one too: where that counts by itself, both do.
func (s *small) takes(other sighting) {
	if other.least == 0 {
		*s = small{}
	}
}

// dropSpecks removes the groups whose parts do not make a region together. An anomaly model that finds no region in a
// tile speaks of the tile as a whole: where a part of one turns out to lie there, its finding goes to that part.
func dropSpecks(all []sighting, gone []bool, score []float64, groups groups) {
	members := map[int][]int{} // of groups with a small part
	for i, s := range all {
		if !gone[i] && s.least > 0 {
			members[groups.of(i)] = nil
		}
	}
	if len(members) == 0 {
		return
	}
	for i := range all {
		if m, ok := members[groups.of(i)]; ok && !gone[i] {
			members[groups.of(i)] = append(m, i)
		}
	}
	for _, m := range members {
		if !enough(all, m) {
			for _, i := range m {
				gone[i] = true
			}
		}
	}
	dropWide(all, gone, score)
}

// dropWide drops the wide sightings of a tile in which a part of a region is left. That part takes their score.
func dropWide(all []sighting, gone []bool, score []float64) {
	found := map[image.Rectangle]int{} // by tile, its surest part of a region
	for i, s := range all {
		if _, ok := found[s.tile]; !ok && !gone[i] && s.least > 0 {
			found[s.tile] = i
		}
	}
	for i, s := range all {
		if part, ok := found[s.tile]; ok && s.wide && !gone[i] {
			gone[i] = true
			score[part] = max(score[part], s.Score)
		}
	}
}

// enough reports whether parts are as large as a region must be. What several tiles saw counts once, as far as masks
// tell.
func enough(all []sighting, parts []int) bool {
	cells, pixels := 0, 0
	var masks []window
	for _, i := range parts {
		if all[i].least == 0 {
			return true
		}
		cells += all[i].cells
		if all[i].Mask != nil {
			masks = append(masks, all[i].mask)
			pixels = pixels + all[i].mask.pixels()
		}
	}
	size := float64(cells)
	if len(masks) == len(parts) && pixels > 0 {
		size *= float64(united(masks).pixels()) / float64(pixels)
	}
	// tiles divide the image into cells differently: by half of one, it may be
	return size+0.5 >= float64(all[parts[0]].least)
}
