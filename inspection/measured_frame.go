package inspection

import "time"

// MeasuredFrame is what statistics need of a result: its values, and where and when they were measured.
type MeasuredFrame struct {
	Camera, View, Recipe string
	LocalTime            time.Time
	Measurements         []Measurement
}

// Measurement is a value with the name of its region.
type Measurement struct {
	Region string
	Value
}

// Characteristic returns what was measured.
func (m *Measurement) Characteristic() Characteristic {
	return Characteristic{Region: m.Region, Value: m.Name}
}

// MeasuredFrame returns the values of the AcceptedJudgement, with the classes that operators have decided.
func (r *Result) MeasuredFrame() MeasuredFrame {
	f := &r.Frame
	frame := MeasuredFrame{Camera: f.Key.CameraName().String(), View: f.View, Recipe: f.Recipe, LocalTime: f.LocalTime}
	j, _ := r.AcceptedJudgement()
	regions := r.withDecidedClasses(j.Regions)
	frame.Measurements = make([]Measurement, 0, len(regions))
	for i := range regions {
		for _, v := range regions[i].Values {
			frame.Measurements = append(frame.Measurements, Measurement{regions[i].Name, v})
		}
	}
	return frame
}
