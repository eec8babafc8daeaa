package layout

import (
	"regexp"
	"slices"
	"strings"

	"github.com/assay-vision/assay/models"
)

const splitSuffix = `(\d{4}|_public|[ _-]?(data|images|set))?(\.zip)?$`

var (
	// COCO appends a year to the name of a split, MVTec AD 2 has test_public, and CVAT has obj_Test_data.
	trainSplit = regexp.MustCompile(`(?i)^(obj_)?train(ing)?` + splitSuffix)
	testSplit  = regexp.MustCompile(`(?i)^(obj_)?(val|valid|validation|test|testing)` + splitSuffix)
	// word matches the words of normal_test, good2, GoodParts and OKParts.
	word = regexp.MustCompile(`\p{Lu}?\p{Ll}+|\p{Lu}+|\p{Lo}+`)
	// wordStart finds where a capitalised word follows an abbreviation.
	wordStart = regexp.MustCompile(`(\p{Lu})(\p{Lu}\p{Ll})`)
)

func isTrainSplit(name string) bool { return trainSplit.MatchString(name) }

func isTestSplit(name string) bool { return testSplit.MatchString(name) }

func isSplit(name string) bool { return isTrainSplit(name) || isTestSplit(name) }

func isImagesFolder(name string) bool {
	return strings.EqualFold(name, "images") || strings.EqualFold(name, "JPEGImages")
}

// isStructural reports whether a folder's name only arranges a data set, and so says nothing about good or bad.
func isStructural(name string) bool { return isSplit(name) || isImagesFolder(name) }

// labelOf returns a folder's name as it is compared. A ZIP file counts as a folder.
func labelOf(name string) string { return strings.TrimSuffix(strings.ToLower(name), ".zip") }

func isGoodName(name string) bool { return models.IsGoodLabel(labelOf(name)) }

// isBadName reports whether a name means bad without naming a class of defects.
func isBadName(name string) bool {
	return slices.Contains([]string{"defect", "defects", "defective", "bad", "ng", "nok"}, labelOf(name))
}

func wordsOf(name string) []string {
	words := word.FindAllString(wordStart.ReplaceAllString(name, "$1 $2"), -1)
	for i := range words {
		words[i] = strings.ToLower(words[i])
	}
	return words
}

func isNegation(word string) bool {
	return slices.Contains([]string{"no", "not", "non", "n", "free", "without"}, word)
}

// suggestsGood reports whether a name seems to mean good, as ok_front and defect_free do, and not_ok does not. That is
// never enough for a label.
func suggestsGood(name string) bool {
	words := wordsOf(name)
	if slices.ContainsFunc(words, isNegation) {
		return slices.ContainsFunc(words, isBadName)
	}
	return slices.ContainsFunc(words, isGoodName)
}

// mayMeanGood reports whether a name is too doubtful for a class of defects.
func mayMeanGood(name string) bool {
	return suggestsGood(name) || slices.ContainsFunc(wordsOf(name), isGoodName)
}
