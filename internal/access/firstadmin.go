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
	// tokenMarker comes just before the token in the link that creates the first admin. It puts the token in the URL
	// fragment, which browsers do not send, so no proxy can log the token.
	tokenMarker = "#start?token="
	// minTokenLength is the length of a token from rand.Text, which has 128 random bits.
	minTokenLength = 26
	// firstAdminAuthor is the name that the audit log shows as the creator of the first account.
	firstAdminAuthor = "first-admin link"
)

// FirstAdmin manages the one-time link that creates the first account (ADR 0066). The link appears only in the node's
// log and data directory, so a stranger on the network cannot claim the account first. FirstAdmin is safe for
// concurrent use.
type FirstAdmin struct {
	reg        *Registry
	file       string
	otherAdmin func() bool

	// redeeming ensures that the link creates only one account. Create holds it from checking for existing accounts
	// until the new account is stored.
	redeeming sync.Mutex

	mu    sync.Mutex
	token string // token is the secret in the link, or "" if no link is valid.
}

// NewFirstAdmin returns a FirstAdmin. Its Offer method creates the one-time sign-up link and writes it to file.
// otherAdmin reports whether there is already an admin that reg does not know of, such as one with a client
// certificate.
func NewFirstAdmin(reg *Registry, file string, otherAdmin func() bool) *FirstAdmin {
	return &FirstAdmin{reg: reg, file: file, otherAdmin: otherAdmin}
}

// Offer creates the link for setting up the first admin, and saves it to f.file. The argument `page` is the console's
// URL. If the file already contains a token, that token is reused. Offer returns "" if an account or an admin has ever
// existed.
func (f *FirstAdmin) Offer(page string) (link string, _ error) {
	if f.administered() {
		return "", f.Withdraw()
	}
	earlier, _ := os.ReadFile(f.file) // if the file is unreadable, generate a new token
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

// Withdraw invalidates the link permanently and removes its file.
func (f *FirstAdmin) Withdraw() error {
	f.mu.Lock()
	f.token = ""
	f.mu.Unlock()
	if err := os.Remove(f.file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Open reports whether the link that creates the first admin account is valid. It returns false if f is nil.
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

// administered reports whether an account or an admin has ever existed. Until then, the node logs a link for creating
// the first admin.
//
// Removed accounts count, so that removing all accounts does not give admin rights to anyone who can read the log.
// Camera keys do not count, because a camera agent may start before the first admin is created.
func (f *FirstAdmin) administered() bool {
	isAdmin := func(k Key) bool { return k.Role == Admin }
	return len(f.reg.users.all()) > 0 || slices.ContainsFunc(f.reg.Keys(), isAdmin) || f.otherAdmin()
}

var errLinkEnded = fmt.Errorf(
	"%w: the link is no longer valid: log in, or run 'assay users add NAME --role admin' on the node",
	inspection.ErrRefused,
)

// Create redeems the link's token and creates an admin account. It returns ErrUnauthenticated for a wrong token, and
// ErrRefused if no link is valid. A bad name or password gives ErrInvalid and leaves the link valid.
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
	// Reload the accounts, because another node may have just created one.
	stored, err := f.reg.store.SharedRecords(ctx)
	if err != nil {
		return fmt.Errorf("read the accounts: %w", err)
	}
	f.reg.Merge(stored)
	if !f.Open() {
		return errLinkEnded
	}
	return f.reg.AddAccount(ctx, firstAdminAuthor, Principal{Name: name, Role: Admin}, password)
}
