package cudainstall

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inference/ort/cudalibs"
)

// fixture is an Installer that downloads from a test server. The server offers two tiny Python wheels in place of the
// real CUDA libraries.
type fixture struct {
	Installer
	server   *httptest.Server
	wheels   map[string][]byte
	requests atomic.Int32
	// serveLast, if set, handles the download of the last wheel, so that a test can corrupt it.
	serveLast func(w http.ResponseWriter, wheel []byte)
}

type discard struct{ io.Writer }

func (discard) Close() error { return nil }

func newFixture(t *testing.T, version string) *fixture {
	t.Helper()
	f := &fixture{wheels: map[string][]byte{}}
	f.server = httptest.NewServer(f)
	t.Cleanup(f.server.Close)
	f.Source = Index{Client: f.server.Client()}
	f.FreeBytes = func(string) (int64, error) { return 1 << 30, nil }
	f.Progress = func(cudalibs.Wheel) io.WriteCloser { return discard{io.Discard} }
	f.Release.ONNXRuntime = version
	f.addWheel(t, "nvidia_blas", "nvidia/lib/libblas.so.13", "info/LICENSE")
	f.addWheel(t, "ort_gpu", "capi/"+cudalibs.Bridge, "capi/"+cudalibs.Provider, "LICENSE")
	return f
}

// addWheel adds a wheel that contains the files named in `pinned`, and one file that must not be installed. Each file's
// content includes the ONNX Runtime version.
func (f *fixture) addWheel(t *testing.T, project string, pinned ...string) {
	t.Helper()
	version := f.Release.ONNXRuntime
	var data bytes.Buffer
	archive := zip.NewWriter(&data)
	for _, name := range append([]string{"include/unneeded.h"}, pinned...) {
		member, err := archive.Create(name)
		must(t, err)
		io.WriteString(member, version)
	}
	must(t, archive.Close())
	w := cudalibs.Wheel{
		URL:    fmt.Sprintf("%s/files/%s-%s-any.whl", f.server.URL, project, version),
		SHA256: fmt.Sprintf("%x", sha256.Sum256(data.Bytes())),
		Size:   int64(data.Len()),
	}
	for _, name := range pinned {
		w.Files = append(w.Files, cudalibs.File{Path: name, Size: int64(len(version))})
	}
	f.wheels[w.Name()] = data.Bytes()
	f.Release.Wheels = append(f.Release.Wheels, w)
}

func (f *fixture) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.requests.Add(1)
	name := path.Base(r.URL.Path)
	if f.serveLast != nil && name == f.Release.Wheels[1].Name() {
		f.serveLast(w, f.wheels[name])
		return
	}
	w.Write(f.wheels[name])
}

func (f *fixture) check(dir string) error { return f.Release.Check(dir, f.Release.ONNXRuntime) }

// install runs Install, and checks that dir then contains exactly the expected files.
func (f *fixture) install(t *testing.T, dir string) (changed bool) {
	t.Helper()
	changed, err := f.Install(t.Context(), dir)
	must(t, err)
	must(t, f.check(dir))
	folder := f.Release.Folder()
	want := map[string]string{folder: "drwxr-xr-x"}
	for _, name := range []string{cudalibs.Bridge, cudalibs.Provider} {
		want[name] = "-> " + folder + "/" + name
	}
	files := []string{"libblas.so.13", "nvidia-blas.LICENSE", "ort-gpu.LICENSE", cudalibs.Bridge, cudalibs.Provider}
	for _, name := range files {
		want[folder+"/"+name] = "-rw-r--r-- " + f.Release.ONNXRuntime
	}
	wantTree(t, dir, want)
	return changed
}

// tree maps the path of each file, directory and link below dir to a description that tests can compare.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		must(t, err)
		file := filepath.Join(dir, name)
		if target, err := os.Readlink(file); err == nil {
			all[name] = "-> " + target
			return nil
		}
		info, err := os.Stat(file)
		must(t, err)
		content, _ := os.ReadFile(file)
		all[name] = strings.TrimSpace(fmt.Sprintf("%v %s", info.Mode()&^fs.ModeSetgid, content))
		return nil
	}))
	delete(all, ".")
	return all
}

func wantTree(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	if diff := cmp.Diff(want, tree(t, dir)); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func TestInstallIsReadableUnderAStrictUmask(t *testing.T) {
	dir := t.TempDir()
	defer syscall.Umask(syscall.Umask(0o077))
	newFixture(t, "1.0").install(t, dir)
}

func TestSecondInstallFetchesNothing(t *testing.T) {
	f := newFixture(t, "1.0")
	dir := t.TempDir()
	first := f.install(t, dir)
	second := f.install(t, dir)
	if !first || second || f.requests.Load() != 2 {
		t.Errorf("got changes %v and %v in %d requests, want true and false in 2", first, second, f.requests.Load())
	}
}

func TestUpgradeRefusesThenReplacesTheOldRelease(t *testing.T) {
	old := newFixture(t, "1.0")
	dir := t.TempDir()
	old.install(t, dir)
	next := newFixture(t, "2.0")
	wantError(t, next.check(dir), "for another version of Assay")
	wantError(t, old.Release.Check(dir, "2.0"), "needs ONNX Runtime 1.0, and the node has 2.0")
	next.install(t, dir)
	wantError(t, old.check(dir), "for another version of Assay")
}

func TestFailedInstallChangesNothing(t *testing.T) {
	for want, breakIt := range map[string]func(f *fixture, cancel func()){
		"its SHA-256 is": func(f *fixture, _ func()) {
			f.serveLast = func(w http.ResponseWriter, wheel []byte) {
				altered := slices.Clone(wheel)
				// Change a timestamp in the ZIP header. The archive stays valid, but its checksum changes.
				altered[10]++
				w.Write(altered)
			}
		},
		"it has 100 bytes instead of": func(f *fixture, _ func()) {
			f.serveLast = func(w http.ResponseWriter, wheel []byte) { w.Write(wheel[:100]) }
		},
		"it has more than": func(f *fixture, _ func()) {
			f.serveLast = func(w http.ResponseWriter, wheel []byte) { w.Write(bytes.Repeat(wheel, 2)) }
		},
		"the download broke off": func(f *fixture, _ func()) {
			f.serveLast = func(w http.ResponseWriter, wheel []byte) {
				w.Header().Set("Content-Length", fmt.Sprint(len(wheel)))
				w.Write(wheel[:100])
			}
		},
		"403 Forbidden": func(f *fixture, _ func()) {
			f.serveLast = func(w http.ResponseWriter, _ []byte) { w.WriteHeader(http.StatusForbidden) }
		},
		"context canceled": func(f *fixture, cancel func()) {
			f.serveLast = func(w http.ResponseWriter, wheel []byte) {
				cancel()
				w.Write(wheel)
			}
		},
		"file does not exist": func(f *fixture, _ func()) { f.Release.Wheels[1].Files[2].Path = "COPYING" },
		"has 100 B free": func(f *fixture, _ func()) {
			f.FreeBytes = func(string) (int64, error) { return 100, nil }
		},
		"lacks 2 of 2 wheels:\n  nvidia_blas-2.0-any.whl\n  ort_gpu-2.0-any.whl": func(f *fixture, _ func()) {
			f.Source = Folder(t.TempDir())
		},
	} {
		dir := t.TempDir()
		newFixture(t, "1.0").install(t, dir)
		before := tree(t, dir)
		f := newFixture(t, "2.0")
		ctx, cancel := context.WithCancel(t.Context())
		breakIt(f, cancel)
		_, err := f.Install(ctx, dir)
		cancel()
		wantError(t, err, want)
		wantTree(t, dir, before)
	}
}

// A node must refuse a CUDA installation that is incomplete or damaged. Running Install again must repair the
// installation.
func TestInstallMendsWhatANodeRefuses(t *testing.T) {
	const library = "libblas.so.13"
	for name, c := range map[string]struct {
		damage  func(dir, folder string) error
		fetches bool
	}{
		"killed while unpacking": {func(dir, folder string) error {
			return errors.Join(os.Remove(filepath.Join(dir, cudalibs.Provider)),
				os.Rename(folder, filepath.Join(dir, staging(cudalibs.Release{}))))
		}, true},
		"killed before the last link": {func(dir, _ string) error {
			return os.Remove(filepath.Join(dir, cudalibs.Provider))
		}, false},
		"links into two releases": {func(dir, _ string) error {
			link := filepath.Join(dir, cudalibs.Bridge)
			return errors.Join(os.Remove(link), os.Symlink("cuda-2.0-01234567/"+cudalibs.Bridge, link))
		}, false},
		"a short file":   {func(_, folder string) error { return os.Truncate(filepath.Join(folder, library), 1) }, true},
		"a missing file": {func(_, folder string) error { return os.Remove(filepath.Join(folder, library)) }, true},
		"no folder":      {func(_, folder string) error { return os.RemoveAll(folder) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "1.0")
			dir := t.TempDir()
			f.install(t, dir)
			must(t, c.damage(dir, filepath.Join(dir, f.Release.Folder())))
			wantError(t, f.check(dir), cudalibs.Remedy)
			f.requests.Store(0)
			f.install(t, dir)
			if got := f.requests.Load() > 0; got != c.fetches {
				t.Errorf("fetched: got %v, want %v", got, c.fetches)
			}
		})
	}
}

func TestSecondInstallerIsRefused(t *testing.T) {
	f := newFixture(t, "1.0")
	second := f.Installer
	dir := t.TempDir()
	f.Progress = func(cudalibs.Wheel) io.WriteCloser {
		_, err := second.Install(t.Context(), dir)
		wantError(t, err, "wait until it ends")
		wantError(t, Remove(dir, f.Release), "wait until it ends")
		return discard{io.Discard}
	}
	f.install(t, dir)
}

func TestForeignFilesAreLeftAlone(t *testing.T) {
	f := newFixture(t, "1.0")
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "cuda-13.0"), 0o755))
	before := tree(t, dir)
	_, err := f.Install(t.Context(), dir)
	must(t, err)
	must(t, Remove(dir, f.Release))
	wantTree(t, dir, before)

	must(t, os.Symlink("cuda-13.0/"+cudalibs.Provider, filepath.Join(dir, cudalibs.Provider)))
	before = tree(t, dir)
	_, err = f.Install(t.Context(), dir)
	wantError(t, err, "was not installed by Assay")
	must(t, Remove(dir, f.Release))
	wantTree(t, dir, before)
	if err := f.check(dir); !errors.Is(err, cudalibs.ErrNotInstalled) {
		t.Errorf("got %v, want ErrNotInstalled, so that the node tries that provider", err)
	}
}

func TestDownloadThenInstallWithoutNetwork(t *testing.T) {
	f := newFixture(t, "1.0")
	stick := filepath.Join(t.TempDir(), "wheels")
	must(t, f.Download(t.Context(), stick))
	must(t, os.Truncate(filepath.Join(stick, f.Release.Wheels[1].Name()), 100))
	offline := f.Installer
	offline.Source = Folder(stick)
	_, err := offline.Install(t.Context(), t.TempDir())
	wantError(t, err, "ort_gpu-1.0-any.whl: it has 100 bytes")

	must(t, f.Download(t.Context(), stick))
	if got := f.requests.Load(); got != 3 {
		t.Errorf("got %d requests, want 3: only the damaged wheel twice", got)
	}
	got, want := slices.Sorted(
		maps.Keys(tree(t, stick)),
	), slices.Sorted(
		maps.Keys(f.wheels),
	)
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	f.server.Close()
	f.Source = Folder(stick)
	f.install(t, t.TempDir())
}

func TestMirror(t *testing.T) {
	f := newFixture(t, "1.0")
	pages := map[string]string{
		"/simple/nvidia-blas/": `<a href="/nvidia_blas-0.9-any.whl">old</a>
			<A HREF='../../files/nvidia%5Fblas-1.0-any.whl#sha256=00'>relative</A>`,
		"/simple/ort-gpu/": `<a href="` + f.Release.Wheels[1].URL + `">on another host</a>`,
	}
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user, _, _ := r.BasicAuth(); {
		case user != "secret":
			w.WriteHeader(http.StatusUnauthorized)
		case strings.HasPrefix(r.URL.Path, "/files/"):
			w.Write(f.wheels[path.Base(r.URL.Path)])
		default:
			io.WriteString(w, pages[r.URL.Path])
		}
	}))
	defer mirror.Close()
	host := mirror.Listener.Addr().String()
	f.Source = Index{URL: "http://secret@" + host + "/simple", Client: mirror.Client()}
	f.install(t, t.TempDir())
	if got := f.requests.Load(); got != 1 {
		t.Errorf("got %d requests beside the mirror, want 1", got)
	}
	for address, want := range map[string]string{
		"http://secret@" + host + "/other":   "does not list it",
		"http://secret2@" + host + "/simple": "401 Unauthorized",
		"ftp://secret@" + host:               "unsupported protocol",
		"secret@mirror/simple":               "no HTTP address",
	} {
		f.Source = Index{URL: address, Client: mirror.Client()}
		_, err := f.Install(t.Context(), t.TempDir())
		wantError(t, err, want)
		if strings.Contains(fmt.Sprint(err), "secret") {
			t.Errorf("got %v, want no token in it", err)
		}
	}
}

func TestStalledDownloadEnds(t *testing.T) {
	for _, answer := range []string{"", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nPK"} {
		synctest.Test(t, func(t *testing.T) {
			dial := func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go func() {
					server.Read(make([]byte, 4096))
					io.WriteString(server, answer)
					io.Copy(io.Discard, server)
				}()
				return client, nil
			}
			source := Index{Client: &http.Client{Transport: &http.Transport{DialContext: dial}}}
			err := copyWheel(t.Context(), io.Discard, source, cudalibs.Wheel{URL: "http://pypi/a.whl", Size: 9})
			wantError(t, err, "no data for 5m")
		})
	}
}

func TestOpenVINOIsInstalledReplacedAndRemovedBesideCUDA(t *testing.T) {
	dir := t.TempDir()
	install := func(f *fixture) {
		t.Helper()
		if changed, err := f.Install(t.Context(), dir); err != nil || !changed {
			t.Fatalf("install %s: got %v, %v", f.Release.Folder(), changed, err)
		}
	}
	openVINO := func(version string) *fixture {
		f := newFixture(t, version)
		f.Release = cudalibs.Release{OpenVINO: version}
		f.addWheel(t, "openvino", "libs/"+cudalibs.OpenVINOLibrary, "libs/cache.json")
		return f
	}
	cuda, old, current := newFixture(t, "2.0"), openVINO("2025.1"), openVINO("2026.1")
	install(cuda)
	if err := current.check(dir); !errors.Is(err, cudalibs.ErrNotInstalled) {
		t.Errorf("beside CUDA alone: got %v, want ErrNotInstalled", err)
	}
	install(old)
	wantError(t, current.check(dir), "another version of Assay: run `sudo assayd runtime install openvino`")
	install(current)
	must(t, current.check(dir))
	must(t, os.Remove(filepath.Join(dir, current.Release.Folder(), "cache.json")))
	wantError(t, current.check(dir), "install openvino")
	install(current)
	must(t, Remove(dir, current.Release))
	if err := old.check(dir); !errors.Is(err, cudalibs.ErrNotInstalled) {
		t.Errorf("after the removal: got %v, want ErrNotInstalled", err)
	}
	must(t, cuda.check(dir))
}
