package proto_test

import (
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/prototest"
)

// fill sets every exported field of v to a random value. The round-trip tests therefore fail if someone adds a field
// but forgets to convert it.
func fill(t *rapid.T, v reflect.Value, path string) {
	switch v.Type() {
	case reflect.TypeFor[time.Time]():
		ns := rapid.Int64Range(-1<<60, 1<<60).Draw(t, path)
		if ns == 0 {
			v.Set(reflect.ValueOf(time.Time{}))
		} else {
			v.Set(reflect.ValueOf(time.Unix(0, ns).UTC()))
		}
		return
	case reflect.TypeFor[inspection.ProductID]():
		v.Set(reflect.ValueOf(rapid.MapOfN(rapid.String(), rapid.String(), 1, 3).Draw(t, path)))
		return
	case reflect.TypeFor[inspection.Fields]():
		fields, _ := inspection.NewFields(map[string]string{"cavity": rapid.StringMatching(`[a-z=<]*`).Draw(t, path)})
		v.Set(reflect.ValueOf(fields))
		return
	case reflect.TypeFor[inspection.Problem]():
		// A problem is either zero, or has a code.
		if code := rapid.String().Draw(t, path); code != "" {
			p := inspection.Problemf(inspection.ProblemCode(code), "%s", rapid.String().Draw(t, path))
			v.Set(reflect.ValueOf(p.With("region", rapid.String().Draw(t, path))))
		}
		return
	case reflect.TypeFor[*inspection.Buffer]():
		return
	case reflect.TypeFor[inspection.Verdict](),
		reflect.TypeFor[inspection.ImageFormat](),
		reflect.TypeFor[inspection.ImageState]():
		v.SetUint(rapid.Uint64Range(0, 3).Draw(t, path))
		return
	case reflect.TypeFor[inspection.JudgementKind]():
		v.SetUint(rapid.Uint64Range(0, uint64(inspection.JudgementRejudge)).Draw(t, path))
		return
	case reflect.TypeFor[inspection.Source]():
		v.SetUint(rapid.Uint64Range(0, 4).Draw(t, path))
		return
	case reflect.TypeFor[inspection.DispositionKind]():
		number := rapid.Int32Range(0, int32(len(assayv1.DispositionKind_name)-1)).Draw(t, path)
		v.SetString(proto.EnumName(assayv1.DispositionKind(number)))
		return
	case reflect.TypeFor[inspection.SimulatedFilter]():
		v.SetUint(rapid.Uint64Range(0, 2).Draw(t, path))
		return
	}
	// Skip these fields, because they are never sent over the network.
	if strings.HasSuffix(path, ".Reduced") || strings.HasSuffix(path, ".Saved") ||
		v.Type() == reflect.TypeFor[inspection.GreyProfile]() {
		return
	}
	// Skip the field Place, which has no protobuf field of its own. Its value is sent as a defect's bounding box.
	if strings.HasSuffix(path, ".Place") {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(t, v.Field(i), path+"."+v.Type().Field(i).Name)
		}
	case reflect.Slice:
		if n := rapid.IntRange(0, 3).Draw(t, path); n > 0 {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
		}
		for i := range v.Len() {
			fill(t, v.Index(i), path)
		}
	case reflect.Pointer:
		if rapid.Bool().Draw(t, path) {
			v.Set(reflect.New(v.Type().Elem()))
			fill(t, v.Elem(), path)
		}
	case reflect.String:
		v.SetString(rapid.String().Draw(t, path))
	case reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, path))
	case reflect.Float64:
		v.SetFloat(rapid.Float64().Draw(t, path))
	case reflect.Int:
		v.SetInt(rapid.Int64Range(0, math.MaxInt32).Draw(t, path))
	case reflect.Int64:
		v.SetInt(rapid.Int64().Draw(t, path))
	case reflect.Uint8: // This must be an element of a []byte, because enums were handled above.
		v.SetUint(uint64(rapid.Byte().Draw(t, path)))
	case reflect.Uint32, reflect.Uint64:
		v.SetUint(rapid.Uint64Range(0, math.MaxUint32).Draw(t, path))
	default:
		t.Fatalf("%s: no way to draw a %v", path, v.Type())
	}
}

// roundTrip checks that random values survive conversion to a message and back. The trim function resets the fields
// that are not transmitted.
func roundTrip[W any](t *testing.T, trim func(*W), thereAndBack func(W) W) {
	t.Helper()
	rapid.Check(t, func(t *rapid.T) {
		var w W
		fill(t, reflect.ValueOf(&w).Elem(), reflect.TypeFor[W]().Name())
		if trim != nil {
			trim(&w)
		}
		diff := cmp.Diff(w, thereAndBack(w), cmp.AllowUnexported(inspection.Buffer{}), cmpopts.EquateNaNs())
		if diff != "" {
			t.Fatalf("sent (-) and received (+) differ:\n%s", diff)
		}
	})
}

// wire marshals and unmarshals a message.
func wire[M pb.Message](m M) M {
	b, err := pb.MarshalOptions{}.Marshal(m)
	if err != nil {
		panic(err)
	}
	out := m.ProtoReflect().New().Interface()
	if err := pb.Unmarshal(b, out); err != nil {
		panic(err)
	}
	return out.(M)
}

func TestRoundTrips(t *testing.T) {
	var key inspection.FrameKey
	t.Run("Frame", func(t *testing.T) {
		roundTrip(t, func(f *inspection.Frame) {
			key = f.Key
			f.Window = nil // It is read from the image's file.
			f.Capture = inspection.Capture{}
			f.Calibration = 0 // A camera cannot send Calibration, Expiry or LocalTime.
			f.Expiry = ""
			f.LocalTime = time.Time{}
			f.Attempt = max(f.Attempt, 1)
			f.Budget = max(f.Budget, 0)
		}, func(f inspection.Frame) inspection.Frame { return proto.ToFrame(key, wire(proto.FromFrame(f)), nil) })
	})
	// Compare only the job's frame and class. Its recipe and model are sent only as digests, and
	// TestJobConversionKeepsDeadline covers its deadline.
	t.Run("Job", func(t *testing.T) {
		type job struct {
			Frame    inspection.Frame
			Priority inspection.Priority
		}
		roundTrip(t, func(j *job) {
			j.Frame.Capture = inspection.Capture{}
			j.Frame.Window = nil
			j.Frame.Attempt = max(j.Frame.Attempt, 1)
			j.Frame.Budget = max(j.Frame.Budget, 0)
			j.Priority %= 3
		}, func(j job) job {
			back := proto.ToJob(wire(proto.FromJob(inspection.Job{Frame: j.Frame, Priority: j.Priority}, 0)), nil,
				time.Time{})
			return job{back.Frame, back.Priority}
		})
	})
	t.Run("Forecast", func(t *testing.T) {
		roundTrip(t, func(f *inspection.Forecast) {
			if f.Takes <= 0 || f.Wait < 0 || f.Each < 0 {
				*f = inspection.Forecast{}
			}
			if f.GuestRoom = min(max(f.GuestRoom, 0), 1000); !f.LimitsGuests {
				f.GuestRoom = 0
			}
		}, func(f inspection.Forecast) inspection.Forecast { return proto.ToForecast(wire(proto.FromForecast(f))) })
	})
	t.Run("Answer", func(t *testing.T) {
		roundTrip(t, func(a *inspection.Answer) { key = a.Key },
			func(a inspection.Answer) inspection.Answer { return proto.ToAnswer(key, wire(proto.FromAnswer(a))) })
	})
	t.Run("Announcement", func(t *testing.T) {
		roundTrip(t, func(a *inspection.Announcement) { a.Source = inspection.SourceCamera },
			func(a inspection.Announcement) inspection.Announcement {
				return proto.ToAnnounced(wire(proto.FromAnnounced(3, a, true)))
			})
	})
	t.Run("Drop", func(t *testing.T) {
		roundTrip(t, func(g *inspection.Gap) {
			g.Lot, g.WorkOrder, g.Product, g.Fields = "", "", "", "" // The node takes these from Dropped.header.
			g.Key.Seq = 0
			g.Part = nil
			g.Setup = 0
			key = g.Key
		},
			func(g inspection.Gap) inspection.Gap { return proto.ToGap(key, wire(proto.FromGap(g))) })
	})
	t.Run("Result", func(t *testing.T) {
		roundTrip(t, func(r *inspection.Result) {
			i := &r.Image
			r.Frame.Segments = 0
			r.Frame.Age = 0
			r.Frame.Capture = inspection.Capture{}
			r.Frame.Exposure = 0
			r.Frame.DeliberateRepeat = false
			r.Frame.Sample = false
			r.Frame.Backdated = false
			r.Frame.SeenArriving = false
			r.Frame.Watched = false
			r.Frame.DateConfirmed = false
			r.Frame.InView = 0
			r.Frame.CameraSerial = "" // It is stored only so that a known part can confirm the camera.
			i.Ref = ""
			i.Node = ""
			r.Frame.Image = inspection.Image{
				Format:      i.Format,
				PixelFormat: i.PixelFormat,
				Width:       i.Width,
				Height:      i.Height,
				Stride:      i.Stride,
			}
		}, func(r inspection.Result) inspection.Result { return proto.ToResult(wire(proto.FromResult(r))) })
	})
	t.Run("Query", func(t *testing.T) {
		roundTrip(t, nil, func(q inspection.Query) inspection.Query {
			back, err := proto.ToQuery(wire(prototest.FromQuery(q)))
			if err != nil {
				panic(err)
			}
			return back
		})
	})
}

// Each Go enum value must have the same number as the corresponding protobuf enum value.
func TestEnumsAgree(t *testing.T) {
	compare := func(kind string, n int, word, wire func(i int) string) {
		t.Helper()
		for i := range n {
			w := strings.ToUpper(kind + "_" + word(i))
			w = strings.Replace(w, "IMAGE_FORMAT_UNKNOWN", "IMAGE_FORMAT_UNSPECIFIED", 1)
			if got := wire(i); got != w {
				t.Errorf("number %d is %s on the wire and %s here", i, got, w)
			}
		}
		if got := wire(n); !strings.Contains("0123456789", got[:1]) {
			t.Errorf("the wire knows %s, which package inspection does not", got)
		}
	}
	compare("verdict", 4, func(i int) string { return inspection.Verdict(i).String() },
		func(i int) string { return assayv1.Verdict(i).String() })
	compare("source", 5, func(i int) string { return inspection.Source(i).String() },
		func(i int) string { return assayv1.Source(i).String() })
	compare("job_class", 3, func(i int) string { return inspection.Priority(i).String() },
		func(i int) string { return assayv1.JobClass(i).String() })
	compare("role", 4, func(i int) string { return inspection.JudgementKind(i).String() },
		func(i int) string { return assayv1.Role(i).String() })
	compare("image_format", 5, func(i int) string { return inspection.ImageFormat(i).String() },
		func(i int) string { return assayv1.ImageFormat(i).String() })
	compare("image_state", 4, func(i int) string { return inspection.ImageState(i).String() },
		func(i int) string { return assayv1.ImageState(i).String() })
	compare("device_state", 5, func(i int) string { return inspection.DeviceState(i).String() },
		func(i int) string { return assayv1.DeviceState(i).String() })
}

// An unknown enum number must convert to a value that cannot let a part pass, such as UNDETERMINED.
func TestUnknownNumbersAreSafe(t *testing.T) {
	for _, n := range []int32{-1, 5, 99, 256, 257, math.MaxInt32, math.MinInt32} {
		if got := proto.ToVerdict(assayv1.Verdict(n)); got != inspection.Undetermined {
			t.Errorf("verdict %d: got %v, want UNDETERMINED", n, got)
		}
		if got := proto.ToSource(assayv1.Source(n)); got != inspection.SourceFallback {
			t.Errorf("source %d: got %v, want fallback", n, got)
		}
		if got := proto.ToJudgementKind(assayv1.Role(n)); got != inspection.JudgementPrimary {
			t.Errorf("role %d: got %v, want primary", n, got)
		}
		if got := proto.ToImageFormat(assayv1.ImageFormat(n)); got != inspection.FormatUnknown {
			t.Errorf("format %d: got %v, want unknown", n, got)
		}
		if got := proto.ToImageState(assayv1.ImageState(n)); got != inspection.ImagePending {
			t.Errorf("state %d: got %v, want pending", n, got)
		}
	}
	if got := proto.FromVerdict(200); got != assayv1.Verdict_VERDICT_UNDETERMINED {
		t.Errorf("FromVerdict(200): got %v, want UNDETERMINED", got)
	}
	if got := proto.ToAnswer(inspection.FrameKey{}, nil); got.Verdict != inspection.Undetermined || got.Recorded {
		t.Errorf("no answer: got %+v, want UNDETERMINED and not recorded", got)
	}
}

// An unknown enum number in a filter is an error, because a default would change the query.
func TestUnknownNumbersInFilter(t *testing.T) {
	for name, f := range map[string]*assayv1.ResultFilter{
		"verdicts":  {Verdicts: []assayv1.Verdict{assayv1.Verdict_VERDICT_FAIL, 9}},
		"simulated": {Simulated: 7},
		"from":      {From: &timestamppb.Timestamp{Seconds: math.MaxInt64}},
		"to":        {To: &timestamppb.Timestamp{Nanos: -1}},
	} {
		_, err := proto.ToFilter(f)
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got %v, want ErrInvalid that names the field", name, err)
		}
	}
}

func TestBudgetOfZeroIsNoTimeLeft(t *testing.T) {
	for _, tc := range []struct {
		budget *durationpb.Duration
		want   time.Duration
	}{
		{nil, 0},
		{durationpb.New(0), time.Nanosecond},
		{durationpb.New(-time.Second), time.Nanosecond},
		{&durationpb.Duration{Seconds: math.MaxInt64}, time.Nanosecond},
		{durationpb.New(time.Second), time.Second},
	} {
		got := proto.ToFrame(inspection.FrameKey{}, &assayv1.FrameHeader{Budget: tc.budget}, nil).Budget
		if got != tc.want {
			t.Errorf("budget %v: got %v, want %v", tc.budget, got, tc.want)
		}
	}
}

// A job that is forwarded to another node carries its remaining time instead of its deadline, because the nodes' clocks
// differ. Some of that time is reserved for sending the answer back.
func TestJobConversionKeepsDeadline(t *testing.T) {
	for _, c := range []struct{ left, reserve, want time.Duration }{
		{time.Hour, 0, time.Hour},
		{time.Hour, time.Minute, time.Hour - time.Minute},
		{-time.Hour, 0, time.Nanosecond}, // An expired job gets 1 ns, because zero would mean no deadline.
	} {
		there := time.Now().Add(-1000 * time.Hour)
		job := inspection.Job{
			Recipe:   &inspection.Recipe{Digest: "r"},
			Model:    inspection.ModelRef{Digest: "m"},
			Deadline: time.Now().Add(c.left),
		}
		m := wire(proto.FromJob(job, c.reserve))
		got := proto.ToJob(m, nil, there).Deadline.Sub(there)
		if got > c.want || got < c.want-time.Minute/2 {
			t.Errorf("%v left and %v for the way: got %v there, want %v", c.left, c.reserve, got, c.want)
		}
		if m.GetJob().GetRecipeDigest() != "r" || m.GetJob().GetModelDigest() != "m" {
			t.Errorf("got digests %v, want r and m", m.GetJob())
		}
	}
	if got := proto.ToJob(wire(proto.FromJob(inspection.Job{}, 0)), nil, time.Now()).Deadline; !got.IsZero() {
		t.Errorf("a job without a deadline: got %v, want none", got)
	}
}
