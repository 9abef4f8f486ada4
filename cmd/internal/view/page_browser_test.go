//go:build acceptance

package view

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

// browser is a tab of a real Chromium, with what it asked for and complained of.
type browser struct {
	t    *testing.T
	ctx  context.Context
	page string // to be served

	mu     sync.Mutex
	asked  []string
	errors []string
}

// newBrowser starts a browser, or skips the test where there is none.
func newBrowser(t *testing.T) (*browser, string) {
	t.Helper()
	path := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if p, err := exec.LookPath(name); err == nil {
			path = p
			break
		}
	}
	if path == "" {
		t.Skip("no Chromium on PATH: pages are not tried in a browser (apt-get install chromium)")
	}
	b := &browser{t: t}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.asked = append(b.asked, r.URL.Path)
		fmt.Fprint(w, b.page)
	}))
	t.Cleanup(server.Close)
	options := append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]), chromedp.ExecPath(path),
		// A browser that looks for its maker's servers would wait for them.
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // it doesn't start as root otherwise
	}
	ctx, end := context.WithTimeout(context.Background(), 2*time.Minute)
	t.Cleanup(end)
	ctx, end = chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(end)
	b.ctx, end = chromedp.NewContext(ctx)
	t.Cleanup(end)
	err := chromedp.Listen(b.ctx, func(ev any) {
		b.mu.Lock()
		defer b.mu.Unlock()
		switch ev := ev.(type) {
		case *log.EventEntryAdded:
			b.errors = append(b.errors, ev.Entry.Text)
		case *runtime.EventConsoleAPICalled:
			b.errors = append(b.errors, fmt.Sprint("console.", ev.Type))
		case *runtime.EventExceptionThrown:
			b.errors = append(b.errors, ev.ExceptionDetails.Text)
		}
	})
	b.check(err)
	return b, server.URL
}

func (b *browser) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// is fails the test unless an expression of JavaScript has this value as text.
func (b *browser) is(expression, want string) {
	b.t.Helper()
	got, err := chromedp.Run(b.ctx, chromedp.Evaluate[string]("String("+expression+")"))
	b.check(err)
	if got != want {
		b.t.Errorf("%s is %q, want %q", expression, got, want)
	}
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	b.check(chromedp.Do(b.ctx, steps...))
}

// quiet fails the test if the page asked for anything but itself, or complained.
func (b *browser) quiet(asked ...string) {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Equal(b.asked, asked) || len(b.errors) > 0 {
		b.t.Errorf("asked for %q, complained of %q", b.asked, b.errors)
	}
}

const shownChanges = `document.querySelectorAll(".change:not([hidden])").length`

func TestPageInBrowser(t *testing.T) {
	b, url := newBrowser(t)
	b.page = pageOf(t, reviewed())
	b.do(chromedp.Navigate(url + "/plan"))
	b.quiet("/plan")

	b.is(`document.querySelectorAll("#graph rect").length`, "4")
	b.is(`document.querySelectorAll("#graph svg > path").length`, "3")

	// Changes are folded, and unfold with the keyboard.
	b.is(`document.querySelectorAll(".change[open]").length`, "0")
	b.do(chromedp.Focus(chromedp.CSS("#c4 > summary")), chromedp.KeyEvent("\r"))
	b.is(`document.querySelector("#c4 ins").checkVisibility()`, "true")
	b.do(chromedp.Click(chromedp.CSS("#fold")))
	b.is(`document.querySelectorAll(".change:not([open])").length`, "0")
	b.do(chromedp.Click(chromedp.CSS("#fold")))
	b.is(`document.querySelectorAll(".change[open]").length`, "0")

	// The search is a key away, and opens what it found in a fold.
	b.is(shownChanges, "8")
	b.do(chromedp.KeyEvent("/"))
	b.is(`document.activeElement.id`, "search")
	// These keys come with their character, whatever the page makes of them.
	b.do(chromedp.KeyEvent("\b"), chromedp.KeyEvent("LISTEN 8080"))
	b.is(`found.value`, "1 of 8 changes")
	b.is(`c4.open && !c4.hidden`, "true")
	b.is(`document.querySelectorAll(".block:not([hidden])").length`, "1")
	b.do(chromedp.KeyEvent("\x1b"))
	b.is(shownChanges+` + " " + c4.open`, "8 false")
	b.do(chromedp.Click(chromedp.CSS(".card li"))) // m1
	b.is(`document.getElementById("search").value`, "host:m1")
	b.is(shownChanges, "3")

	// A link to a change that the search left out shows it.
	b.do(chromedp.Click(chromedp.CSS(`a[href="#c5"]`)), chromedp.Poll[chromedp.Void](`c5.open`))
	b.is(`c5.checkVisibility()`, "true")

	// Paper shows every change; the page is as it was after that.
	b.do(chromedp.Evaluate[chromedp.Void](`dispatchEvent(new Event("beforeprint"))`))
	b.is(`document.querySelectorAll(".change:not([open])").length`, "0")
	b.do(chromedp.Evaluate[chromedp.Void](`dispatchEvent(new Event("afterprint"))`))
	b.is(`document.querySelectorAll(".change[open]").length`, "1")
	b.quiet("/plan")

	// Its policy forbids every request, also to where it came from.
	b.do(chromedp.Evaluate[chromedp.Void](`fetch("/more").catch(() => document.title = "refused")`), chromedp.Poll[chromedp.Void](`document.title === "refused"`))
	if b.asked = slices.Clone(b.asked); len(b.asked) != 1 || len(b.errors) == 0 {
		t.Errorf("asked for %q, complained of %q", b.asked, b.errors)
	}
}

func TestPageShowsTheEditFirstInBrowser(t *testing.T) {
	b, url := newBrowser(t)
	p := summarized()
	// An arrow that passes other blocks runs along the edge of the graph.
	p.Blocks = []plan.BlockNeeds{{Block: "package.java"}, {Block: "zookeeper.main", Needs: []string{"package.java"}},
		{Block: "mesos.prod", Needs: []string{"zookeeper.main", "package.java"}},
		{Block: "file.app", Needs: []string{"mesos.prod", "zookeeper.main", "package.java"}}}
	b.page = pageOf(t, p)
	b.do(chromedp.Navigate(url + "/plan"))
	b.is(`document.querySelector(".edit ins").getBoundingClientRect().bottom < 400`, "true")
	b.is(`[...document.querySelectorAll("#graph rect, #graph svg > path")].every(e => {
		const part = e.getBoundingClientRect(), all = e.ownerSVGElement.getBoundingClientRect();
		return part.top > all.top && part.bottom < all.bottom && part.left > all.left && part.right < all.right;
	})`, "true")
	b.do(chromedp.Click(chromedp.CSS(".edit a")))
	b.is(`document.querySelector(".block:target h3").firstChild.textContent.trim()`, `mesos "prod"`)
	b.quiet("/plan")
}

func TestHostilePageInBrowser(t *testing.T) {
	b, url := newBrowser(t)
	p := summarized()
	everywhere(reflect.ValueOf(p), hostile)
	at := slices.IndexFunc(p.Items, func(it planfile.OutlineItem) bool {
		return strings.Contains(it.Addr.Block(), "</script>")
	})
	p.Blocks = []plan.BlockNeeds{{Block: p.Items[at].Addr.Block(), Needs: []string{"needed" + hostile}}, {Block: "needed" + hostile}}
	b.page = pageOf(t, p)
	b.do(chromedp.Navigate(url+"/plan"), chromedp.Click(chromedp.CSS("#fold")))
	b.is(`typeof evil + document.scripts.length + document.images.length`, "undefined10")
	b.is(`document.querySelectorAll("#graph rect").length`, "2")
	b.quiet("/plan")
}

func TestPageOfThousandHostsInBrowser(t *testing.T) {
	b, url := newBrowser(t)
	p := fleetPlan(1000)
	b.page = pageOf(t, p)
	b.do(chromedp.Navigate(url+"/plan"), chromedp.Click(chromedp.CSS("#search")), chromedp.KeyEvent("host:a777"))
	b.is(`found.value`, "3 of 1002 changes")
	b.is(`[...document.querySelectorAll(".change")].filter(c => c.checkVisibility()).length`, "3")
	b.quiet("/plan")
}
