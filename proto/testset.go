package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromTestSet converts a test set.
func FromTestSet(s inspection.TestSet) *assayv1.TestSet {
	return &assayv1.TestSet{
		Name:         s.Name,
		Recipe:       s.Recipe,
		Own:          s.Own(),
		Counts:       fromTestCounts(s.Counts),
		Missing:      fromInt(s.Missing),
		Bytes:        s.Bytes,
		Dropped:      fromTestCounts(s.Dropped),
		Digest:       s.Digest,
		DefectDigest: s.DefectDigest,
	}
}

func fromTestCounts(n map[inspection.TestKind]int) *assayv1.TestCounts {
	return &assayv1.TestCounts{
		Escapes:    fromInt(n[inspection.TestEscape]),
		Defects:    fromInt(n[inspection.TestDefect]),
		FalseCalls: fromInt(n[inspection.TestFalseCall]),
		Good:       fromInt(n[inspection.TestGood]),
		Undecided:  fromInt(n[inspection.TestUndecided]),
	}
}

// FromTestItem converts an item of a test set.
func FromTestItem(it inspection.TestItem) *assayv1.TestItem {
	m := &assayv1.TestItem{
		Id:        it.ID,
		Kind:      enumByName[assayv1.TestKind](it.Kind),
		Result:    string(it.Result),
		File:      it.File,
		View:      it.Frame.View,
		Reference: it.Frame.Reference,
		Serial:    it.Frame.Serial,
		Lot:       it.Frame.Lot,
		Image:     FromImageInfo(it.Image),
		Missing:   it.Missing,
		Class:     it.Class,
		Boxes:     mapSlice(it.Boxes, FromBox),
		Pinned:    it.Pinned,
		By:        it.By,
		At:        FromTime(it.At),
	}
	if it.Result != "" {
		m.Key = FromKey(it.Frame.Key)
	}
	return m
}

// FromTestSetAddition converts the outcome of adding to a test set.
func FromTestSetAddition(a inspection.TestSetAddition) *assayv1.TestSetAddition {
	return &assayv1.TestSetAddition{
		Added:    fromInt(a.Added),
		Known:    fromInt(a.Known),
		NoTruth:  fromInt(a.NoTruth),
		Missing:  a.Missing,
		Rejected: a.Rejected,
		Set:      FromTestSet(a.Set),
	}
}

// FromLabelledImage describes an image that is sent in chunks after f.
func FromLabelledImage(f *assayv1.LabelledFile, im inspection.Image) *assayv1.LabelledFile {
	f.Format = FromImageFormat(im.Format)
	f.PixelFormat = uint32(im.PixelFormat)
	f.Width = fromSize(im.Width)
	f.Height = fromSize(im.Height)
	f.Stride = fromSize(im.Stride)
	return f
}
