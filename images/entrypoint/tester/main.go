//go:build linux

// Command tester runs one test of an image, inside the image. A builder mounts it for that time, so
// the image needs neither a shell nor a client.
//
//	tester [-user USER [-home DIRECTORY]] [-port PORT [-host HOST -path PATH]] [-contains TEXT] [-trace] -timeout TIME -- APP [ARGUMENT...]
//	tester -retime SECONDS DIRECTORY
//
// It starts as root in a network of its own, and starts the app as a container engine would. Without
// a port, the app must exit with status 0. If the test fails, the last line of the output says why.
// If it passes, files beside the tester have the beginning of the app's "output", that of its "answer"
// to the request, and with -trace the "trace" of the paths that it used. The exit status of a failed
// test is 1, or 2 if tracing may have caused the failure.
// A server then gets the signal of -stop, and the file "stop" says what is wrong with its end.
// With -retime, it prepares Python's bytecode for a take step; see retime.go.
// With -report FILE, it only records what the app does, or exits with 3 at the time limit; see watch.go.
//
// Start reading at test.run; start.go starts the app, ask.go is its client, and tracer.go follows it.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

type test struct {
	user, home, host, path, contains string
	report                           string
	port, signal                     int
	timeout, idle                    time.Duration
	args                             []string
	trace                            *trace // nil doesn't trace
	answer, stopped                  *head
}

func main() {
	if os.Args[0] == launcher {
		launch(os.Args[1], os.Args[2:])
	}
	t := test{answer: &head{}, stopped: &head{}}
	seconds := flag.Int64("retime", -1, "time that the sources in a directory will get")
	flag.IntVar(&t.signal, "stop", 0, "number of the signal that stops a server")
	traced := flag.Bool("trace", false, "record the paths that the app uses")
	flag.StringVar(&t.user, "user", "", "user or user:group of the app")
	flag.StringVar(&t.home, "home", "", "value of HOME; default: the home directory of the user")
	flag.IntVar(&t.port, "port", 0, "port that must accept a connection")
	flag.StringVar(&t.host, "host", "", "Host header of the request")
	flag.StringVar(&t.path, "path", "", "path that must answer a request")
	flag.StringVar(&t.contains, "contains", "", "text in the answer, or else in the output")
	flag.DurationVar(&t.timeout, "timeout", time.Minute, "time for the whole test")
	flag.StringVar(&t.report, "report", "", "file that gets the app's status and output, instead of a verdict")
	flag.DurationVar(&t.idle, "idle", time.Second, "with -report, idle time after which the app counts as started")
	flag.Parse()
	if t.args = flag.Args(); *seconds >= 0 {
		if err := retime(flag.Arg(0), uint32(*seconds)); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		return
	}
	if *traced {
		t.trace = &trace{}
	}
	var output head
	err := t.run(io.MultiWriter(os.Stdout, &output))
	results := map[string][]byte{"output": output, "answer": *t.answer, "stop": *t.stopped}
	if *traced {
		results["trace"] = t.trace.encode()
	}
	for name, content := range results {
		if err == nil {
			err = os.WriteFile(filepath.Join(filepath.Dir(os.Args[0]), name), content, 0o644)
		}
	}
	if err == nil {
		return
	}
	fmt.Printf("\nfailed: %v\n", err)
	if errors.Is(err, errUnsettled) {
		os.Exit(3)
	}
	if t.disturbed() {
		os.Exit(2)
	}
	os.Exit(1)
}

// disturbed reports whether the app may behave differently without a tracer.
func (t test) disturbed() bool { return t.trace != nil && t.trace.disturbed.Load() }

// run returns why the test failed. The app's output goes to out.
func (t test) run(out io.Writer) error {
	if t.report != "" {
		return t.watch()
	}
	a, err := t.start(out)
	if err != nil {
		return err
	}
	defer a.stop()
	if t.port != 0 {
		if err = t.awaitAnswer(a); err == nil && t.signal != 0 {
			_, err = io.WriteString(t.stopped, a.end(syscall.Signal(t.signal), gracePeriod))
		}
		return err
	}
	select {
	case <-a.ended:
	case <-time.After(t.timeout):
		return fmt.Errorf("the program still runs after %v. To test a server, set port or url", t.timeout)
	}
	if a.state.status() != 0 {
		return fmt.Errorf("the program ended with %v", a.state)
	}
	a.stop()
	if !a.printed(t.contains) {
		return fmt.Errorf("the output doesn't contain %q", t.contains)
	}
	return nil
}

// awaitAnswer asks the app until it answers, ends, or is out of time.
func (t test) awaitAnswer(a *app) error {
	deadline := time.Now().Add(t.timeout)
	for {
		err := t.ask(deadline)
		if err == nil {
			return t.survives(a)
		}
		_, early := errors.AsType[notYet](err)
		if !early {
			return err
		}
		select {
		case <-a.ended:
			return fmt.Errorf("the program ended with %v before port %d answered", a.state, t.port)
		case <-time.After(pause):
		}
		if time.Until(deadline) < pause {
			return fmt.Errorf("after %v, %w", t.timeout, err)
		}
	}
}

// survives fails a server that opens its port and then gives up, or that goes to the background:
// both end a container.
func (t test) survives(a *app) error {
	select {
	case <-a.ended:
		return fmt.Errorf("the program ended with %v right after port %d answered", a.state, t.port)
	case <-time.After(time.Second):
		return nil
	}
}

const pause = 25 * time.Millisecond

// head keeps the beginning of an output, where start scripts write.
type head []byte

func (h *head) Write(data []byte) (int, error) {
	const kept = 256 << 10
	*h = append(*h, data[:min(len(data), kept-len(*h))]...)
	return len(data), nil
}
