package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/steps/ssh/pattern"
)

// match evaluates the criteria of a Match line.
func (r *resolver) match(args []string, never bool) (bool, error) {
	args = splitEquals(args)
	if len(args) == 0 {
		return false, errors.New("the Match line has no criteria")
	}
	result := true
	for i := 0; i < len(args); i++ {
		word := strings.ToLower(args[i])
		negated := strings.HasPrefix(word, "!")
		word = strings.TrimPrefix(word, "!")
		switch word {
		case "all":
			if negated || i != len(args)-1 || i > 1 {
				return false, errors.New("\"Match all\" can't be combined with other criteria than canonical and final")
			}
			return result, nil
		case "canonical", "final":
			r.wantFinal = r.wantFinal || word == "final"
			result = result && r.final != negated
			continue
		}
		i++
		if i >= len(args) {
			return false, fmt.Errorf("\"Match %s\" needs an argument", word)
		}
		arg, is := args[i], false
		list := strings.Split(arg, ",")
		switch word {
		case "host":
			is = pattern.Fold(r.hostName(), list)
		case "originalhost":
			is = pattern.Fold(r.q.Host, list)
		case "user":
			is = pattern.List(r.user(), list)
		case "localuser":
			is = pattern.List(r.localUser, list)
		case "exec":
			// Nothing is run when the answer no longer matters.
			if !result || never {
				continue
			}
			var err error
			if is, err = r.exec(arg); err != nil {
				return false, err
			}
		case "tagged":
			is = pattern.List(r.first("tag"), list)
		case "localnetwork":
			var err error
			if is, err = onNetwork(list); err != nil {
				return false, err
			}
		case "sessiontype", "command", "version":
			// About what ssh was started for; such a line concerns other uses
			// of ssh.
			is = false
		default:
			return false, fmt.Errorf("unknown criterion %q of Match", word)
		}
		result = result && is != negated
	}
	return result, nil
}

// onNetwork reports whether an interface of this machine that is up has an address in
// one of the networks.
func onNetwork(list []string) (bool, error) {
	var nets []netip.Prefix
	for _, text := range list {
		if a, err := netip.ParseAddr(text); err == nil {
			nets = append(nets, netip.PrefixFrom(a, a.BitLen()))
			continue
		}
		n, err := netip.ParsePrefix(text)
		if err != nil || n != n.Masked() {
			return false, fmt.Errorf("\"Match localnetwork\" expects networks such as 192.168.0.0/16, not %q", text)
		}
		nets = append(nets, n)
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return false, fmt.Errorf("can't read the networks of this machine: %w", err)
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp == 0 {
			continue
		}
		addresses, _ := i.Addrs() // an interface that is gone by now has none
		for _, a := range addresses {
			own, err := netip.ParsePrefix(a.String())
			if err == nil && slices.ContainsFunc(nets, func(n netip.Prefix) bool { return n.Contains(own.Addr().Unmap()) }) {
				return true, nil
			}
		}
	}
	return false, nil
}

// splitEquals turns "host=a" into "host", "a", which OpenSSH takes too.
func splitEquals(args []string) []string {
	var out []string
	value := false
	for _, a := range args {
		if !value {
			if k, v, ok := strings.Cut(a, "="); ok && k != "" {
				out = append(out, k)
				if v != "" {
					out = append(out, v)
				} else {
					value = true
				}
				continue
			}
			switch strings.TrimPrefix(strings.ToLower(a), "!") {
			case "all", "canonical", "final":
			default:
				value = true
			}
			out = append(out, a)
			continue
		}
		if a == "=" {
			continue
		}
		out = append(out, strings.TrimPrefix(a, "="))
		value = false
	}
	return out
}

func (r *resolver) exec(command string) (bool, error) {
	command, err := r.tokens().expand(command, "CLdhijklnpru")
	if err != nil {
		return false, err
	}
	shell := cmp.Or(os.Getenv("SHELL"), "/bin/sh")
	cmd := exec.CommandContext(r.ctx, shell, "-c", command)
	err = cmd.Run()
	var status *exec.ExitError
	if err == nil || errors.As(err, &status) {
		return err == nil, r.ctx.Err()
	}
	return false, fmt.Errorf("%s can't run the command of \"Match exec\": %w", shell, err)
}
