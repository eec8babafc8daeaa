// Package config defines the settings of a node: their keys, descriptions and defaults. It loads them from a file, the
// environment and the command line, and validates them. It starts nothing; package node builds a node from them.
package config

import (
	"time"

	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/internal/line/plc"
)

// Default returns the configuration for a single machine.
func Default() Config {
	return Config{
		Node: Node{DataDir: "assay-data"},
		Listen: Listen{
			GRPC:    "127.0.0.1:7070",
			HTTP:    "127.0.0.1:7071",
			Hosts:   []string{},
			Proxies: []string{},
		},
		Access: Access{
			Require: "network",
			Proxy:   Proxy{UserHeader: "Remote-User", GroupsHeader: "Remote-Groups", GroupSeparator: ","},
		},
		TLS: TLS{MinVersion: "1.3"},
		Limits: Limits{
			FrameBytes:        64 << 20,
			FramePixels:       128 << 20,
			InFlightBytes:     256 << 20,
			Streams:           1024,
			CredentialStreams: 1024,
			CredentialBytes:   256 << 20,
		},
		Models: Models{
			Providers:       []string{provider.Auto},
			ProviderOptions: ProviderOptions{Options{}, Options{}, Options{}},
			RunTimeout:      5 * time.Second,
			UploadBytes:     512 << 20,
			Serve:           []string{},
		},
		Recipes:   Recipes{ScanEvery: 2 * time.Second},
		Inference: Inference{Queue: 1024, Measure: 3 * time.Second},
		Pipeline: Pipeline{
			InFlight:       4096,
			PoisonAttempts: 3,
			CommitGroup:    256,
		},
		Images:  Images{Budget: 50 << 30, MinFree: 512 << 20},
		PLC:     defaultPLC(),
		Cluster: Cluster{Join: []string{}, Name: "assay"},
		Log:     Log{Level: "info", Format: "text"},
		Plant:   DefaultPlant(),
	}
}

// DefaultPlant returns the defaults of the settings that all nodes share.
func DefaultPlant() Plant {
	return Plant{
		Parts: Parts{
			NoRead:              []string{},
			MaxRuns:             8,
			IndependentStations: []string{},
			CarrierStations:     []string{},
			SharedStations:      []string{},
		},
		Arming: Arming{
			Stations: []string{},
			Timeout:  5 * time.Second,
			Settle:   time.Second,
		},
		Alarms:    Alarms{Rules: List[AlarmRule]{}, ClearAfter: 30 * time.Second},
		Delivery:  Delivery{Webhooks: List[Webhook]{}, MQTT: List[MQTT]{}, CFX: List[CFX]{}, Files: List[Files]{}},
		Stats:     Stats{Shifts: []string{"06:00", "14:00", "22:00"}},
		Retention: Retention{PassImageDays: 7, ImageDays: 90},
		SSO:       SSO{Groups: List[SSOGroup]{}},
	}
}

func defaultPLC() PLC {
	t := plc.DefaultTemplates()
	return PLC{
		Allow:      []string{},
		Modbus:     Modbus{Stations: List[ModbusStation]{}},
		EtherNetIP: EtherNetIP{Stations: List[EtherNetIPStation]{}},
		Text: Text{
			Stations: List[TextStation]{},
			Armed:    t.Armed,
			Result:   t.Result,
			OK:       t.OK,
			NG:       t.NG,
			Selected: t.Selected,
			Refused:  t.Refused,
			Error:    t.Error,
			LineEnd:  t.LineEnd,
		},
	}
}
