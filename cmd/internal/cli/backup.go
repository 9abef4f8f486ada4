package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/backup"
	"github.com/clusterform/clusterform/steps/backupfile"
)

func (a *app) backupCommand() *cobra.Command {
	var f hostFlags
	var keys keyFlags
	var file string
	var lockTimeout time.Duration
	c := &cobra.Command{Use: "backup [DIR]", Short: "Writes the state of the cluster to one encrypted file",
		Args: argsBetween(0, 1, "at most one directory"),
		Long: `Copies the data of ZooKeeper, with the state of Marathon and Metronome in it, the
registry of the Mesos masters, the raft log of swarms, the etcd of Kubernetes, and the
ledgers of all hosts. No service stops. The file is always encrypted with age: give
public keys, or a passphrase in a file or in the variable ` + passphraseVariable + `.

backup locks the hosts that have such data. It checks each copy, and skips a member
whose files are damaged. It writes no file unless it gets all data, and never replaces
an existing file.`,
		Example: `  clusterform backup -recipients-file=operators.txt          writes NAME-TIME.backup
  clusterform backup -passphrase-file=pass -out=prod.backup
  clusterform backup verify -identity=key.txt prod.backup`}
	f.register(c.Flags())
	keys.registerRecipients(c.Flags())
	c.Flags().StringVar(&file, "out", "", "write `FILE`; default: NAME-TIME.backup")
	c.Flags().DurationVar(&lockTimeout, "lock-timeout", 0,
		"wait up to `DURATION` for locks of other runs, such as 30s or 5m")
	bound(c.Flags(), "lock-timeout", true)
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		recipients, ds := a.recipients(keys)
		if ds != nil {
			return a.fail(ds)
		}
		asJSON := f.objects()
		return a.with(ctx, f, dirOf(args), "", func(s *session) int {
			if file == "" {
				file = s.res.Name + time.Now().UTC().Format("-20060102T150405Z") + ".backup"
			}
			to, err := backupfile.Create(file, recipients)
			if err != nil {
				return s.report(fileProblem(file, "Backup can't be written", err))
			}
			defer to.Close()
			m, ds := s.Backup(s.ctx, to, lockTimeout)
			code := s.report(ds)
			if !ds.HasErrors() {
				a.out.PrintBackup("Wrote", file, m, asJSON)
			}
			return code
		})
	})
	c.AddCommand(a.backupVerify())
	return c
}

func (a *app) backupVerify() *cobra.Command {
	var keys keyFlags
	var asJSON bool
	c := &cobra.Command{Use: "verify FILE", Short: "Checks that a backup can be opened and is complete",
		Args: argsBetween(1, 1, "the file of a backup"),
		Long: `Decrypts a backup in memory, checks the digest of everything in it, and lists its
content. It checks the transaction logs and snapshots for bad checksums and gaps, and
reads the last transaction. It needs no configuration and contacts no host.`,
		Example: `  clusterform backup verify -identity=key.txt prod.backup
  clusterform backup verify -passphrase-file=pass -json prod.backup`}
	keys.registerIdentities(c.Flags())
	c.Flags().BoolVar(&asJSON, "json", false, "as one JSON object")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		file, ds := a.openBackup(ctx, args[0], keys)
		if ds != nil {
			return a.fail(ds)
		}
		defer file.Close()
		for _, e := range file.Of(backupfile.Data) {
			ds = append(ds, backup.Findings(e)...)
		}
		if code := a.fail(ds); ds.HasErrors() {
			return code
		}
		a.out.PrintBackup("Verified", args[0], file.Manifest, asJSON)
		return exitOK
	})
	return c
}

func (a *app) restoreCommand() *cobra.Command {
	var f planFlags
	var lock lockFlags
	var keys keyFlags
	c := &cobra.Command{Use: "restore FILE [DIR]", Short: "Replaces the state of the cluster with a backup",
		Args: argsBetween(1, 2, "the file of a backup, and at most one directory"),
		Long: `Verifies a backup, makes a plan, says what will be lost, asks for confirmation and
applies the plan. It stops all ZooKeeper servers, masters, frameworks and control
planes, gives each member the data of the backup, and starts them together. New hosts
are installed during the restore, and agents and workers get their addresses. The
replaced data stays on each host, beside the new data. A swarm is restored onto a
single manager.

Installed daemons keep their settings. The plan lists the apps and jobs that stop, are
restored or restart, and restore waits until the apps serve. Persistent volumes that
are newer than the backup are set aside, or need -allow=data-loss. Run plan afterwards.
After any interruption, run the same command again.`,
		Example: `  clusterform restore -identity=key.txt prod.backup
  clusterform restore -passphrase-file=pass -target=zookeeper.main prod.backup`}
	f.hostFlags.register(c.Flags())
	f.registerAllow(c.Flags())
	f.bundle.register(c.Flags())
	lock.registerDryRun(c.Flags())
	keys.registerIdentities(c.Flags())
	c.Flags().StringArrayVar(&f.targets, "target", nil,
		"only the data of the block with this `ADDRESS`; can be repeated")
	c.Flags().BoolVar(&f.expand, "expand", false, "show every resource with its operations")
	c.Flags().BoolVar(&f.allowUnreachable, "allow-unreachable", false,
		"continue without unreachable hosts; every host that gets data of the backup must still be reachable")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		return a.with(ctx, f.hostFlags, dirOf(args[1:]), "apply", func(s *session) int {
			file, ds := a.openBackup(s.ctx, args[0], keys)
			if ds != nil {
				return s.report(ds)
			}
			defer file.Close()
			how := a.how(f.hostFlags, lock)
			how.Expand = f.expand
			return exitCode(s.Restore(s.ctx, file, f.options(), how))
		})
	})
	return c
}

// openBackup decrypts and verifies a backup.
func (a *app) openBackup(ctx context.Context, name string, keys keyFlags) (*backupfile.File, diag.List) {
	identities, ds := a.identities(keys)
	if ds != nil {
		return nil, ds
	}
	file, err := backupfile.Open(name, identities, func(e backupfile.Entry) error {
		if e.Kind == backupfile.Data {
			a.err.Live([]string{fmt.Sprintf("Verifying %q, %s", e.Name, codec.Size(e.Size))})
		}
		return ctx.Err()
	})
	a.err.Live(nil)
	switch _, unreadable := errors.AsType[*fs.PathError](err); {
	case err == nil || ctx.Err() != nil && file == nil:
		return file, asList(err, "Backup can't be used")
	case unreadable || errors.Is(err, backupfile.ErrWrongKey) || errors.Is(err, backupfile.ErrNewer):
		return nil, fileProblem(name, "Backup can't be used", err)
	}
	return nil, problem("Backup can't be used", "%s: %v. Use another copy of the file, or an earlier backup.", name, err)
}
