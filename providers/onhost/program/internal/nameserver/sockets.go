package nameserver

import (
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// systemd holds the sockets for UDP while the follower restarts, so that questions wait instead of being refused
// (FDSTORE in sd_notify(3), and sd_listen_fds(3)).

const firstInherited = 3

// storedSockets has those of the previous process, by storeName.
type storedSockets map[string]*os.File

// storeName has no colons, which separate the names.
func storeName(address string) string { return strings.ReplaceAll(address, ":", "_") }

// inheritSockets returns them only once.
func inheritSockets() storedSockets {
	stored := storedSockets{}
	if os.Getenv("LISTEN_PID") != strconv.Itoa(os.Getpid()) {
		return stored
	}
	os.Unsetenv("LISTEN_PID")
	for i, name := range strings.Split(os.Getenv("LISTEN_FDNAMES"), ":") {
		stored[name] = os.NewFile(uintptr(firstInherited+i), name)
	}
	return stored
}

// open returns the stored socket for an address, or a new one.
func (s storedSockets) open(address string) (net.PacketConn, error) {
	if file := s[storeName(address)]; file != nil {
		return net.FilePacketConn(file)
	}
	return net.ListenPacket("udp", address)
}

// replace makes systemd hold other sockets instead.
func (s storedSockets) replace(next []net.PacketConn) {
	for name, file := range s {
		file.Close()
		notify("FDSTOREREMOVE=1\nFDNAME="+name, nil)
	}
	for _, socket := range next {
		message := "FDSTORE=1\nFDNAME=" + storeName(socket.LocalAddr().String())
		if raw, err := socket.(*net.UDPConn).SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { notify(message, syscall.UnixRights(int(fd))) }) // the socket is open
		}
	}
}

// notify ignores errors: without systemd, the next process opens new sockets.
func notify(message string, rights []byte) {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return
	}
	if fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM, 0); err == nil {
		_ = syscall.Sendmsg(fd, []byte(message), rights, &syscall.SockaddrUnix{Name: path}, 0)
		syscall.Close(fd)
	}
}
