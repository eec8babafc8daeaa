package api

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/capacity"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// CameraLoad reports the load that cameras put on the node.
type CameraLoad interface {
	OpenStreams() int64
	FramesInFlight() int64
}

// NodeService reports the node's status.
type NodeService struct {
	assayv1.UnsafeNodeServiceServer
	Node      string
	Started   time.Time
	Readiness *Readiness
	Load      CameraLoad
	Alarms    func(context.Context) []*assayv1.Alarm // returns the active alarms that the caller may see
	// Stations tracks the stations at which a PLC announces each part. It may be nil if there are none.
	Stations *arming.Stations
	Members  *ClusterService
	Peers    Peers
}

// Register adds the service to the gRPC server.
func (s *NodeService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterNodeServiceServer(server, s)
}

// GetStatus implements assayv1.NodeServiceServer.
func (s *NodeService) GetStatus(ctx context.Context, _ *assayv1.GetStatusRequest) (*assayv1.GetStatusResponse, error) {
	st := s.Readiness.Status(ctx)
	return &assayv1.GetStatusResponse{
		Node:           s.Node,
		Version:        st.Version,
		Uptime:         durationpb.New(time.Since(s.Started)),
		Ready:          st.Ready,
		Reasons:        inspection.ProblemTexts(st.Reasons),
		CodedReasons:   proto.MapSlice(st.Reasons, proto.FromProblem),
		Warnings:       inspection.ProblemTexts(st.Warnings),
		CodedWarnings:  proto.MapSlice(st.Warnings, proto.FromProblem),
		Notes:          st.Notes,
		Frames:         st.Frames,
		DeadlineMisses: st.DeadlineMisses,
		JudgedBy:       st.JudgedBy,
		JudgedForPeers: st.JudgedForPeers,
		Libraries:      st.Libraries,
		Devices:        proto.FromDevices(st.Devices),
		Streams:        uint32(max(s.Load.OpenStreams(), 0)),
		InFlight:       uint32(max(s.Load.FramesInFlight(), 0)),
		Alarms:         s.Alarms(ctx),
		Memory:         fromMemory(st.Memory),
		Storage: &assayv1.Storage{
			Directory:        st.Storage.Directory,
			SharedDatabase:   st.Storage.Shared,
			FreeBytes:        st.Storage.Free,
			UsedBytes:        st.Storage.Used,
			TotalBytes:       st.Storage.Total,
			ImageBudgetBytes: st.Storage.ImageBudget,
			ImageBytes:       st.Storage.ImageBytes,
			Images:           st.Storage.Images,
			Results:          st.Storage.Results,
			DaysLeft:         st.Storage.DaysLeft,
			Full:             st.Storage.Full,
		},
		Waiting:  s.Readiness.waiting.list(access.Caller(ctx)),
		Stations: s.Readiness.readyFlags(ctx),
		Holders:  visibleHolders(ctx, s.Stations),
		Capacity: visibleCapacity(ctx, fromCapacity(st.Capacity)),
	}, nil
}

func fromMemory(m inspection.MemoryStatus) *assayv1.Memory {
	out := &assayv1.Memory{ResidentBytes: uint64(m.Resident), LimitBytes: uint64(m.Limit), Unloaded: m.Unloaded}
	out.Loaded = map[string]*assayv1.MemoryCost{}
	for name, cost := range m.Loaded {
		out.Loaded[name] = &assayv1.MemoryCost{OwnBytes: uint64(cost.Own), SharedBytes: uint64(cost.Shared)}
	}
	return out
}

func fromCapacity(stations []capacity.Station) (out []*assayv1.StationCapacity) {
	states := map[capacity.State]assayv1.CapacityState{
		capacity.Measuring: assayv1.CapacityState_CAPACITY_STATE_MEASURING,
		capacity.OK:        assayv1.CapacityState_CAPACITY_STATE_OK,
		capacity.NearLimit: assayv1.CapacityState_CAPACITY_STATE_NEAR_LIMIT,
		capacity.Late:      assayv1.CapacityState_CAPACITY_STATE_LATE,
	}
	for _, s := range stations {
		var links []*assayv1.NetworkLink
		for _, l := range s.LimitingLinks {
			links = append(links, &assayv1.NetworkLink{Node: l.Node, MegabitsPerSecond: l.MegabitsPerSecond})
		}
		out = append(out, &assayv1.StationCapacity{
			Line:              s.Line,
			Station:           s.Station,
			State:             states[s.State],
			Simulated:         s.Simulated,
			Frames:            uint32(s.Frames),
			LateFrames:        uint32(s.LateFrames),
			Budget:            durationpb.New(s.Budget),
			BudgetUsed:        s.BudgetUsed,
			PartsPerMinute:    s.PartsPerMinute,
			MaxPartsPerMinute: s.MaxPartsPerMinute,
			Load:              s.Load,
			Nodes:             uint32(s.Nodes),
			DependsOn:         s.DependsOn,
			LimitingLinks:     links,
		})
	}
	return out
}

// visibleCapacity removes the stations of lines that the caller may not see.
func visibleCapacity(ctx context.Context, all []*assayv1.StationCapacity) []*assayv1.StationCapacity {
	return slices.DeleteFunc(all, func(s *assayv1.StationCapacity) bool {
		return !access.Caller(ctx).CanAccessLine(s.GetLine())
	})
}
