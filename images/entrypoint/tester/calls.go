//go:build linux

package main

import (
	"errors"
	"runtime"
	"syscall"
	"unsafe"
)

// kind is what a system call does with a path. Package take reads these words.
type kind string

const (
	opens    kind = "open"
	executes kind = "exec"
	examines kind = "stat"
	enters   kind = "dir" // it needs the directory, whatever is in it
	// The trace has these as one or two of the others.
	creates kind = "create"
	binds   kind = "bind"
	debugs  kind = "ptrace"
)

// call is a system call that stops the app.
type call struct {
	kind kind
	// at is set if the first argument is a directory's descriptor, and the second is the path.
	at bool
	// flags is the index of the argument with O_CREAT, or for examines with AT_EMPTY_PATH; 0 for none.
	flags int
	// amd64 and arm64 are its numbers; 0 if there is no such call.
	amd64, arm64 uint64
}

// Sources: Linux's arch/x86/entry/syscalls/syscall_64.tbl and include/uapi/asm-generic/unistd.h.
var calls = []call{
	{kind: opens, at: true, flags: 2, amd64: 257, arm64: 56},     // openat
	{kind: opens, at: true, amd64: 437, arm64: 437},              // openat2
	{kind: opens, flags: 1, amd64: 2},                            // open
	{kind: examines, at: true, flags: 3, amd64: 262, arm64: 79},  // newfstatat
	{kind: examines, at: true, flags: 2, amd64: 332, arm64: 291}, // statx
	{kind: examines, at: true, amd64: 269, arm64: 48},            // faccessat
	{kind: examines, at: true, amd64: 439, arm64: 439},           // faccessat2
	{kind: examines, at: true, amd64: 267, arm64: 78},            // readlinkat
	{kind: examines, amd64: 4},                                   // stat
	{kind: examines, amd64: 6},                                   // lstat
	{kind: examines, amd64: 21},                                  // access
	{kind: examines, amd64: 89},                                  // readlink
	{kind: executes, amd64: 59, arm64: 221},                      // execve
	{kind: executes, at: true, amd64: 322, arm64: 281},           // execveat
	{kind: enters, amd64: 80, arm64: 49},                         // chdir
	{kind: creates, at: true, amd64: 258, arm64: 34},             // mkdirat
	{kind: creates, amd64: 83},                                   // mkdir
	{kind: creates, amd64: 85},                                   // creat
	{kind: binds, amd64: 49, arm64: 200},                         // bind
	{kind: debugs, amd64: 101, arm64: 117},                       // ptrace
}

func (c call) number() uint64 {
	if runtime.GOARCH == "arm64" {
		return c.arm64
	}
	return c.amd64
}

// machine says how a processor makes a system call. Registers are indexes into NT_PRSTATUS.
type machine struct {
	audit     uint32 // AUDIT_ARCH_…
	registers int
	arguments [4]int
	// number has the call's number during a stop, and request before the call.
	number, request int
	counter         int    // the program counter
	instruction     uint64 // the length of the instruction that calls
	// numberSet is the register set that changes the call, if the register doesn't.
	numberSet uintptr
}

// Sources: syscall(2), and each architecture's asm/ptrace.h.
var machines = map[string]machine{
	"amd64": {audit: 0xc000003e, registers: 27, arguments: [4]int{14, 13, 12, 7}, number: 15, request: 10,
		counter: 16, instruction: 2},
	"arm64": {audit: 0xc00000b7, registers: 34, arguments: [4]int{0, 1, 2, 3}, number: 8, request: 8,
		counter: 32, instruction: 4, numberSet: 0x404},
}

// registers has room for those of each machine.
type registers [34]uint64

// Sources: linux/ptrace.h, linux/elf.h, linux/prctl.h, linux/seccomp.h and linux/fcntl.h.
const (
	getRegisterSet, setRegisterSet = 0x4204, 0x4205
	generalRegisters               = 1
	eventSeccomp                   = 7
	traceSeccomp, exitKill         = 1 << eventSeccomp, 1 << 20
	setNoNewPrivileges             = 38
	modeFilter                     = 2
	allowCall, traceCall           = 0x7fff0000, 0x7ff00000
	atWorkingDirectory             = -100
	atEmptyPath                    = 0x1000
)

// transfer reads or writes a register set of a stopped thread.
func transfer(request uintptr, thread int, set uintptr, r *registers, bytes int) error {
	vector := syscall.Iovec{Base: (*byte)(unsafe.Pointer(r))}
	vector.SetLen(bytes)
	_, _, errno := syscall.Syscall6(syscall.SYS_PTRACE, request, uintptr(thread), set,
		uintptr(unsafe.Pointer(&vector)), 0, 0)
	return errorOf(errno)
}

func errorOf(errno syscall.Errno) error {
	if errno == 0 {
		return nil
	}
	return errno
}

// filter is a seccomp program that stops a thread at the calls, and nowhere else.
func (m machine) filter() []syscall.SockFilter {
	const numberAt, architectureAt, argumentsAt = 0, 4, 16 // in struct seccomp_data
	load := func(offset int) syscall.SockFilter {
		return syscall.SockFilter{Code: syscall.BPF_LD | syscall.BPF_W | syscall.BPF_ABS, K: uint32(offset)}
	}
	skipUnless := func(test uint16, value uint32, skipped int) syscall.SockFilter {
		return syscall.SockFilter{Code: syscall.BPF_JMP | test | syscall.BPF_K, K: value, Jf: uint8(skipped)}
	}
	allow := syscall.SockFilter{Code: syscall.BPF_RET | syscall.BPF_K, K: allowCall}
	stop := syscall.SockFilter{Code: syscall.BPF_RET | syscall.BPF_K, K: traceCall}
	native := []syscall.SockFilter{load(numberAt)}
	for _, c := range calls {
		then := []syscall.SockFilter{stop}
		if c.kind == examines && c.flags != 0 {
			// glibc examines each open file in this way, without a path.
			flags := load(argumentsAt + 8*c.flags)
			then = []syscall.SockFilter{flags, skipUnless(syscall.BPF_JSET, atEmptyPath, 1), allow, stop}
		}
		if c.number() != 0 {
			native = append(native, skipUnless(syscall.BPF_JEQ, uint32(c.number()), len(then)))
			native = append(native, then...)
		}
	}
	program := []syscall.SockFilter{load(architectureAt), skipUnless(syscall.BPF_JEQ, m.audit, len(native))}
	return append(append(program, native...), allow)
}

// installFilter applies the filter to this thread, and to the programs that it becomes or starts.
func installFilter() error {
	m, known := machines[runtime.GOARCH]
	if !known {
		return errors.ErrUnsupported
	}
	if _, _, errno := syscall.RawSyscall6(syscall.SYS_PRCTL, setNoNewPrivileges, 1, 0, 0, 0, 0); errno != 0 {
		return errno
	}
	filter := m.filter()
	program := syscall.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_SECCOMP, modeFilter,
		uintptr(unsafe.Pointer(&program)))
	return errorOf(errno)
}

// raiseCapabilities makes all permitted capabilities of this thread effective. Source: capget(2).
func raiseCapabilities() {
	header := struct{ version, thread uint32 }{version: 0x20080522}
	var sets [2]struct{ effective, permitted, inheritable uint32 }
	call := func(number uintptr) syscall.Errno {
		_, _, errno := syscall.RawSyscall(number, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&sets)), 0)
		return errno
	}
	if call(syscall.SYS_CAPGET) != 0 {
		return
	}
	for i := range sets {
		sets[i].effective = sets[i].permitted
	}
	_ = call(syscall.SYS_CAPSET) // without them, only a relative path stays unknown
}
