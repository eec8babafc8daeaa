package gvtest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// These are addresses in the simulated camera's memory. All except atFeatures and atXML are standard GigE Vision
// registers.
const (
	atChannels     = 0x0904
	atCapabilities = 0x0934
	atTickRate     = 0x0940
	atLatch        = 0x0944
	atLatched      = 0x0948
	atPrivilege    = 0x0a00
	atStreamPort   = 0x0d00
	atPacketSize   = 0x0d04
	atDestination  = 0x0d18
	atSourcePort   = 0x0d1c
	atFeatures     = 0x10000
	atXML          = 0x20000
)

// These are the values of the camera's TriggerSource feature.
const (
	sourceSoftware = iota
	sourceLine1
)

// These IDs label the data blocks (chunks) in a frame. The ChunkSelector feature uses the same numbers.
const (
	chunkTimestamp = 1 + iota
	chunkExposure
	chunkInputs
	chunkEncoder
	chunkImage
)

// feature is a setting or command of the simulated camera, backed by a register. A feature with a selector works like
// an array: it has several registers, and the feature named by `selector` is the index.
type feature struct{ kind, name, body, selector string }

var features = []feature{
	{"Enumeration", "DeviceScanType", readOnly + entries("Areascan=0 Linescan=1"), ""},
	{"Integer", "SensorWidth", readOnly, ""},
	{"Integer", "SensorHeight", readOnly, ""},
	{"Integer", "PayloadSize", readOnly, ""},
	{"Integer", "Width", "<Min>2</Min><pMax>SensorWidth</pMax><Inc>2</Inc>", ""},
	{"Integer", "Height", "<Min>1</Min><pMax>SensorHeight</pMax>", ""},
	{"Integer", "OffsetX", "<Min>0</Min><pMax>SensorWidth</pMax>", ""},
	{"Integer", "OffsetY", "<Min>0</Min><pMax>SensorHeight</pMax>", ""},
	{
		"Enumeration",
		"PixelFormat",
		entries("Mono8=0x01080001 Mono8s=0x01080002 Mono12p=0x010c0047 Mono16=0x01100007"),
		"",
	},
	{"Boolean", "ReverseX", "", ""},
	{"Enumeration", "TestPattern", entries("Off=0 White=1"), ""},
	{"Enumeration", "UserSetSelector", entries("Default=0 UserSet1=1"), ""},
	{"Command", "UserSetLoad", command, ""},
	{"Command", "AcquisitionStart", command, ""},
	{"Command", "AcquisitionStop", command, ""},
	{"Float", "AcquisitionFrameRate", "<Min>0.1</Min><Max>10000</Max><Unit>Hz</Unit>", ""},
	// The camera rounds the exposure time to a multiple of 20 us.
	{"Float", "ExposureTime", "<Min>20</Min><Max>1000000</Max><Unit>us</Unit>", ""},
	{"Enumeration", "GainAuto", entries("Off=0 Continuous=1"), ""},
	// The camera ignores writes to Gain while GainAuto is on.
	{"Float", "Gain", "<Min>0</Min><Max>24</Max><Unit>dB</Unit>", "GainSelector"},
	{"Enumeration", "GainSelector", "<pSelected>Gain</pSelected>", ""},
	{"Enumeration", "BlackLevelSelector", entries("Tap1=0 Tap2=1") + "<pSelected>BlackLevel</pSelected>", ""},
	{"Integer", "BlackLevel", "", "BlackLevelSelector"},
	{"Enumeration", "TriggerSelector", entries("FrameStart=0 AcquisitionStart=1"), ""},
	{"Enumeration", "TriggerMode", entries("Off=0 On=1"), "TriggerSelector"},
	{"Enumeration", "TriggerSource", entries("Software=0 Line1=1"), "TriggerSelector"},
	{"Command", "TriggerSoftware", command, ""},
	{"Boolean", "ChunkModeActive", "", ""},
	{"Enumeration", "ChunkSelector", entries("Timestamp=1 ExposureTime=2 LineStatusAll=3 EncoderValue=4"), ""},
	{"Boolean", "ChunkEnable", "", "ChunkSelector"},
}

const (
	readOnly    = "<ImposedAccessMode>RO</ImposedAccessMode>"
	command     = "<CommandValue>1</CommandValue>"
	featureSize = 32
)

func entries(list string) (xml string) {
	for entry := range strings.FieldsSeq(list) {
		name, value, _ := strings.Cut(entry, "=")
		xml += fmt.Sprintf("<EnumEntry Name=%q><Value>%s</Value></EnumEntry>", name, value)
	}
	return xml
}

func address(name string) uint32 {
	i := slices.IndexFunc(features, func(f feature) bool { return f.name == name })
	if i < 0 {
		panic("gvtest: no feature " + name)
	}
	return atFeatures + featureSize*uint32(i)
}

// describe returns the camera's GenICam XML.
func describe(cfg Config) string {
	var root, nodes strings.Builder
	register := func(kind, name string, at uint32, size int, port, index string) {
		if index != "" {
			index = fmt.Sprintf(`<pIndex Offset="%d">%s</pIndex>`, size, index)
		}
		fmt.Fprintf(&nodes, "<%s Name=%q><Address>%d</Address>%s<Length>%d</Length><AccessMode>RW</AccessMode>"+
			"<pPort>%s</pPort><Cachable>NoCache</Cachable><Endianess>BigEndian</Endianess></%[1]s>\n",
			kind, name, at, index, size, port)
	}
	for _, f := range features {
		kind := "IntReg"
		if f.kind == "Float" {
			kind = "FloatReg"
		}
		if f.name == "PixelFormat" && cfg.Colour {
			f.body += entries("BayerRG8=0x01080009 RGB8=0x02180014 YUV422_8=0x02100032")
		}
		if f.name == "GainSelector" {
			f.body += entries(cmp.Or(cfg.GainChannels, "All=0"))
		}
		if f.name == "ExposureTime" && cfg.ExposureStep != 0 {
			f.body += fmt.Sprintf("<Inc>%v</Inc>", cfg.ExposureStep)
		}
		fmt.Fprintf(&root, "<pFeature>%s</pFeature>", f.name)
		fmt.Fprintf(&nodes, "<%s Name=%q>%s<pValue>%[2]sReg</pValue></%[1]s>\n", f.kind, f.name, f.body)
		register(kind, f.name+"Reg", address(f.name), 4, "Device", f.selector)
	}
	chunk := func(id int, kind, name, index string) {
		fmt.Fprintf(&root, "<pFeature>%s</pFeature>", name)
		fmt.Fprintf(&nodes, "<Port Name=\"%sPort\"><ChunkID>%x</ChunkID></Port>\n", name, id)
		register(kind, name, 0, 8, name+"Port", index)
	}
	nodes.WriteString(cfg.ExtraXML)
	line := ""
	if cfg.LineChunks {
		line = "ChunkScanLineSelector"
		fmt.Fprintf(&nodes, "<Integer Name=%q><Value>0</Value><Min>0</Min><Max>%d</Max></Integer>\n",
			line, cfg.Height-1)
	}
	chunk(chunkTimestamp, "IntReg", "ChunkTimestamp", "")
	chunk(chunkExposure, "FloatReg", "ChunkExposureTime", "")
	chunk(chunkInputs, "IntReg", "ChunkLineStatusAll", line)
	chunk(chunkEncoder, "IntReg", "ChunkEncoderValue", line)
	return `<?xml version="1.0" encoding="utf-8"?>
<RegisterDescription ModelName="gvtest" VendorName="Assay" SchemaMajorVersion="1" SchemaMinorVersion="1">
<Category Name="Root">` + root.String() + "</Category>\n" + nodes.String() + `<Port Name="Device"/></RegisterDescription>`
}
