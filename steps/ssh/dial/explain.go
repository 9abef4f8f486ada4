package dial

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/clusterform/clusterform/steps/ssh/hostkey"
)

// explain turns what went wrong into sentences: what was tried, what came of
// it, what to do.
func (a *attempt) explain(ctx, dctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	e := &Error{Err: err}
	var hop *hopError
	var proxy *proxyError
	var dns *net.DNSError
	timedOut := errors.Is(context.Cause(dctx), errTimeout)
	switch {
	case a.hostErr != nil:
		e.Step = "host key"
	case errors.As(err, &hop), errors.As(err, &proxy):
		e.Step = "jump host"
	case errors.As(err, &dns):
		e.Step = "name"
	case a.hostKey:
		e.Step = "login"
	default:
		e.Step = "port"
	}
	switch {
	case a.hostErr != nil:
		e.Reason = a.aboutHostKey()
	case errors.As(err, &hop):
		e.Reason = a.aboutHop(hop)
	case errors.As(err, &proxy):
		e.Reason = fmt.Sprintf("The ProxyCommand of %s didn't start: %v. The command is: %s.", a.h, proxy.err, a.h.command)
	case timedOut && !a.hostKey && a.connected:
		e.Reason = fmt.Sprintf("%s accepts connections, but no SSH server answered within %s. The host may hang, or another service listens on port %d.", a.h, a.h.login(), a.h.set.Port)
	case timedOut && !a.hostKey:
		e.Reason = fmt.Sprintf("No SSH server answered at %s within %s. The address may be wrong, the host may be down, or a firewall may drop the packets.", a.h, a.h.timeout.Round(time.Millisecond))
	case timedOut:
		e.Reason = fmt.Sprintf("%s answered, but the login took longer than %s. The usual cause is slow DNS or a slow directory service on the host (sshd's UseDNS, PAM). To wait longer, raise connect_timeout.", a.h, a.h.login())
	case errors.As(err, &dns):
		e.Reason = fmt.Sprintf("The name %s can't be resolved (%s). Check the address of the host, or set its HostName in ssh_config.", a.h.set.HostName, dns.Err)
	case errors.Is(err, syscall.ECONNREFUSED):
		e.Reason = fmt.Sprintf("%s refused the connection: no SSH server listens on port %d, or a firewall rejects it. Check the address and the port.", a.h, a.h.set.Port)
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		e.Reason = fmt.Sprintf("There is no route to %s (%v). Check the address, the network and your VPN.", a.h, plain(err))
	case a.hostKey:
		e.Reason = a.aboutAuth(err)
	case dropped(err) && a.barred:
		e.early, e.barred = true, true
		e.Reason = fmt.Sprintf("%s currently rejects connections from this address. sshd blocks an address for 15 seconds to 10 minutes after failed logins (PerSourcePenalties), and rejects new connections while many logins are pending (MaxStartups). Try again later, or add this address to PerSourcePenaltyExemptList in its sshd_config.", a.h)
	case dropped(err):
		e.early = true
		e.Reason = fmt.Sprintf("%s closed the connection before it sent its host key, %d times. Its sshd may have reached a limit (MaxStartups, PerSourceMaxStartups), this address may be banned (fail2ban, hosts.deny), or the server doesn't speak SSH.", a.h, maxTries)
	default:
		var mismatch *ssh.AlgorithmNegotiationError
		switch {
		case errors.As(err, &mismatch) && mismatch.What == "host key" && slices.Contains(mismatch.RequestedAlgorithms, ssh.KeyAlgoRSA):
			e.Reason = fmt.Sprintf("%s supports only SHA-1 signatures for its host key, as OpenSSH before 7.2 does with RSA keys. To accept them, set \"HostKeyAlgorithms +ssh-rsa\" for this host in ssh_config, or create a host key of another type.", a.h)
		case mismatch != nil:
			e.Reason = fmt.Sprintf("%s and clusterform support no common algorithm (%v). Its sshd is very old, or "+
				"its configuration is too strict. "+
				"If ssh logs in, share its connection: see docs/operate/ssh.md.", a.h, plain(err))
		default:
			e.Reason = fmt.Sprintf("The connection to %s failed: %v.", a.h, plain(err))
		}
	}
	if a.h.command != "" && proxy == nil {
		e.Reason += " The connection uses the ProxyCommand: " + a.h.command + "."
		if exit, ok := errors.AsType[*exitError](err); ok && strings.TrimSpace(exit.text) != "" {
			e.Reason += " It said: " + strings.TrimSpace(exit.text)
		}
	}
	return e
}

func (a *attempt) aboutHop(hop *hopError) string {
	if refused, ok := errors.AsType[*ssh.OpenChannelError](hop.err); ok {
		switch refused.Reason {
		case ssh.Prohibited:
			return fmt.Sprintf("The jump host %s doesn't forward connections (%s), so that %s is unreachable. Set AllowTcpForwarding in its sshd_config, and allow %s in PermitOpen.", hop.hop, refused.Message, a.h, a.h.addr())
		case ssh.ConnectionFailed:
			return fmt.Sprintf("The jump host %s can't connect to %s: %s. Check that the address is right as seen from the jump host, and that sshd runs there.", hop.hop, a.h, refused.Message)
		}
	}
	return fmt.Sprintf("The connection to %s through the jump host %s failed: %v.", a.h, hop.hop, plain(hop.err))
}

func (a *attempt) aboutHostKey() string {
	var unknown *hostkey.UnknownError
	var changed *hostkey.ChangedError
	var revoked *hostkey.RevokedError
	var cert *hostkey.CertError
	switch err := a.hostErr; {
	case errors.As(err, &unknown):
		return a.aboutUnknownKey(unknown)
	case errors.As(err, &changed):
		var known []string
		for _, l := range changed.Known {
			known = append(known, fmt.Sprintf("%s %s at %s", l.Key.Type(), hostkey.Fingerprint(l.Key), l))
		}
		kind := "has changed"
		if changed.OtherType {
			kind = "has another type than the known ones"
		}
		return fmt.Sprintf("The host key of %s %s: somebody may be intercepting the connection, or the host was reinstalled. It offers %s %s; known as %s: %s. If the host was reinstalled, remove the old line (ssh-keygen -R '%s' -f %s) and add the new key.",
			a.h, kind, changed.Key.Type(), hostkey.Fingerprint(changed.Key), changed.Name, strings.Join(known, "; "), changed.Name, changed.Known[0].File)
	case errors.As(err, &revoked):
		return fmt.Sprintf("The host key of %s (%s %s) is revoked at %s. Create a new host key.", a.h, revoked.Key.Type(), hostkey.Fingerprint(revoked.Key), revoked.Line)
	case errors.As(err, &cert):
		return fmt.Sprintf("The host certificate of %s, signed by the CA at %s, is invalid: %v. Sign a new one for the name %s.", a.h, cert.Authority, cert.Err, a.h.set.HostName)
	default:
		return sentence(fmt.Sprintf("The host key of %s can't be checked: %v", a.h, err))
	}
}

// aboutUnknownKey gives the cause and the remedy, each on its own line.
func (a *attempt) aboutUnknownKey(unknown *hostkey.UnknownError) string {
	cause := "No known_hosts file is configured."
	if len(a.h.known) > 0 {
		cause = fmt.Sprintf("%s isn't in %s.", unknown.Name, a.h.known[0])
	}
	if unknown.Authority != nil {
		cause += fmt.Sprintf(" The CA at %s covers this host, but the host sent no certificate "+
			"signed by it.", unknown.Authority)
	}
	if len(unknown.Unread) > 0 {
		cause += fmt.Sprintf(" Could not be read: %s.", strings.Join(unknown.Unread, "; "))
	}
	scan := "ssh-keyscan"
	if a.h.set.Port != 22 {
		scan += fmt.Sprintf(" -p %d", a.h.set.Port)
	}
	scan += " " + a.h.set.HostName
	if n := len(a.h.jumps); n > 0 {
		scan += ", run on " + a.h.jumps[n-1].Host
	}
	record := `To trust new hosts, set host_key_check = "accept-new".`
	if a.h.strict == "accept-new" {
		record = "To record the keys of new hosts, set known_hosts to a file that can be written."
	}
	return fmt.Sprintf("Unknown host key for %s: %s %s.\n%s\n"+
		"Check the fingerprint. Then log in once with ssh, or add the output of %s.\n%s",
		a.h, unknown.Key.Type(), hostkey.Fingerprint(unknown.Key), cause, scan, record)
}

func (a *attempt) aboutAuth(err error) string {
	if locked, ok := errors.AsType[*LockedKeyError](a.locked); ok {
		return fmt.Sprintf("%s accepts the key %s, but %s. Set the passphrase, or load the key into an agent (ssh-add).",
			a.h, locked.Path, locked.Why)
	}
	if a.locked != nil {
		return fmt.Sprintf("%s accepts the key %s, but signing with it failed: %v.", a.h, a.accepted, plain(a.locked))
	}
	var b strings.Builder
	cut := dropped(err) || !slices.Contains(a.tried, "publickey") && len(a.offered) > 0
	fmt.Fprintf(&b, "%s rejected the login of %s.", a.h, a.h.user())
	switch {
	case cut && len(a.offered) > 2:
		fmt.Fprintf(&b, " It closed the connection after %d keys (sshd's MaxAuthTries): %s. Set identity to the right key, and identities_only = true.", len(a.offered), strings.Join(a.offered, ", "))
	case len(a.offered) > 0:
		fmt.Fprintf(&b, " It accepted none of these keys: %s.", strings.Join(a.offered, ", "))
	case slices.Contains(a.methods, "publickey") && !a.h.set.NoPubkey:
		b.WriteString(" No key was available.")
	}
	for _, n := range a.notes {
		fmt.Fprintf(&b, " Besides, %s.", n)
	}
	takes := slices.Contains(a.methods, "password") || slices.Contains(a.methods, "keyboard-interactive")
	switch {
	case a.asked && takes:
		b.WriteString(" It also rejected the password.")
	case takes && !a.h.Password.IsSet() && a.d.prompt == nil:
		b.WriteString(" It accepts a password, but none is configured, and there is no terminal to ask for one.")
	}
	if len(a.methods) > 0 {
		fmt.Fprintf(&b, " It allows: %s.", strings.Join(a.methods, ", "))
	}
	if !cut && len(a.offered) > 0 {
		fmt.Fprintf(&b, " Check the user, and that ~%s/.ssh/authorized_keys there contains the public key.", a.h.user())
	}
	if a.banner != "" && len(a.banner) < 300 {
		fmt.Fprintf(&b, " Its banner says: %s", strings.TrimSpace(a.banner))
	}
	return b.String()
}

// plain takes the prefix that x/crypto puts in front of everything away.
func plain(err error) string {
	return strings.TrimPrefix(strings.TrimPrefix(err.Error(), "ssh: handshake failed: "), "ssh: ")
}

func sentence(s string) string {
	if s == "" || strings.HasSuffix(s, ".") {
		return s
	}
	return s + "."
}
