// Package control reuses the connection of a running OpenSSH client (ControlMaster), so no second login
// is needed. Connect returns a connection to a small in-process SSH server, which passes each session
// and each forwarded connection on to that client.
//
// The protocol (PROTOCOL.mux of OpenSSH) has a mode that would carry all of SSH at once, for
// which x/crypto/ssh has a function. But in that mode the client exits, with everybody's
// sessions, after a channel was refused (OpenSSH 9.2 to 10.5), such as one to a closed port. So
// sessions and connections are requested one by one, as ssh itself does.
package control

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"io"
	"net"

	"golang.org/x/crypto/ssh"
)

// Connect gives a connection to a server with the returned host key, which lets everybody in
// and uses the client that listens at path.
func Connect(ctx context.Context, path string) (net.Conn, ssh.PublicKey, error) {
	there, err := request(ctx, path, alive())
	if err != nil {
		return nil, nil, err
	}
	there.end()
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		return nil, nil, err
	}
	near, far, err := pair()
	if err != nil {
		return nil, nil, err
	}
	config := &ssh.ServerConfig{NoClientAuth: true}
	config.AddHostKey(signer)
	go serve(far, config, path)
	return near, signer.PublicKey(), nil
}

func serve(c net.Conn, config *ssh.ServerConfig, path string) {
	conn, chans, reqs, err := ssh.NewServerConn(c, config)
	if err != nil {
		c.Close()
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		for r := range reqs {
			// This is a keep-alive request: only the host can answer it.
			if p, err := request(ctx, path, session("true")); err == nil {
				p.finish()
			}
			_ = r.Reply(false, nil)
		}
	}()
	for c := range chans {
		switch c.ChannelType() {
		case "session":
			go sessions(ctx, c, path)
		case "direct-tcpip":
			go forward(ctx, c, path)
		default:
			_ = c.Reject(ssh.UnknownChannelType, "not through a shared connection")
		}
	}
	_ = conn.Wait()
}

func sessions(ctx context.Context, c ssh.NewChannel, path string) {
	ch, reqs, err := c.Accept()
	if err != nil {
		return
	}
	started := false
	for r := range reqs {
		if started || r.Type != "exec" {
			_ = r.Reply(false, nil)
			continue
		}
		var m struct{ Command string }
		p, err := (*passenger)(nil), ssh.Unmarshal(r.Payload, &m)
		if err == nil {
			p, err = request(ctx, path, session(m.Command))
		}
		_ = r.Reply(err == nil, nil)
		if err != nil {
			ch.Close()
			continue
		}
		started = true
		go func() {
			defer ch.Close()
			if status, ok := p.carry(ch, ch.Stderr()); ok {
				_, _ = ch.SendRequest("exit-status", false, ssh.Marshal(struct{ Status uint32 }{status}))
			}
		}()
	}
}

func forward(ctx context.Context, c ssh.NewChannel, path string) {
	var to struct {
		Host   string
		Port   uint32
		Origin string
		From   uint32
	}
	if err := ssh.Unmarshal(c.ExtraData(), &to); err != nil {
		_ = c.Reject(ssh.ConnectionFailed, err.Error())
		return
	}
	p, err := request(ctx, path, connection(to.Host, to.Port))
	if err != nil {
		// The client doesn't pass on the reason. A caller that takes this for a ban on
		// forwarding asks in another way.
		_ = c.Reject(ssh.Prohibited, "or nothing listens there; a shared connection doesn't report the cause")
		return
	}
	ch, reqs, err := c.Accept()
	if err != nil {
		p.end()
		return
	}
	go ssh.DiscardRequests(reqs)
	p.carry(ch, io.Discard)
	ch.Close()
}
