package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/httpjson"
)

// inventoryEvery is how often the node refreshes the list of files to back up, which the backup command reads. The list
// can change whenever a recipe or delivery destination is added.
const inventoryEvery = 5 * time.Second

// Deps contains what a backup needs to know about a node besides its settings.
type Deps struct {
	// Pinned returns the files that the stored recipes and settings refer to.
	Pinned   func() []string
	AgentDir string // AgentDir is the folder of the node's own camera agent, or "" if the node has no agent.
	Takeover *Takeover
}

// Feature serves backup downloads and maintains the list of files to back up.
func Feature(cfg config.Config, deps Deps, log *slog.Logger) api.Feature {
	own, ownErr := newInventory(cfg)
	if deps.AgentDir != "" {
		own.Cameras = absolute(deps.AgentDir)
	}
	h := &handler{cfg: cfg, deps: deps, log: log}
	h.saveInventory = func(context.Context) error {
		if ownErr != nil || cfg.Record.URL != "" {
			return ownErr
		}
		return own.save(cfg.Node.DataDir, deps.Pinned())
	}
	return api.Feature{
		Mount: func(host *api.Host) {
			h.Host = host
			host.HTTP.Handle("GET /v1/backup", h)
		},
		Warnings: h.warnings,
		Run: func(ctx context.Context) {
			syncutil.Repeat(
				ctx,
				inventoryEvery,
				log,
				"a backup would lack the node's present settings",
				h.saveInventory,
			)
		},
	}
}

type handler struct {
	*api.Host
	cfg           config.Config
	deps          Deps
	saveInventory func(context.Context) error
	running       sync.Mutex
	log           *slog.Logger
	lastOutcome   atomic.Pointer[error]
}

// write streams a backup to out. Damaged files are logged but do not cause an error, because the browser would then
// discard the whole download. Damage and lack of disk space are also reported in the node's status.
func (h *handler) write(ctx context.Context, out io.Writer, withoutImages bool) error {
	err := Write(ctx, h.cfg.Node.DataDir, out, withoutImages)
	damage, isDamaged := errors.AsType[*datadir.DamageError](err)
	if err == nil || isDamaged || errors.Is(err, scratch.ErrNoRoom) {
		h.lastOutcome.Store(&err)
	}
	if isDamaged {
		h.log.Error("a backup found damaged files", "error", damage)
		return nil
	}
	return err
}

// warnings reports a problem with the last backup download, and restored cameras that no agent runs. Keep the prefix
// "last backup: ", because the web console's Backup page looks for it.
func (h *handler) warnings(context.Context) (warnings []inspection.Problem) {
	if err := h.lastOutcome.Load(); err != nil && *err != nil {
		warning := inspection.Problemf("BACKUP_DAMAGED", "last backup: %v", *err)
		if errors.Is(*err, scratch.ErrNoRoom) {
			warning = inspection.Problemf("BACKUP_WITHOUT_ROOM", "last backup: %v", *err)
		}
		warnings = append(warnings, warning)
	}
	installsLater := h.deps.AgentDir != "" && h.deps.Takeover.Pending()
	if !installsLater && HasCameras(h.cfg.Node.DataDir) {
		warnings = append(warnings, unusedCamerasWarning(h.cfg.Node.DataDir, h.deps.AgentDir))
	}
	return warnings
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	name := fmt.Sprintf("assay-%s-%s.tar.zst", h.cfg.Name(), time.Now().Format("2006-01-02-1504"))
	var withoutImages bool
	params := httpjson.Parameters{"without_images": {Set: func(text string) (err error) {
		if withoutImages, err = strconv.ParseBool(text); err != nil {
			return fmt.Errorf("%w: it is %q: give true or false", inspection.ErrInvalid, text)
		}
		return nil
	}}}
	begin := func(header http.Header) {
		header.Set("Content-Type", "application/zstd")
		header.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
		// Audit the download when it starts, because even a partial backup contains secrets.
		detail := fmt.Sprintf("with images: %t", !withoutImages)
		h.Audit.Record(ctx, inspection.AuditEntry{Action: "backup.download", Subject: name, Detail: detail})
	}
	h.Download(w, r, begin, func(send api.SendFunc) error {
		if err := params.Read(r.URL.RawQuery); err != nil {
			return err
		}
		if !h.running.TryLock() {
			return fmt.Errorf("%w: another backup is being made: wait until it ends", inspection.ErrRefused)
		}
		defer h.running.Unlock()
		ctx, cancel := h.Drain.Context(ctx)
		defer cancel()
		if err := h.saveInventory(ctx); err != nil {
			return err
		}
		return h.write(ctx, send, withoutImages)
	})
}
