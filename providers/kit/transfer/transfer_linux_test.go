package transfer

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
)

func TestMappedFilesHaveWriters(t *testing.T) {
	l := newLocal(t)
	mapAndClose := func(mode, protection int) {
		table, err := os.OpenFile(l.From.Dir+"/table", mode, 0)
		if err != nil {
			t.Fatal(err)
		}
		pages, err := syscall.Mmap(int(table.Fd()), 0, 4, protection, syscall.MAP_SHARED)
		if err := errors.Join(err, table.Close()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = syscall.Munmap(pages) }) // they are mapped
	}
	mapAndClose(os.O_RDONLY, syscall.PROT_READ)
	l.do(l.Quiet())
	mapAndClose(os.O_RDWR, syscall.PROT_WRITE)
	l.wantFailure(l.Quiet(), fmt.Sprint(os.Getpid()))
}

// bound returns a UDP socket with the first free port from a number; the kernel picks one for 0.
func bound(t *testing.T, address [4]byte, from int) (*os.File, int) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	socket := os.NewFile(uintptr(fd), "socket")
	t.Cleanup(func() { socket.Close() })
	for port := from; port < from+100; port++ {
		if err = syscall.Bind(fd, &syscall.SockaddrInet4{Addr: address, Port: port}); err == nil {
			return socket, port
		}
	}
	t.Fatal(err)
	return nil, 0
}

func TestListenersOfAnApp(t *testing.T) {
	own, port := bound(t, [4]byte{}, 12000)
	local, _ := bound(t, [4]byte{127, 0, 0, 1}, 12100)
	picked, _ := bound(t, [4]byte{}, 0)
	bound(t, [4]byte{}, 12200) // of another program

	// Only a child without the variable keeps the sockets.
	id := fmt.Sprint("/web-", os.Getpid())
	task := exec.Command("sh", "-c", "exec 6<&0; env -i cat <&6 & exec 3<&- 4<&- 5<&-; echo; wait")
	task.Env, task.ExtraFiles = []string{"MARATHON_APP_ID=" + id}, []*os.File{own, local, picked}
	input, _ := task.StdinPipe()
	output, _ := task.StdoutPipe()
	if err := task.Start(); err != nil {
		t.Fatal(err)
	}
	defer task.Wait()
	defer input.Close()
	if _, err := output.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if got, err := (Place{Dir: "/"}).Listeners(ask, id); err != nil || !slices.Equal(got, []Listener{{port, "udp"}}) {
		t.Errorf("got %v, %v; want %d", got, err, port)
	}
}
