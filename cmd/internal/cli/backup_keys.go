package cli

import (
	"bytes"
	"io"
	"strings"

	"filippo.io/age"
	"github.com/spf13/pflag"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
)

const passphraseVariable = "CLUSTERFORM_BACKUP_PASSPHRASE"

// keyFlags say how a backup is encrypted or decrypted.
type keyFlags struct {
	recipients     []string
	files          []string // of recipients or identities
	passphraseFile string
}

func (k *keyFlags) registerRecipients(f *pflag.FlagSet) {
	f.StringArrayVar(&k.recipients, "recipient", nil, "encrypt for this age public `KEY`; can be repeated")
	f.StringArrayVar(&k.files, "recipients-file", nil,
		"encrypt for the public keys in `FILE`, one per line; can be repeated")
	f.StringVar(&k.passphraseFile, "passphrase-file", "", "encrypt with the passphrase in `FILE` instead")
}

func (k *keyFlags) registerIdentities(f *pflag.FlagSet) {
	f.StringArrayVar(&k.files, "identity", nil, "decrypt with the age private keys in `FILE`; can be repeated")
	f.StringVar(&k.passphraseFile, "passphrase-file", "", "decrypt with the passphrase in `FILE`")
}

// passphrase returns the passphrase of the flag or of the environment, "" for none. It ignores the
// environment if flags name keys.
func (a *app) passphrase(k keyFlags) (string, diag.List) {
	switch keys := len(k.recipients)+len(k.files) > 0; {
	case keys && k.passphraseFile != "":
		return "", problem("Conflicting flags", "A backup has either keys or a passphrase. Remove one of the flags.")
	case keys:
		return "", nil
	case k.passphraseFile == "":
		return a.env(passphraseVariable), nil
	}
	content, err := limits.ReadPath(k.passphraseFile, limits.MostBytes)
	if err != nil {
		return "", fileProblem(k.passphraseFile, "Passphrase can't be read", err)
	}
	text := strings.TrimRight(string(content), "\r\n")
	if text == "" || strings.Contains(text, "\n") {
		return "", problem("Passphrase can't be read", "%s must contain exactly one line.", k.passphraseFile)
	}
	return text, nil
}

func (a *app) recipients(k keyFlags) ([]age.Recipient, diag.List) {
	passphrase, ds := a.passphrase(k)
	if ds != nil {
		return nil, ds
	}
	if passphrase != "" {
		r, err := age.NewScryptRecipient(passphrase)
		return []age.Recipient{r}, asList(err, "Passphrase can't be used")
	}
	const public = "public keys of age, which begin with age1. age-keygen -y prints the public key of a private one"
	//lint:ignore SA1019 Its successor refuses X25519 keys, which most users have. This one accepts both kinds.
	parse := age.ParseRecipients
	all, ds := readKeys(k.files, parse, public)
	for _, key := range k.recipients {
		more, err := parse(strings.NewReader(key))
		if all = append(all, more...); err != nil {
			ds = append(ds, problem("Invalid key", "-recipient accepts only %s.", public)...)
		}
	}
	if len(all) == 0 && ds == nil {
		ds = problem("No key for the backup", "A backup contains secrets, so it is always encrypted. "+
			"Set -recipient, -recipients-file, -passphrase-file or the variable %s.", passphraseVariable)
	}
	return all, ds
}

func (a *app) identities(k keyFlags) ([]age.Identity, diag.List) {
	passphrase, ds := a.passphrase(k)
	switch {
	case ds != nil:
		return nil, ds
	case passphrase != "":
		id, err := age.NewScryptIdentity(passphrase)
		return []age.Identity{id}, asList(err, "Passphrase can't be used")
	case len(k.files) == 0:
		return nil, problem("No key for the backup", "Backups are encrypted. "+
			"Set -identity, -passphrase-file or the variable %s.", passphraseVariable)
	}
	return readKeys(k.files, age.ParseIdentities, "unencrypted private keys of age, which begin with AGE-SECRET-KEY-")
}

// readKeys reads files of keys. It drops the errors of parse, which may quote a private key.
func readKeys[K any](files []string, parse func(io.Reader) ([]K, error), kind string) (all []K, ds diag.List) {
	for _, name := range files {
		content, err := limits.ReadPath(name, limits.MostBytes)
		if err != nil {
			return nil, fileProblem(name, "Keys can't be read", err)
		}
		keys, err := parse(bytes.NewReader(codec.Text(content)))
		if err != nil {
			return nil, problem("Invalid key", "%s must contain one or more %s.", name, kind)
		}
		all = append(all, keys...)
	}
	return all, nil
}
