package browser

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var screenshots = flag.String("screenshots", "", "directory for pictures of the console")

// browser opens a page in Chromium.
func browser(t *testing.T, ctx context.Context, url string) context.Context {
	t.Helper()
	program := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			program = path
			break
		}
	}
	if program == "" {
		need.Missing(t, "Chromium is not installed")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.NoSandbox, chromedp.IgnoreCertErrors, chromedp.WindowSize(1280, 900))
	options = append(options, chromedp.StartTimeout(2*time.Minute)) // a busy machine needs more than the default
	// As in a browser without automation, a page that fails to load is tried again.
	options = append(options, chromedp.Flag("enable-auto-reload", true))
	// Browsers refuse port 10080 by default, but a node may get it.
	options = append(options, chromedp.Flag("explicitly-allowed-ports", "10080"))
	ctx, cancel := chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	must(t, "start Chromium", chromedp.Do(ctx))
	visit(t, ctx, url)
	return ctx
}

// visit opens an address. Tests that create networks change the addresses of this machine, and
// Chromium then drops the requests that are connecting. So visit tries again after that error.
func visit(t *testing.T, page context.Context, url string) {
	t.Helper()
	var err error
	await.True(t, "a network that does not change", func() bool {
		err = chromedp.Do(page, chromedp.Navigate(url))
		return err == nil || !strings.Contains(err.Error(), "ERR_NETWORK_CHANGED")
	})
	must(t, "open "+url, err)
}

// sees waits until an element is visible, and its text contains a text.
func sees(t *testing.T, page context.Context, selector, text string) {
	t.Helper()
	const visibleText = "[document.querySelector(%q)].find((e) => e?.checkVisibility())?.innerText ?? ''"
	await.NoError(t, fmt.Sprintf("%s to say %q", selector, text), func() error {
		shown, err := chromedp.Run(page, chromedp.Evaluate[string](fmt.Sprintf(visibleText, selector)))
		if err != nil || strings.Contains(shown, text) {
			return err
		}
		all, _ := chromedp.Run(page, chromedp.Evaluate[string]("document.body.innerText"))
		address, _ := chromedp.Run(page, chromedp.Evaluate[string]("location.href"))
		return fmt.Errorf("the page at %s says:\n%s", address, all)
	})
}

// hostOf returns the address of the node that has served the page.
func hostOf(t *testing.T, page context.Context) (host string) {
	t.Helper()
	await.NoError(t, "the address of the page", func() (err error) {
		host, err = chromedp.Run(page, chromedp.Evaluate[string]("location.host")) // it fails while the page loads
		return err
	})
	return host
}

// leaves waits until the page is no longer the one that host has served, and shows the cluster again.
func leaves(t *testing.T, page context.Context, host string) {
	t.Helper()
	await.True(t, "the page of another node", func() bool { return hostOf(t, page) != host })
	sees(t, page, "#cluster", "connected to")
}

func picture(t *testing.T, page context.Context, name string) {
	t.Helper()
	if *screenshots == "" {
		return
	}
	image, err := chromedp.Run(page, chromedp.FullScreenshot(100))
	must(t, "take a picture", err)
	must(t, "write", os.WriteFile(filepath.Join(*screenshots, name), image, 0o644))
}

func runsCommand(t *testing.T, page context.Context, line, reply string) {
	t.Helper()
	must(t, "type a command", chromedp.Do(page, chromedp.SetValue(chromedp.CSS("#command input"), line)))
	click(t, page, "#command button")
	sees(t, page, "#reply", reply)
}

func press(t *testing.T, page context.Context, selector string) {
	t.Helper()
	must(t, "press "+selector, chromedp.Do(page, chromedp.Click(chromedp.CSS(selector))))
}

// pressWithKeyboard is for a button that may move. A click could miss it.
func pressWithKeyboard(t *testing.T, page context.Context, selector string) {
	t.Helper()
	must(t, "press "+selector, chromedp.Do(page, chromedp.SendKeys(chromedp.CSS(selector), kb.Enter)))
}

func count(t *testing.T, page context.Context, selector string) int {
	t.Helper()
	return evaluate[int](t, page, fmt.Sprintf("document.querySelectorAll(%q).length", selector))
}

// evaluate returns the value of an expression of JavaScript.
func evaluate[T any](t *testing.T, page context.Context, expression string) T {
	t.Helper()
	value, err := chromedp.Run(page, chromedp.Evaluate[T](expression))
	must(t, "evaluate "+expression, err)
	return value
}

// click waits for an element, and clicks it in the page. Unlike [press], it cannot miss an element
// that moves or is drawn again.
func click(t *testing.T, page context.Context, selector string) {
	t.Helper()
	await.NoError(t, "a click on "+selector, func() error {
		_, err := chromedp.Run(page, chromedp.Evaluate[bool](fmt.Sprintf("document.querySelector(%q).click(), true", selector)))
		return err
	})
}

// opensView follows the tab of a view.
func opensView(t *testing.T, page context.Context, view string) {
	t.Helper()
	click(t, page, "#tab-"+view)
	await.True(t, "the view "+view, func() bool { return count(t, page, "#view-"+view+":not([hidden])") == 1 })
}

// finds types a text into the data view, and presses the button for a "prefix" or for a "key".
func finds(t *testing.T, page context.Context, what, text string) {
	t.Helper()
	must(t, "type a key", chromedp.Do(page, chromedp.SetValue(chromedp.CSS("#find input"), text)))
	click(t, page, "#find button[value="+what+"]")
}

// fitsTheScreen fails if the page, or a table in it, scrolls sideways.
func fitsTheScreen(t *testing.T, page context.Context) {
	t.Helper()
	const tooWide = `[...document.querySelectorAll("html, .scrolls, #moves *")]
		.filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.id || e.tagName).join()`
	if names := evaluate[string](t, page, tooWide); names != "" {
		t.Errorf("at %.80s, a part of %s is out of sight", evaluate[string](t, page, "location.hash"), names)
	}
}

// modules imports files of the console into the page, where they become fields of the object "modules".
func modules(t *testing.T, page context.Context, files ...string) {
	t.Helper()
	for _, file := range files {
		load := fmt.Sprintf(`globalThis.modules ??= {}; import("/console/%s.js").then((m) => { modules[%[1]q] = m }); %[1]q in modules`, file)
		await.True(t, "the module "+file, func() bool { return evaluate[bool](t, page, load) })
	}
}
