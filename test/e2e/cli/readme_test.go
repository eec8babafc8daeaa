package cli_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

// guideShell is the preamble for running a guide's shell commands. It stops the shell at the first failure, and wraps
// make to skip rebuilding the programs. `make test` becomes a dry run, because it would otherwise run this test
// recursively. grpcurl is installed at its first use.
const guideShell = `set -euo pipefail
exec 2>&1
trap 'for job in $(jobs -p); do kill "$job" 2>/dev/null || true; done' EXIT
make() {
  if [ "$1" = test ]; then command make --dry-run "$@"; else command make --assume-old={build,demo-programs} "$@"; fi
}
grpcurl() { scripts/go-tool.sh github.com/fullstorydev/grpcurl/cmd/grpcurl 1.9.3 "$@"; }
`

// codeBlocks returns the contents of all fenced blocks of one language in a Markdown page.
func codeBlocks(page, language string) string {
	var text strings.Builder
	for _, block := range regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```$").FindAllStringSubmatch(page, -1) {
		text.WriteString(block[1])
	}
	return text.String()
}

// typeCommands runs all sh code blocks of a Markdown page in one shell, and returns their output. The working directory
// imitates the repository after a build.
func typeCommands(t *testing.T, page string) string {
	t.Helper()
	// Wrap the assay command so that it always uses this node's control socket. The test's node listens on random
	// ports, and some other node might be on the default port.
	dir := t.TempDir()
	assay := fmt.Sprintf("#!/bin/sh\nexec '%s' --addr unix:assay-data/control.sock \"$@\"\n",
		testutil.Program(t, "assay"))
	testutil.NoError(t, os.Mkdir(filepath.Join(dir, "bin"), 0o700))
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, "bin/assay"), []byte(assay), 0o700))
	for _, name := range []string{"assayd", "assay-lab"} {
		testutil.NoError(t, os.Symlink(testutil.Program(t, name), filepath.Join(dir, "bin", name)))
	}
	for _, name := range []string{"Makefile", "scripts", ".tools", "proto", "models"} {
		testutil.NoError(t, os.Symlink(testutil.RepoPath(name), filepath.Join(dir, name)))
	}
	// If the commands name the default ports, give the node and the commands addresses that no other test has.
	commands := codeBlocks(page, "sh")
	noProxy := os.Getenv("no_proxy") + ",127.0.0.1"
	listen := func(standard string) string {
		if !strings.Contains(commands, standard) {
			return "127.0.0.1:0"
		}
		private := testutil.PrivateAddr(t)
		commands = strings.ReplaceAll(commands, standard, private)
		host, _, _ := strings.Cut(private, ":")
		noProxy += "," + host
		return private
	}
	grpcAddr, httpAddr := listen("127.0.0.1:7070"), listen("127.0.0.1:7071")
	// Save each JavaScript block under the path in its first line.
	for _, block := range regexp.MustCompile("(?ms)^```js\n(// (\\S+)\n.*?)^```$").FindAllStringSubmatch(page, -1) {
		testutil.WriteFile(t, filepath.Join(dir, block[2]), block[1])
	}
	// The final "ls Makefile" checks that the guide's commands end in the starting directory, so that a reader can
	// continue with the next guide.
	cmd := exec.Command("bash", "-c", guideShell+commands+"wait\nls Makefile\n")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "DEMO_SECONDS=0", "ASSAYD_INFERENCE__MEASURE=0",
		"XDG_CONFIG_HOME="+dir, "ASSAYD_LISTEN__GRPC="+grpcAddr, "ASSAYD_LISTEN__HTTP="+httpAddr,
		"npm_config_cache="+testutil.RepoPath(".tools", "npm"), "npm_config_prefer_offline=true",
		"npm_config_ignore_scripts=true", "npm_config_audit=false", "no_proxy="+noProxy)
	shell := testutil.StartProcess(t, cmd)
	t.Cleanup(func() {
		if t.Failed() {
			_ = syscall.Kill(-shell.PID(), syscall.SIGKILL) // kill the process group, if it still exists
		}
	})
	if status := shell.Wait(); status != 0 {
		t.Fatalf("exit status %d\n%s", status, shell.Stdout.String())
	}
	return shell.Stdout.String()
}

// Every line of output that a tutorial shows must really be printed. An ellipsis matches any text. Numbers with a
// decimal point may differ, because most of them are times or dates.
func TestTutorialsPrintWhatTheyShow(t *testing.T) {
	t.Parallel()
	decimal := regexp.MustCompile(`\d+(\.\d+)+`)
	spaces := regexp.MustCompile(` +`)
	normalise := func(text string) string { return spaces.ReplaceAllString(decimal.ReplaceAllString(text, "N"), " ") }
	for _, name := range []string{"gauge", "printed-date", "cluster"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			page := string(testutil.ReadFile(t, testutil.RepoPath("docs/tutorials/"+name+".md")))
			// The cluster gets loopback addresses of its own, so that two test runs on one machine do not collide.
			page = strings.ReplaceAll(page, "127.0.1.", fmt.Sprintf("127.%d.1.", 1+os.Getpid()%250))
			out := typeCommands(t, page)
			for line := range strings.Lines(codeBlocks(page, "text")) {
				pattern := "(?m)^" + strings.ReplaceAll(regexp.QuoteMeta(normalise(line)), "…", ".*")
				if !regexp.MustCompile(pattern).MatchString(normalise(out)) {
					t.Fatalf("the tutorial shows %q, but its commands printed:\n%s", line, out)
				}
			}
		})
	}
}

// The commands of each version's README must keep working too. Equal commands are typed only once.
func TestREADMEWorksFromTopToBottom(t *testing.T) {
	t.Parallel()
	recorded, err := filepath.Glob(testutil.RepoPath("test/releases/*/readme.txt"))
	if err != nil || len(recorded) == 0 {
		t.Fatalf("test/releases has no README: %v", err)
	}
	typed := map[string]bool{}
	for _, file := range append(recorded, testutil.RepoPath("README.md")) {
		page := string(testutil.ReadFile(t, file))
		if commands := codeBlocks(page, "sh"); !typed[commands] {
			typed[commands] = true
			t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) { checkREADME(t, page) })
		}
	}
}

func checkREADME(t *testing.T, page string) {
	out := typeCommands(t, page)
	testutil.WantText(t, out, "DEMO-000059", "FAIL", "60 judged", "defects found", "Where to look next")
	count := func(line string) int { return len(regexp.MustCompile(line).FindAllString(out, -1)) }
	// Allow two of the six good parts to be wrongly flagged, because scores vary between processors.
	if passed := count(`cover-1\d\d .*PASS`); passed < 4 {
		t.Errorf("%d of 6 good covers passed, want most:\n%s", passed, out)
	}
	if called := count(`cover-3\d\d .*REVIEW|REVIEW.* cover-3\d\d`); called != 2*4 {
		t.Errorf("got %d lines of called covers, want each of 4 in the stream and in the results:\n%s", called, out)
	}
	// The imported classifier gives the sample image its second class, as the golden set of models/steel says.
	answer := regexp.MustCompile(`\{"verdict": ?"VERDICT_FAIL".*?"resultId": ?"(\w{32})".*"class": ?"ash"`).
		FindStringSubmatch(out)
	if answer == nil || count(`"parts":.*"id": ?"`+answer[1]) != 1 {
		t.Errorf("want that curl gets FAIL for the class ash, and then finds that result in the record:\n%s", out)
	}
}

func TestGuideSendsImagesWithCurlGrpcurlAndNodeJS(t *testing.T) {
	t.Parallel()
	out := typeCommands(t, string(testutil.ReadFile(t, testutil.RepoPath("docs/how-to/send-images.md"))))
	for pattern, want := range map[string]int{
		`"verdict": "VERDICT_REVIEW",\s+"reason": "DEFECT"`: 2, // from curl and grpcurl
		`"allowed": false,\s+"refusal": "VERDICT"`:          2, // from the call, and from the later question
		// The stream has ten frames, so it would stall if the answers did not return its eight credits.
		`(?m)^covers/more-good/\S+ VERDICT_(PASS|REVIEW)$`: 6,
		`(?m)^covers/defective/\S+ VERDICT_REVIEW$`:        4,
	} {
		if got := len(regexp.MustCompile(pattern).FindAllString(out, -1)); got != want {
			t.Errorf("got %d matches of %s, want %d", got, pattern, want)
		}
	}
	t.Log(out)
}

func TestStatusStopsWaitingForANodeThatNeverStarts(t *testing.T) {
	t.Parallel()
	_, errs, status := testutil.Assay(t, "--addr", "unix:"+filepath.Join(t.TempDir(), "none"), "status", "--wait",
		"1ms")
	if status != 1 {
		t.Errorf("exit status %d, want 1", status)
	}
	testutil.WantText(t, errs, "no node answers")
}
