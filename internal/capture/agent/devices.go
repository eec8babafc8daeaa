package agent

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// freeDevices lists the connected cameras that this agent is not yet using.
func (a *Agent) freeDevices() *assayv1.ListDevicesResponse {
	found, err := Discover()
	out := &assayv1.ListDevicesResponse{Problem: validText(errorText(err))}
	a.mu.Lock()
	runners := a.runners
	a.mu.Unlock()
	for _, f := range found {
		if slices.ContainsFunc(runners, func(r *runner) bool { return f.Is(r.cam) }) {
			continue
		}
		out.Devices = append(out.Devices, &assayv1.FoundDevice{
			Kind:    f.Kind,
			Device:  validText(cmp.Or(f.Serial, f.Address)),
			Model:   validText(f.Model),
			Serial:  f.Serial,
			Address: validText(f.Address),
			Busy:    f.Busy,
		})
	}
	return out
}

// addCamera adds a camera to the configuration file at a node's request. For security, it writes only a fixed set of
// keys. The node therefore cannot supply an arbitrary path, a credential or another node's address.
func (a *Agent) addCamera(c *assayv1.AgentCommand, reply *assayv1.AgentReply) error {
	name := c.GetCamera()
	if err := CheckName("name", name); err != nil {
		return fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
	}
	source, err := a.newSource(c.GetAdd())
	if err != nil {
		return fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
	}
	return a.edit(name, reply, func(cameras *yaml.Node) error {
		if valueOf(cameras, name) != nil {
			return fmt.Errorf("the agent has a camera %s already: choose another name", name)
		}
		entry := mapping()
		set(entry, "line", text(c.GetLine()))
		set(entry, "station", text(c.GetStation()))
		set(entry, "view", text(cmp.Or(c.GetAdd().GetView(), name)))
		set(entry, c.GetAdd().GetKind(), source)
		if len(cameras.Content) == 0 {
			cameras.Style = 0 // switch from the flow style {} to block style
		}
		set(cameras, name, entry)
		return nil
	})
}

// newSource builds the YAML mapping for a new camera's source. Its errors never quote the URL, which may contain a
// password.
func (a *Agent) newSource(c *assayv1.NewCamera) (*yaml.Node, error) {
	source := mapping()
	switch c.GetKind() {
	case "genicam":
		set(source, "device", text(c.GetDevice()))
		set(source, "rate", plain(decimal(setupRate)))
	case "uvc":
		sameDevice := func(d *assayv1.FoundDevice) bool {
			return d.GetKind() == "uvc" && d.GetDevice() == c.GetDevice()
		}
		if !slices.ContainsFunc(a.freeDevices().GetDevices(), sameDevice) {
			return nil, errors.New("the agent finds no free USB camera there: take one from its list of devices")
		}
		set(source, "device", text(c.GetDevice()))
	case "watch":
		if err := a.prepareFolder(c.GetDevice()); err != nil {
			return nil, err
		}
		set(source, "dir", text(c.GetDevice()))
		if c.GetPaced() {
			set(source, "paced", plain("true"))
		}
		if c.GetNoSerial() {
			set(source, "no_serial", plain("true"))
		}
	case "rtsp":
		u, err := url.Parse(c.GetDevice())
		switch {
		case err != nil:
			return nil, errors.New("the address is not of the form rtsp://HOST[:PORT]/PATH: correct it")
		case c.GetUser() != "":
			u.User = url.UserPassword(c.GetUser(), c.GetPassword())
		case c.GetPassword() != "":
			return nil, errors.New("there is a password and no user: give both")
		}
		set(source, "url", text(u.String()))
	default:
		return nil, fmt.Errorf("kind %q: use genicam, uvc, rtsp or watch, or edit the agent's file", c.GetKind())
	}
	if c.GetKind() == "uvc" || c.GetKind() == "rtsp" {
		setTriggerAndDelay(source, c.GetTrigger(), proto.ToDuration(c.GetDelay()))
	}
	return source, nil
}

// prepareFolder creates a folder to watch, or checks that an existing folder is safe to use. The checks prevent a
// console user from reading or moving unrelated images on this computer.
func (a *Agent) prepareFolder(dir string) error {
	a.mu.Lock()
	dir = a.cfg.resolvePath(dir)
	home := filepath.Dir(a.cfg.File)
	a.mu.Unlock()
	if a.client.ConfineFolders && !isBelow(home, dir) {
		return fmt.Errorf("this node reads only folders in %s: give a name such as samples, "+
			"and copy the images into that folder afterwards", home)
	}
	entries, err := os.ReadDir(dir)
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
	}
	switch watchedBefore := has(files.ProcessedDir) && has(files.FailedDir); {
	case errors.Is(err, fs.ErrNotExist):
		return os.Mkdir(dir, 0o755) //nolint:gosec // people look into it
	case len(entries) > 0 && !watchedBefore:
		return errors.New("the folder is not empty, and its images would be moved: " +
			"name a new or empty one, and copy the images into it afterwards")
	}
	return err
}

// isBelow reports whether dir is inside parent once symbolic links are resolved.
func isBelow(parent, dir string) bool {
	relative, err := filepath.Rel(realPath(parent), realPath(dir))
	return err == nil && relative != "." && filepath.IsLocal(relative)
}

func (a *Agent) removeCamera(r *runner, reply *assayv1.AgentReply) error {
	return a.edit(r.cam.Name, reply, func(cameras *yaml.Node) error {
		unset(cameras, r.cam.Name)
		return nil
	})
}
