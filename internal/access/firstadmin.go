package access

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

const (
	// tokenMarker precedes the token in a link. Browsers do not send the fragment, so no proxy logs it.
	tokenMarker = "#start?token="
	// minTokenLength is that of rand.Text: 128 random bits.
	minTokenLength = 26
	// firstAdminAuthor made the first account, according to the audit log.
	firstAdminAuthor = "first-admin link"
)

// FirstAdmin is a one-time link that creates the first account (ADR 0082). Only who can read the node's log or its data
// directory has the link, so nobody on the network can be quicker. It is safe for concurrent use.
type FirstAdmin struct {
	reg        *Registry
	file       string
	otherAdmin func() bool

	redeeming sync.Mutex // held from the check for accounts until the new one is durable

	mu    sync.Mutex
	token string // empty: no link is valid
}

// NewFirstAdmin returns a FirstAdmin that keeps its link in file. No link is valid before Offer. otherAdmin reports
// whether there is an admin that reg does not know, such as the holder of a certificate.
func NewFirstAdmin(reg *Registry, file string, otherAdmin func() bool) *FirstAdmin {
	return &FirstAdmin{reg: reg, file: file, otherAdmin: otherAdmin}
}

// Offer returns the link for the page at the given URL, and writes it to the file. The token of an earlier start stays
// valid. If somebody administers the plant, Offer returns "".
func (f *FirstAdmin) Offer(page string) (link string, _ error) {
	if f.administered() {
		return "", f.Withdraw()
	}
	earlier, _ := os.ReadFile(f.file) // without it, the token is new
	_, token, _ := strings.Cut(strings.TrimSpace(string(earlier)), tokenMarker)
	if len(token) < minTokenLength {
		token = rand.Text()
	}
	link = page + tokenMarker + token
	if err := atomicfile.Write(f.file, []byte(link+"\n"), 0o600); err != nil {
		return "", err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.token = token
	return link, nil
}

// Withdraw ends the link for good, and removes its file.
func (f *FirstAdmin) Withdraw() error {
	f.mu.Lock()
	f.token = ""
	f.mu.Unlock()
	if err := os.Remove(f.file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Open reports whether a link is valid. A nil FirstAdmin has none.
func (f *FirstAdmin) Open() bool {
	return f.validToken() != ""
}

func (f *FirstAdmin) validToken() string {
	if f == nil || f.administered() {
		return ""
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.token
}

// administered reports whether there has ever been an account or an admin. Removed ones count: a plant that is in use
// must not hand admin rights to the readers of its log. A camera's key does not count, since an agent may start first.
func (f *FirstAdmin) administered() bool {
	isAdmin := func(k Key) bool { return k.Role == Admin }
	return len(f.reg.users.all()) > 0 || slices.ContainsFunc(f.reg.Keys(), isAdmin) || f.otherAdmin()
}

var errLinkEnded = fmt.Errorf(
	"%w: the link is no longer valid: log in, or run 'assay users add NAME --role admin' on the node",
	inspection.ErrRefused,
)

// Create makes an admin account. It returns ErrUnauthenticated for a wrong token, ErrRefused if no link is valid, and
// ErrInvalid for a bad name or password, after which the link is still valid.
func (f *FirstAdmin) Create(ctx context.Context, token, name, password string) error {
	valid := f.validToken()
	if valid == "" {
		return errLinkEnded
	}
	if subtle.ConstantTimeCompare([]byte(token), []byte(valid)) != 1 {
		return fmt.Errorf("%w: the link is not this node's: open the one in its log", inspection.ErrUnauthenticated)
	}

	f.redeeming.Lock()
	defer f.redeeming.Unlock()
	stored, err := f.reg.store.SharedRecords(ctx) // another node may have just made an account
	if err != nil {
		return fmt.Errorf("read the accounts: %w", err)
	}
	f.reg.Merge(stored)
	if !f.Open() {
		return errLinkEnded
	}
	return f.reg.AddAccount(ctx, firstAdminAuthor, Principal{Name: name, Role: Admin}, password)
}
