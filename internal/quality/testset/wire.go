package testset

import (
	"cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func fromTestSet(s Set) *assayv1.TestSet {
	return &assayv1.TestSet{
		Name:         s.Name,
		Recipe:       s.Recipe,
		Own:          s.Own(),
		Counts:       fromTestCounts(s.Counts),
		Missing:      proto.FromInt(s.Missing),
		Bytes:        s.Bytes,
		Dropped:      fromTestCounts(s.Dropped),
		Digest:       s.Digest,
		DefectDigest: s.DefectDigest,
	}
}

func fromTestCounts(n map[inspection.TestKind]int) *assayv1.TestCounts {
	return &assayv1.TestCounts{
		Escapes:    proto.FromInt(n[inspection.TestEscape]),
		Defects:    proto.FromInt(n[inspection.TestDefect]),
		FalseCalls: proto.FromInt(n[inspection.TestFalseCall]),
		Good:       proto.FromInt(n[inspection.TestGood]),
		Undecided:  proto.FromInt(n[inspection.TestUndecided]),
	}
}

// FromItem converts a test item to its protobuf message.
func FromItem(it inspection.TestItem) *assayv1.TestItem {
	m := &assayv1.TestItem{
		Id:        it.ID,
		Kind:      proto.EnumByName[assayv1.TestKind](it.Kind),
		Result:    string(it.Result),
		File:      it.File,
		View:      it.Frame.View,
		Reference: it.Frame.Reference,
		Serial:    cmp.Or(it.Frame.Serial, it.Serial),
		Use:       proto.EnumByName[assayv1.ImageUse](it.Use),
		Lot:       it.Frame.Lot,
		Image:     proto.FromImageInfo(it.Image),
		Missing:   it.Missing,
		Class:     it.Class,
		Boxes:     proto.MapSlice(it.Boxes, proto.FromBox),
		Pinned:    it.Pinned,
		Paths:     it.Paths,
		Classes:   proto.MapSlice(it.Classes, fromClassLabel),
		By:        it.By,
		At:        proto.FromTime(it.At),
		Revision:  Revision(it),

		ProposedClasses: proto.MapSlice(it.Proposed, fromClassLabel),
	}
	if it.PartLabels != nil {
		m.PartLabels = &assayv1.PartLabels{Boxes: proto.MapSlice(it.PartLabels.Boxes, FromPartBox)}
	}
	if it.Result != "" {
		m.Key = proto.FromKey(it.Frame.Key)
	}
	return m
}

func fromClassLabel(l inspection.ClassLabel) *assayv1.ClassLabel {
	return &assayv1.ClassLabel{
		Region: l.Region,
		Crop:   proto.FromBox(l.Crop),
		Number: proto.FromInt(l.Number),
		Name:   l.Name,
		Fails:  l.Fails,
		Object: l.Object,
	}
}

// FromPartBox converts the box of a part to its protobuf message.
func FromPartBox(part inspection.PartBox) *assayv1.PartBox {
	return &assayv1.PartBox{Box: proto.FromBox(part.Box), Class: part.Class}
}

func toPartLabels(m *assayv1.PartLabels) *inspection.PartLabels {
	if m == nil {
		return nil
	}
	toPartBox := func(part *assayv1.PartBox) inspection.PartBox {
		return inspection.PartBox{Box: proto.ToBox(part.GetBox()), Class: part.GetClass()}
	}
	return &inspection.PartLabels{Boxes: proto.MapSlice(m.GetBoxes(), toPartBox)}
}

func toObjectClass(m *assayv1.ObjectClass) ObjectClass {
	return ObjectClass{Region: m.GetRegion(), Box: proto.ToBox(m.GetBox()), Number: int(m.GetNumber())}
}

// toClassNumbers converts the class numbers of a request to the form that WithClasses takes.
func toClassNumbers(m map[string]int32) map[string]int {
	numbers := map[string]int{}
	for region, number := range m {
		numbers[region] = int(number)
	}
	return numbers
}

func fromTestSetAddition(a Addition) *assayv1.TestSetAddition {
	return &assayv1.TestSetAddition{
		Added:    proto.FromInt(a.Added),
		Known:    proto.FromInt(a.Known),
		NoTruth:  proto.FromInt(a.NoTruth),
		Missing:  a.Missing,
		Rejected: a.Rejected,
		Items:    a.Items,
		OtherUse: a.OtherUse,
		Set:      fromTestSet(a.Set),
	}
}
