package admin

import (
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/enroll/pgsetup"
	"github.com/assay-vision/assay/internal/enroll/token"
)

func createDatabaseCommand(a *cli.App) *cobra.Command {
	var cfg pgsetup.Config
	cmd := &cobra.Command{
		Use:   "create-database HOST [REPLICA...]",
		Short: "Prepare this machine's PostgreSQL for a cluster, and print its token",
		Long: "Prepare the PostgreSQL of Debian's packages on this machine: TLS, the user and the database assay, and\n" +
			"access from the network. HOST is the name or address under which all nodes reach this machine. Name a\n" +
			"replica now, also one that comes later. Run it with sudo. The first run restarts PostgreSQL.\n\n" +
			"It prints a secret token for 'assayd init'. It is safe to repeat: the password, the CA and the data\n" +
			"stay, and further hosts and networks are added.\n\n" + cli.ExitStatusHelp,
		Example: "  sudo assay cluster create-database db1\n" +
			"  sudo assay cluster create-database db1 db2 --network 10.1.0.0/16",
		Args: cli.Args(1, math.MaxInt, "this machine's name or address on the network"),
		RunE: func(cmd *cobra.Command, hosts []string) error {
			cfg.Hosts = hosts
			db, err := pgsetup.Run(cmd.Context(), cfg, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			fmt.Fprintln(cmd.ErrOrStderr(), "Run 'sudo assayd init' on the first node. It asks for this secret token:")
			_, err = fmt.Fprintln(a.Out, token.Encode(db))
			return err
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&cfg.Networks, "network", nil, "admit nodes of these networks (default: this machine's subnets)")
	f.StringVar(&cfg.Cluster, "server", "",
		"the server as pg_lsclusters lists it, such as 15/main (default: the only one)")
	return cmd
}
