package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// UsersCommand returns "assay users".
func UsersCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "users",
		Short: "Manage accounts for the review page",
		Long: "Manage the accounts that log in to the review page from other machines. To reset a password, remove\n" +
			"the account and add it again. Requires the admin role: see 'assay keys --help'.\n\n" + cli.ExitStatusHelp,
		Args: cli.Args(0, 0, "add, list or remove"),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	list := &cobra.Command{
		Use:   "list",
		Short: "List the accounts",
		Args:  cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withAccess(a, cmd, "list accounts", func(ctx context.Context, c assayv1.AccessServiceClient) error {
				resp, err := c.ListAccounts(ctx, &assayv1.ListAccountsRequest{})
				if err != nil {
					return err
				}
				return printAccounts(a, resp.GetAccounts())
			})
		},
	}
	remove := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove an account, and end its sessions",
		Args:  cli.Args(1, 1, "the name of the account"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withAccess(
				a,
				cmd,
				"remove an account",
				func(ctx context.Context, c assayv1.AccessServiceClient) error {
					_, err := c.RemoveAccount(ctx, &assayv1.RemoveAccountRequest{Name: args[0]})
					if err == nil {
						fmt.Fprintf(a.Out, "%s may not log in any more.\n", args[0])
					}
					return err
				},
			)
		},
	}
	cmd.AddCommand(addUserCommand(a), list, remove)
	return cmd
}

func addUserCommand(a *cli.App) *cobra.Command {
	account := &assayv1.Account{}
	add := &cobra.Command{
		Use:     "add NAME",
		Short:   "Add an account; the password is asked for, or read from standard input",
		Example: "  assay users add anna --role reviewer --line L3",
		Args:    cli.Args(1, 1, "the login name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			account.Name = args[0]
			password, err := readPassword(cmd.InOrStdin())
			if err != nil {
				return err
			}
			return withAccess(a, cmd, "add an account", func(ctx context.Context, c assayv1.AccessServiceClient) error {
				_, err := c.CreateAccount(ctx, &assayv1.CreateAccountRequest{Account: account, Password: password})
				if err == nil {
					fmt.Fprintf(a.Out, "%s may log in.\n", account.GetName())
				}
				return err
			})
		},
	}
	add.Flags().StringVar(&account.Role, "role", "", "role: monitor, viewer, reviewer, engineer or admin (required)")
	add.Flags().StringSliceVar(&account.Lines, "line", nil, "limit access to these lines (default: all)")
	return add
}

func printAccounts(a *cli.App, accounts []*assayv1.Account) error {
	if a.JSON {
		for _, account := range accounts {
			if err := a.PrintProto(account); err != nil {
				return err
			}
		}
		return nil
	}
	if len(accounts) == 0 {
		fmt.Fprintln(a.Out, "There are no accounts: add one with 'assay users add NAME --role ROLE'.")
		return nil
	}
	return a.PrintTable("NAME\tROLE\tLINES\tCREATED\tBY", func(w io.Writer) {
		for _, u := range accounts {
			fmt.Fprintf(
				w,
				"%s\t%s\t%s\t%s\t%s\n",
				u.GetName(),
				u.GetRole(),
				cli.OrDash(strings.Join(u.GetLines(), ", ")),
				cli.FormatTime(u.GetCreated().AsTime()),
				u.GetBy(),
			)
		}
	})
}

// readPassword asks at a terminal, twice and without showing it, and reads a line elsewhere.
func readPassword(in io.Reader) (string, error) {
	if in != os.Stdin || !term.IsTerminal(int(os.Stdin.Fd())) {
		r := bufio.NewReader(in)
		text, err := r.ReadBytes('\n')
		if err == nil && !utf8.Valid(text) { // in UTF-16 that byte may be half of any character
			var rest []byte
			rest, err = io.ReadAll(r)
			text = append(text, rest...)
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return "", fmt.Errorf("read the password: %w", err)
		}
		line, _, _ := strings.Cut(string(inspection.PlainText(text)), "\n")
		return strings.TrimRight(line, "\r"), nil
	}
	var typed [2]string
	for i, call := range []string{"Password: ", "Again: "} {
		fmt.Fprint(os.Stderr, call)
		text, err := term.ReadPassword(int(os.Stdin.Fd()))
		fmt.Fprintln(os.Stderr)
		if err != nil {
			return "", fmt.Errorf("read the password: %w", err)
		}
		typed[i] = string(text)
	}
	if typed[0] != typed[1] {
		return "", errors.New("the two passwords differ: try again")
	}
	return typed[0], nil
}
