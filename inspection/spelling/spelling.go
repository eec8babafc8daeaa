// Package spelling finds the names that a person may have meant to type.
package spelling

import (
	"cmp"
	"slices"
	"strings"
)

// Similar returns the known names that differ from word by a few typing errors or by case, the most similar first.
// Equally similar names keep their order.
func Similar(word string, known []string) (similar []string) {
	limit := 1 + min(3, (len(word)+1)/2)
	distances := map[string]int{}
	for _, name := range known {
		_, isRepeated := distances[name]
		if d := editDistance(strings.ToLower(word), strings.ToLower(name), limit); d < limit && !isRepeated {
			distances[name] = d
			similar = append(similar, name)
		}
	}
	slices.SortStableFunc(similar, func(a, b string) int { return cmp.Compare(distances[a], distances[b]) })
	return similar
}

// editDistance returns the Levenshtein distance in bytes, capped at limit.
func editDistance(a, b string, limit int) int {
	if len(a)-len(b) >= limit || len(b)-len(a) >= limit {
		return limit
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j+1]+1, row[j]+1)
		}
	}
	return min(row[len(b)], limit)
}

// WithinOneTypo reports whether a and b are equal, or differ by one byte that is added, left out, replaced, or swapped
// with its neighbour. That is a Damerau-Levenshtein distance of at most 1.
func WithinOneTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	isSwapped := len(a) > 1 && len(b) > 1 && a[0] == b[1] && a[1] == b[0] && a[2:] == b[2:]
	return isSwapped || editDistance(a, b, 2) < 2
}
