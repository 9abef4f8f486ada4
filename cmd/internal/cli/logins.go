package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

func (a *app) loginsCommand() *cobra.Command {
	var f hostFlags
	var ca bool
	c := &cobra.Command{Use: "logins [BLOCK]", Short: "Shows the logins and CAs that come from the secret",
		Args: argsBetween(0, 1, "at most the address of one block"),
		Long: `Shows the servers of the configuration in this directory (or that of -chdir), with
the users and passwords of operators. With the address of a block, it prints only
USER:PASSWORD, or with -ca the certificate of the CA.`,
		Example: `  clusterform logins
  clusterform logins -ca marathon.main >ca.pem
  curl --cacert ca.pem -u "$(clusterform logins marathon.main)" https://10.0.0.11:8080/v2/apps`}
	f.register(c.Flags())
	c.Flags().Lookup("json").Usage = "one JSON object per login, with its CA"
	c.Flags().BoolVar(&ca, "ca", false, "print the certificates of the CAs instead")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		asJSON := f.objects()
		f.apart = true
		return a.with(ctx, f, a.dir, "", func(s *session) int {
			logins, ds := loginsOf(s.Config().Logins, argument(args, 0), ca)
			if ds != nil {
				return a.fail(ds)
			}
			s.view.Diagnostics(s.Unapplied(s.ctx))
			switch {
			case asJSON:
				a.out.Reveal(loginObjects(logins))
			case ca:
				cas := providers.Map(logins, func(l providers.Login) string { return l.CA })
				a.out.Reveal(strings.Join(slices.Compact(cas), ""))
			case len(args) > 0:
				a.out.Reveal(logins[0].User + ":" + logins[0].Password.Reveal() + "\n")
			default:
				a.out.Reveal(loginTable(logins))
			}
			return exitOK
		})
	})
	return c
}

// loginsOf selects the logins of a block, "" for all. With ca, their CA must be known.
func loginsOf(all []providers.Login, block string, ca bool) ([]providers.Login, diag.List) {
	if len(all) == 0 {
		return nil, problem("No logins", "No block of this configuration takes a login from a secret. %s",
			providers.AddSecret)
	}
	of := func(l providers.Login) string { return string(l.Block) }
	logins := providers.Filter(all, func(l providers.Login) bool {
		return block == "" || of(l) == block || strings.HasPrefix(of(l), block+".")
	})
	if len(logins) == 0 {
		return nil, problem("Unknown block", "%s has no login; these have one: %s.", block,
			strings.Join(slices.Compact(providers.Map(all, of)), ", "))
	}
	if ca {
		logins = providers.Filter(logins, func(l providers.Login) bool { return l.CA != "" })
	}
	if len(logins) == 0 {
		return nil, problem("No CA", "The secret provides no CA here: the server has no TLS for its clients, or a "+
			"tls block names its certificate.")
	}
	return logins, nil
}

func loginTable(logins []providers.Login) string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "BLOCK\tUSER\tPASSWORD\tSERVER")
	for _, l := range logins {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", l.Block, l.User, l.Password.Reveal(), l.Server)
	}
	table.Flush()
	return text.String()
}

func loginObjects(logins []providers.Login) (text string) {
	for _, l := range logins {
		line, _ := json.Marshal(map[string]string{"type": "login", "block": string(l.Block), "server": l.Server,
			"user": l.User, "password": l.Password.Reveal(), "ca": l.CA})
		text += string(line) + "\n"
	}
	return text
}
