package agent

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// startTimeout is how long the agent waits for a camera to start streaming, or to fail, after its settings were edited.
const startTimeout = 40 * time.Second

// newFile is the initial text to edit when the configuration file does not exist yet.
const newFile = "# The cameras of this computer. The console writes to this file, and so may you.\ncameras: {}\n"

var errShared = errors.New("the camera shares settings with another by a YAML anchor: edit the agent's file by hand")

// edit changes one camera in the configuration file and waits for the change to take effect. If the camera refuses its
// new settings, or a new camera does not stream, the previous file is restored.
// There is no context argument, because this rollback must happen even if the caller has gone away.
func (a *Agent) edit(name string, reply *assayv1.AgentReply, change func(cameras *yaml.Node) error) error {
	if !a.editing.TryLock() {
		return errors.New("the agent is applying another change: try again in a moment")
	}
	defer a.editing.Unlock()
	a.mu.Lock()
	old := a.cfg
	a.mu.Unlock()
	next, err := old.edited(name, change)
	if err != nil {
		return err
	}
	before, existed := old.Camera(name)
	after, exists := next.Camera(name)
	if reflect.DeepEqual(before, after) {
		return nil
	}
	if err := replaceFile(old.File, old.text, next.text, after.RTSP != nil && after.RTSP.HasPassword()); err != nil {
		return err
	}
	s := a.awaitStart(next.text, name)
	if exists && (s.State == Failed || !existed && s.State != camera.Streaming && s.State != camera.Backlog) {
		err = fmt.Errorf("camera %s does not stream, so nothing was changed: %s", name, cmp.Or(s.Problem, "no answer"))
		undoErr := replaceFile(old.File, next.text, old.textOrNew(), false)
		if undoErr == nil {
			a.awaitStart(old.textOrNew(), name)
			return err
		}
		err = fmt.Errorf("camera %s does not stream (%s), and its change stays: %w", name, s.Problem, undoErr)
	}
	a.log.Info("the console has changed the file", "camera", name, "file", old.File)
	reply.Before = before.summary()
	reply.After = after.summary()
	return err
}

func (cfg *Config) textOrNew() []byte {
	if cfg.text == nil {
		return []byte(newFile)
	}
	return cfg.text
}

// edited returns a copy of cfg with `change` applied. It fails if the change affects any camera other than the named
// one.
func (cfg *Config) edited(name string, change func(cameras *yaml.Node) error) (*Config, error) {
	text, err := editCameras(cfg.textOrNew(), change)
	if err != nil {
		return nil, err
	}
	next, err := Parse(cfg.File, text)
	if err != nil { // the edit removed a YAML anchor that an alias refers to
		return nil, errShared
	}
	if c, _ := next.Camera(name); c.Err != nil {
		return nil, fmt.Errorf("%w: %w", inspection.ErrInvalid, c.Err)
	}
	for _, was := range cfg.Cameras {
		is, _ := next.Camera(was.Name)
		if was.Name != name && was.Err == nil && !reflect.DeepEqual(was, is) {
			return nil, fmt.Errorf("camera %s would change too, by a YAML anchor or a new credential: "+
				"edit the agent's file by hand, or send the agent SIGHUP", was.Name)
		}
	}
	return next, nil
}

// replaceFile changes the file's content from `current` to `next`. It fails if the file no longer contains `current`. A
// missing file counts as empty. If `secret` is true, only the file's owner may read the new file.
func replaceFile(file string, current, next []byte, secret bool) error {
	found, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if !bytes.Equal(found, current) {
		return fmt.Errorf("%w: %s has an edit that is not in effect: correct the file, or try again in a moment",
			inspection.ErrStale, filepath.Base(file))
	}
	mode := fs.FileMode(0o644)
	if info, err := os.Stat(file); err == nil {
		mode = info.Mode().Perm()
	}
	if mode&0o200 == 0 {
		return fmt.Errorf("%s is read-only: edit it on the agent's computer", filepath.Base(file))
	}
	if secret {
		mode = 0o600
	}
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target
	}
	if err := atomicfile.Write(file, next, mode); err != nil {
		return fmt.Errorf("%w: let the agent write to that folder, or edit the file by hand", err)
	}
	return nil
}

// awaitStart triggers a reload and waits until the given configuration text is in effect. It then waits for the named
// camera to finish connecting, and returns the camera's status.
func (a *Agent) awaitStart(text []byte, name string) (s CameraStatus) {
	a.Reload()
	timeout := time.After(startTimeout)
	for {
		a.mu.Lock()
		applied := bytes.Equal(a.cfg.text, text)
		a.mu.Unlock()
		if applied {
			r, err := a.findRunner(name)
			if err != nil {
				return s
			}
			if s = r.status(); s.State != camera.Connecting {
				return s
			}
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-timeout:
			return s
		case <-a.stopping:
			return s
		}
	}
}

// summary describes a camera for the audit log, without secrets. It is empty for the zero Camera.
func (c Camera) summary() string {
	if c.Name == "" {
		return ""
	}
	s := c.Status()
	var out strings.Builder
	fmt.Fprintf(&out, "view: %s\n%s: %s\n", c.View, s.Kind, s.Address)
	if g := c.GenICam; g != nil {
		fmt.Fprintf(&out, "trigger: %s\nrate: %v\nregion: %s\n", g.trigger(), g.Rate, cmp.Or(g.Region, "whole sensor"))
		for _, f := range g.Features {
			fmt.Fprintf(&out, "%s: %s\n", f.Name, f.Value)
		}
	}
	if r := c.RTSP; r != nil && (r.Trigger != "" || r.Delay != 0) {
		fmt.Fprintf(&out, "trigger: %s\ndelay: %v\n", r.Trigger, r.Delay)
	}
	if u := c.UVC; u != nil && u.Trigger != "" {
		fmt.Fprintf(&out, "trigger: %s\n", u.Trigger)
	}
	return validText(out.String())
}
