package images

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Index is the database that lists the images. Package store implements it. Its methods concern this node's images
// unless they say otherwise.
type Index interface {
	FileIndex
	AgeLog
	UploadQueue
	ResultRetention

	// Owner describes the node that stores the image files.
	Owner() Owner
	// TemporaryBytes returns how many bytes of the local database are temporary data, which will be freed soon.
	TemporaryBytes(ctx context.Context) (int64, error)
	// WallClock returns the current time according to the database.
	WallClock() time.Time
}

// Owner is the node that has the image files.
type Owner struct {
	DataDir string
	Shared  bool   // Shared is true if the node shares its database with other nodes.
	Node    string // Node is the node name that is recorded with each image. It is empty unless Shared is true.
	// Names lists all names that the node has used with this data directory. It is set only if Shared is true.
	Names []string
}

// FileIndex records where each image's file is, and whether it has been written or deleted.
type FileIndex interface {
	// Image returns the metadata of a result's image, whichever node stores it. It returns ErrNotFound for an unknown
	// result.
	Image(ctx context.Context, id inspection.ResultID) (inspection.ImageInfo, error)
	// Files returns the image files of the given results, whichever node stores them. Unknown ids are left out.
	Files(ctx context.Context, ids []inspection.ResultID) ([]File, error)
	// PendingFiles returns up to limit images that are not yet recorded as written.
	PendingFiles(ctx context.Context, limit int) ([]File, error)
	// KeptFiles returns up to limit stored images with the given rank. For paging, it returns only those with
	// File.Number > after.
	KeptFiles(ctx context.Context, rank Rank, after int64, limit int) ([]File, error)
	// EvictableFiles returns up to limit stored images in the order of deletion: lowest Rank first, and oldest first
	// within a rank.
	EvictableFiles(ctx context.Context, limit int) ([]File, error)
	// ExpiredFiles returns up to limit images of the given rank that are older than `before`. Both the wall clock and
	// the node's accumulated running time have to agree that an image is that old. For paging, it returns only those
	// with File.Number > after.
	ExpiredFiles(ctx context.Context, rank Rank, before Checkpoint, after int64, limit int) ([]File, error)
	// SparedResults returns those of the given result numbers whose part waits for review or is on hold.
	SparedResults(ctx context.Context, numbers []int64) ([]int64, error)
	// Totals returns the number of results per verdict, and the number and size of images per state.
	Totals(ctx context.Context) (Totals, error)

	// ChangeStates applies changes in one transaction. It skips a change if the image's current state differs from the
	// change's From field.
	ChangeStates(ctx context.Context, changes []StateChange) error
	// JournalStates records the state changes of new images in the node's journal. The database cannot be updated
	// directly, because the images' results may not be there yet. It returns false if the node has no journal.
	JournalStates(ctx context.Context, changes []StateChange) (journaled bool, err error)
}

// File is the database's record of an image file.
type File struct {
	Number int64 // the result's number
	ID     inspection.ResultID
	// Ref is the file's path within the images folder. It is set even before the file is written.
	Ref    string
	Size   int64
	XXH128 string
	State  string // State is the name of an inspection.ImageState, or "none" if the frame has no image data.
	Node   string // the node that has the file
	Rank   Rank
}

// StateChange is a transition of an image's state.
type StateChange struct {
	ID   inspection.ResultID   `json:"ID"`
	From inspection.ImageState `json:"From"`
	To   inspection.ImageState `json:"To"`
	Ref  string                `json:"Ref"`
	Size int64                 `json:"Size"` // the file's size, if a file was written
	// Saved is the number of bytes saved by compression. It is set together with SHA256.
	Saved int64 `json:"Saved"`
	// SHA256 is the checksum of a newly written image. If it is empty, the stored checksum is left unchanged.
	SHA256 string `json:"SHA256"`
	// XXH128 is the image's checksum. It is required if the database lists the image under another node, and this
	// node's copy is to take its place.
	XXH128 string `json:"XXH128"`
}

// Rank decides which images are deleted first when space runs short. The lowest rank goes first.
type Rank int

// The database assigns one of these ranks to each image.
const (
	RankPass Rank = iota // RankPass is for frames that passed, and for simulated frames.
	// RankBulk is for frames that did not pass, and whose only review was a bulk disposition.
	RankBulk
	// RankUnreviewed is for undecided frames that did not pass, but have no defect in the review queue. Examples are
	// ejected frames and frames that could not be judged. Challenge parts also have this rank.
	RankUnreviewed
	// RankReviewed is for frames whose review is over, such as closed false calls. They are training data.
	RankReviewed
	// RankSpotCheck is for spot checks that await review.
	RankSpotCheck
	// RankEvidence is for frames with a defect that awaits review, and for frames on hold. They are kept longest,
	// because a part is stopped until somebody has looked at them.
	RankEvidence

	numRanks
)

// Amount is a number of images and their bytes.
type Amount struct {
	Count int64
	Bytes int64
}

// Totals counts the results of the whole cluster, and the images of this node. Simulated frames are counted in
// Simulated, not in Results. Images includes their images too, except for discarded ones.
type Totals struct {
	// Results counts the results by their current verdict. It excludes simulated frames.
	Results   map[inspection.Verdict]int64
	Simulated int64
	Images    map[inspection.ImageState]Amount
}

// AgeLog records which revision the database had reached at various times. This shows how old a result is without
// relying on the wall clock.
type AgeLog interface {
	// LastCheckpoint returns the most recently saved checkpoint, or the zero value if there is none.
	LastCheckpoint(ctx context.Context) (Checkpoint, error)
	// SaveCheckpoint stores c together with the database's current revision.
	SaveCheckpoint(ctx context.Context, c Checkpoint) error
	// RevisionAt returns the database revision of the last checkpoint with Elapsed <= elapsed. It returns 0 if there is
	// no such checkpoint.
	RevisionAt(ctx context.Context, elapsed time.Duration) (int64, error)
}

// Checkpoint describes one moment in two ways: as the node's accumulated running time (see ageClock), and as wall-clock
// time.
type Checkpoint struct {
	Elapsed time.Duration
	Wall    time.Time
}

// Cutoff is the age limit for deleting data, given both as a database revision and as a wall-clock time. Data may be
// deleted only if it is old enough by both measures. The zero value lets nothing be deleted.
type Cutoff struct {
	Revision int64 // Revision is the newest database revision that is old enough.
	Wall     int64 // Wall is the wall-clock limit, in Unix microseconds.
}

// BucketNode is recorded in place of a node name when an image's only copy is in the storage bucket.
const BucketNode = "(bucket)"

// Object is an image in the bucket, or on its way there.
type Object struct {
	Number int64 // Number is the result's number, or 0 if the result has been deleted.
	ID     inspection.ResultID
	Name   string
}

// UploadQueue lists the images that belong in the bucket.
type UploadQueue interface {
	// QueueUploads examines the next batch of changed parts, and queues the images that belong in the bucket. It covers
	// the images of all nodes.
	QueueUploads(ctx context.Context, limit int) (more bool, err error)
	// QueuedUploads returns the queued images that have a file on disk, newest first.
	QueuedUploads(ctx context.Context, limit int) ([]Object, error)
	// UploadSource returns the metadata of an image that is to be uploaded. Unlike FileIndex.Image, it never waits
	// behind clients' queries.
	UploadSource(ctx context.Context, id inspection.ResultID) (inspection.ImageInfo, error)
	// ConfirmUpload records that the bucket has an object.
	ConfirmUpload(ctx context.Context, o Object) error
	// UploadedObject returns an image's name in the bucket, or "" if the bucket does not have the image.
	UploadedObject(ctx context.Context, id inspection.ResultID) (string, error)
	// ExpiredObjects returns up to limit objects that are older than `before`, whichever node uploaded them. For paging,
	// it returns only those with Object.Number > after.
	ExpiredObjects(ctx context.Context, before Cutoff, after int64, limit int) ([]Object, error)
	// OrphanedObjects returns the objects of deleted results, and the unconfirmed uploads whose local file has been
	// deleted, whichever node uploaded them.
	OrphanedObjects(ctx context.Context, limit int) ([]Object, error)
	// ForgetObjects records that objects were deleted from the bucket.
	ForgetObjects(ctx context.Context, objects []Object) error
}

// ResultRetention deletes old results from a shared database. The age of results is measured in the same way as the age
// of images.
type ResultRetention interface {
	// PartitionDays returns how many days one partition spans, if results are kept for resultDays.
	PartitionDays(resultDays int) int
	// ExpireResults drops the table partitions that have expired, and starts a new partition when one is due. It calls
	// mayDelete for confirmation just before deleting anything.
	ExpireResults(ctx context.Context, ages ResultAges, mayDelete func() bool) error
	// FilesOfDeletedResults returns the paths of files that a node has yet to remove.
	FilesOfDeletedResults(ctx context.Context, node string, limit int) ([]string, error)
	// ForgetFiles records that files returned by FilesOfDeletedResults were removed.
	ForgetFiles(ctx context.Context, node string, refs []string) error
}

// ResultAges contains the age limits for starting and dropping partitions of the results table.
type ResultAges struct {
	// Rotate says when to start a new partition: as soon as the current one contains a result from before this cutoff.
	Rotate Cutoff
	Drop   Cutoff // Drop is the age limit for deletion. Partitions that ended earlier are dropped.
	Days   int    // the retention period from which Drop was computed
}
