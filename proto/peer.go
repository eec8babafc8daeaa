package proto

import (
	"time"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromPriority converts a job's scheduling priority to its protobuf enum. The API calls the priority a JobClass.
func FromPriority(p inspection.Priority) assayv1.JobClass {
	return validOrZero(assayv1.JobClass(p), assayv1.JobClass_name)
}

// ToPriority converts a protobuf enum to a job's scheduling priority. An unknown number becomes PriorityLine, the
// highest priority.
func ToPriority(c assayv1.JobClass) inspection.Priority {
	return inspection.Priority(validOrZero(c, assayv1.JobClass_name))
}

// FromJob builds the message that forwards an inspection job to another node. The image is not included. The argument
// `reserve` is subtracted from the other node's time limit, to leave time for the answer to travel back.
func FromJob(job inspection.Job, reserve time.Duration) *assayv1.Frame {
	m := &assayv1.Job{
		Key:         FromKey(job.Frame.Key),
		ModelDigest: job.Model.Digest,
		Class:       FromPriority(job.Priority),
		Calibration: int32(job.Frame.Calibration),
		LocalTime:   FromLocalTime(job.Frame.LocalTime),
		Expiry:      job.Frame.Expiry,
		Guest:       job.Origin == inspection.OriginGuest,
	}
	if job.Recipe != nil {
		m.RecipeDigest = job.Recipe.Digest
	}
	if !job.Deadline.IsZero() {
		m.TimeLeft = FromDuration(max(time.Until(job.Deadline)-reserve, noTimeLeft))
	}
	return &assayv1.Frame{Header: FromFrame(job.Frame), Job: m}
}

// ToJob converts a frame forwarded by another node to a job. The caller must look up Recipe and Model by their digests.
func ToJob(f *assayv1.Frame, image *inspection.Buffer, received time.Time) inspection.Job {
	m := f.GetJob()
	job := inspection.Job{
		Frame:    ToFrame(ToKey(m.GetKey()), f.GetHeader(), image),
		Priority: ToPriority(m.GetClass()),
		Origin:   inspection.OriginPeer,
		Received: received,
	}
	if m.GetGuest() {
		job.Origin = inspection.OriginGuest
	}
	// Only a node may send a reduced image, so ToFrame does not accept that format.
	if f.GetHeader().GetFormat() == assayv1.ImageFormat_IMAGE_FORMAT_REDUCED {
		job.Frame.Image.Format = inspection.FormatReduced
	}
	job.Frame.Key.Seq = m.GetKey().GetSeq()
	job.Frame.Calibration = int(m.GetCalibration())
	job.Frame.LocalTime = toLocalTime(m.GetLocalTime())
	job.Frame.Expiry = m.GetExpiry()
	job.Frame.Fields = inspection.RecordedFields(f.GetHeader().GetFields()) // They include those of the job order.
	if left := toBudget(m.GetTimeLeft()); left > 0 {
		job.Deadline = received.Add(left)
	}
	return job
}

// FromForecast converts a node's latency forecast to a protobuf message. It returns nil if the latency is unknown.
func FromForecast(f inspection.Forecast) *assayv1.Forecast {
	if !f.Known() {
		return nil
	}
	m := &assayv1.Forecast{
		QueueTime:         FromDuration(f.Wait),
		ProcessingTime:    FromDuration(f.Takes),
		QueueTimePerFrame: FromDuration(f.Each),
	}
	if f.LimitsGuests {
		m.GuestRoom = new(uint32(max(f.GuestRoom, 0)))
	}
	return m
}

// ToForecast converts a message to a forecast. If any duration is negative, it returns the zero value, which means
// unknown.
func ToForecast(m *assayv1.Forecast) inspection.Forecast {
	f := inspection.Forecast{
		Wait:  ToDuration(m.GetQueueTime()),
		Takes: ToDuration(m.GetProcessingTime()),
		Each:  ToDuration(m.GetQueueTimePerFrame()),
	}
	if min(f.Wait, f.Takes, f.Each) < 0 {
		return inspection.Forecast{}
	}
	if m != nil && m.GuestRoom != nil {
		f.LimitsGuests = true
		f.GuestRoom = int(m.GetGuestRoom())
	}
	return f
}
