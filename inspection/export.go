package inspection

// ExportRequest selects the content and format of an export. See docs/how-to/export.md.
type ExportRequest struct {
	Table string // parts, results, defects, values or labels
	// Format is csv, ndjson or parquet. The table "values" also allows dfq. The table "labels" requires coco or yolo.
	Format string
	Query  Query // Query selects the results to export. Its paging and sort order are ignored.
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
