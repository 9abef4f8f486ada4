package transfer

import (
	"errors"
	"fmt"
	"os"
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
