package inspection

// ExportRequest selects the content and format of an export. See docs/how-to/export.md.
type ExportRequest struct {
	Table string // parts, results, defects, values or labels
	// Format is xlsx, csv, ndjson or parquet. The table "values" also allows dfq. The table "labels" requires coco or
	// yolo.
	Format string
	Query  Query // Query selects the results to export. Its paging and sort order are ignored.
	// Selection narrows the results of Query.
	Selection ExportSelection
}

// ExportSelection has the criteria of the console's lists for which the store has no index. A result must match every
// field that is set, and DefectKind, Decision and Area must all match the same defect.
type ExportSelection struct {
	View      string
	Reference string
	// DefectKind is a class or a Defect.Kind. If an operator has named the defect's class, that class counts instead.
	DefectKind string
	// Decision is undecided, real, false_call or escape. Without it, DefectKind and Area match no missed defect.
	Decision string
	// Area contains the centre of the defect. It is "left,top,right,bottom", in fractions of the image's size.
	Area string
	// Reason selects the parts that the statistics count under this named reason, each by the frame that shows it.
	Reason string
	// ByResults applies the query to the results even for the table "parts", which then has the parts of those results.
	ByResults bool
}

// ExportSummary describes a complete export.
type ExportSummary struct {
	Rows int64 // the number of rows, or of images in a labels export
	// LeftOut counts the reviewed results that were skipped as unusable for training, keyed by reason. It is used only
	// when exporting labels.
	LeftOut map[string]int64
	// ThinBoxes counts the exported boxes that Ultralytics would drop during training, and Warning says so in words. They
	// are used only when exporting labels.
	ThinBoxes int64
	Warning   string
}
