// Package dial makes SSH connections. It combines a host's settings with ssh_config, connects directly
// or through jump hosts or a proxy command, checks the host key, and authenticates.
//
// One Dialer holds what the connections of a run share: keys, the agent, known hosts, connections to
// jump hosts, and the limit on concurrent handshakes. It opens no channels, and must not import steps
// or plan. Start reading at Dialer.Dial.
//
// Round trips of a connection, the fewest that x/crypto/ssh allows:
//
//	1  TCP
//	2  version lines
//	3  key exchange (both sides' proposals cross; the reply proves the host key)
//	4  service request
//	5  the "none" request, which tells the methods
//	6  is this public key acceptable (once per key offered)
//	7  the signature
//
// and, in steps/ssh, 8 the session channel and 9 the shell together with the
// first message. One more comes from Nagle's algorithm in OpenSSH's server, which
// holds its proposal (behind its version) back until what went before is
// acknowledged; a second one of that kind Push avoids. "ssh host true" takes 13.
package dial
