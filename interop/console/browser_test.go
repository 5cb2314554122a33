//go:build interop

// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// consoleServer is a node of a test with its console.
type consoleServer struct {
	*fixture.Server
	url string
}

// startConsoleServer runs one node until the test ends.
func startConsoleServer(t *testing.T, overrides ...string) consoleServer {
	t.Helper()
	s, address := fixture.NewServer(t), fixture.FreeAddr(t)
	s.Settings = append(append(s.Settings, "gregor.http.listener="+address, "gregor.console.name=shop-eu",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"), overrides...)
	s.Launch()
	t.Cleanup(s.Kill)
	return consoleServer{s, consoleURL(t, s.Log())}
}

// consoleURL waits until a program has printed the address of its console.
func consoleURL(t *testing.T, log string) (address string) {
	t.Helper()
	pattern := regexp.MustCompile(`console +(?:listens on )?(http\S+)\n`)
	await.Until(t, "the console's address is printed", func() (bool, string) {
		text, _ := os.ReadFile(log)
		if m := pattern.FindSubmatch(text); m != nil {
			address = string(m[1])
		}
		return address != "", string(text)
	})
	return address
}

// consolePage is the console in Chromium. Its methods use only the keyboard, and wait for what they need.
// Errors of scripts and violations of the content security policy fail the test.
type consolePage struct {
	t      *testing.T
	ctx    context.Context
	script string
}

func openConsole(t *testing.T, address string) *consolePage {
	t.Helper()
	browser, stop := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath("chromium"), chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.IgnoreCertErrors, chromedp.StartTimeout(time.Minute),
		chromedp.Flag("lang", "en-US"), chromedp.Flag("disable-lcd-text", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"))...)
	ctx, closeTab := chromedp.NewContext(browser)
	var listening sync.WaitGroup
	t.Cleanup(func() { closeTab(); stop(); listening.Wait() })
	p := &consolePage{t: t, ctx: ctx}
	p.script = p.read("page.js")
	p.emulate(1280, "light")
	messages := chromedp.Console(ctx)
	listening.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if (m.Type == chromedp.ConsoleError || m.Type == chromedp.ConsoleException) &&
				!strings.Contains(m.Text, "Failed to load resource") {
				t.Errorf("the page reports: %s", m.Text)
			}
		}
	})
	_, err := chromedp.Call(ctx, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{
		Source: `addEventListener("securitypolicyviolation", (e) => console.error("the policy forbids " + e.violatedDirective + " " + e.blockedURI))`,
	})
	p.check(err)
	p.do(chromedp.Navigate(address))
	return p
}

func (p *consolePage) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *consolePage) read(file string) string {
	content, err := os.ReadFile(file)
	p.check(err)
	return string(content)
}

func (p *consolePage) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	p.check(chromedp.Do(p.ctx, steps...))
}

const zoomedWidth = 640

func (p *consolePage) emulate(width int64, scheme string) {
	height := int64(800)
	if width == zoomedWidth {
		height /= 2
	}
	p.do(chromedp.EmulateViewport(width, height))
	_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
	p.check(err)
}

// eval returns the text of an expression, or of its error. The arguments replace %s as JSON.
func (p *consolePage) eval(expression string, args ...any) string {
	for _, a := range args {
		encoded, err := json.Marshal(a)
		p.check(err)
		expression = strings.Replace(expression, "%s", string(encoded), 1)
	}
	ctx, cancel := context.WithTimeout(p.ctx, time.Minute)
	defer cancel()
	text, err := chromedp.Run(ctx,
		chromedp.Evaluate[string](p.script+"Promise.resolve("+expression+").then(String)", chromedp.EvalAwaitPromise))
	if err != nil {
		return err.Error()
	}
	return text
}

// until waits for an expression to be true or "".
func (p *consolePage) until(expression string, args ...any) {
	p.t.Helper()
	for deadline := time.Now().Add(time.Duration(fixture.Number(p.t,
		"CONSOLE_WAIT", 90)) * time.Second); ; time.Sleep(30 * time.Millisecond) {
		result := p.eval(expression, args...)
		if result == "" || result == "true" {
			return
		}
		if time.Now().After(deadline) {
			p.screenshot(os.Getenv("CONSOLE_SHOTS"), "failure")
			p.t.Fatalf("%s: %s. The page shows:\n%.4000s", expression, result, p.eval("document.body.innerText"))
		}
	}
}

// visit goes to a path such as "topics/orders/settings?find=ms", and waits for the texts.
func (p *consolePage) visit(path string, texts ...string) {
	p.t.Helper()
	p.until(`(location.hash = "#/" + %s, tester.settled())`, path)
	p.see(texts...)
}

// see waits for texts. Cells and lines are separated by one space.
func (p *consolePage) see(texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.until("tester.shows(%s, true)", text)
	}
}

func (p *consolePage) seeNo(text string) {
	p.t.Helper()
	p.until("tester.shows(%s, false)", text)
}

// press types keys; package kb has the special ones.
func (p *consolePage) press(keys string) { p.do(chromedp.KeyEvent(keys)) }

// click activates buttons, links and checkboxes by their whole text or label, one after another.
func (p *consolePage) click(names ...string) {
	p.t.Helper()
	for _, name := range names {
		p.until(`tester.focus("a, button, summary, [type=checkbox]", %s)`, name)
		if p.eval("document.activeElement.type") == "checkbox" {
			p.press(" ")
		} else {
			p.press(kb.Enter)
		}
	}
}

// fill replaces the text of a field.
func (p *consolePage) fill(label, text string) {
	p.t.Helper()
	p.until(`tester.focus("input, textarea", %s) || document.execCommand("insertText", false, %s)`, label, text)
}

func (p *consolePage) choose(label, option string) {
	p.t.Helper()
	p.until("tester.choose(%s, %s)", label, option)
}

func (p *consolePage) allowChanges() {
	p.t.Helper()
	p.click("View only", "Allow changes for 30 minutes")
	p.see("Changes allowed")
}

// audit checks what is shown with axe-core (WCAG 2.2 AA and best practice), at 1280 pixels, at the 640 by 400
// that a zoom of 200 % leaves of them, and at 320. All rules run once, and those that depend on the layout or
// the colours again. If CONSOLE_SHOTS names a directory, all rules run in all combinations, and it gets
// pictures in light, dark and at 390 pixels. No number may be cut off at any of these widths.
func (p *consolePage) audit(name string) {
	p.t.Helper()
	if p.eval("typeof axe") == "undefined" {
		_, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](p.read(fixture.Cache("console/node_modules/axe-core/axe.min.js"))+";true"))
		p.check(err)
	}
	shots := os.Getenv("CONSOLE_SHOTS")
	all := []string{"wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"}
	layout, colours := []string{
		"target-size", "button-name", "scrollable-region-focusable",
	}, []string{"color-contrast", "link-in-text-block"}
	for _, v := range []struct {
		width        int64
		scheme, shot string
		rules        []string
	}{
		{320, "dark", "", slices.Concat(layout, colours)}, {320, "light", "", nil}, {390, "light", "-phone", nil},
		{zoomedWidth, "dark", "", nil}, {zoomedWidth, "light", "", layout}, {1280, "dark", "-dark", nil}, {1280, "light", "-light", all},
	} {
		if shots != "" && v.shot != "-phone" {
			v.rules = all
		} else if shots == "" && v.rules == nil {
			continue
		}
		p.emulate(v.width, v.scheme)
		p.until("(scrollTo(0, 0), innerWidth == %s && tester.settled())", v.width)
		if v.shot != "" {
			p.screenshot(shots, name+v.shot)
		}
		if found := p.violations(v.rules); found != "" {
			p.t.Errorf("%s at %d pixels, %s: %s", name, v.width, v.scheme, found)
		}
	}
}

// violations returns only those that last, since live data may change the page during a check.
func (p *consolePage) violations(rules []string) (found string) {
	for try := 0; try < 3 && rules != nil; try++ {
		found = p.eval("tester.overflow() || tester.cutOffNumbers() || tester.violations(%s)", rules)
		if found == "" {
			break
		}
	}
	return found
}

func (p *consolePage) screenshot(dir, name string) {
	if dir != "" {
		content, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
		p.check(errors.Join(err, os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, name+".png"), content, 0o644)))
	}
}

// picture writes docs/guide/images/console-NAME.png, the top of the page, if CONSOLE_PICTURES is set.
func (p *consolePage) picture(name string, height int64) {
	if os.Getenv("CONSOLE_PICTURES") != "" {
		p.do(chromedp.EmulateViewport(1280, height))
		p.until(`!document.querySelector(".toast").textContent && tester.settled()`)
		p.screenshot("../../docs/guide/images", "console-"+name)
		p.emulate(1280, "light")
	}
}

// TestConsoleTypes checks the page's sources with TypeScript's compiler.
func TestConsoleTypes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := errors.Join(os.CopyFS(dir, os.DirFS("../../internal/service/console/web")),
		os.Symlink(fixture.Cache("console/node_modules"), filepath.Join(dir, "node_modules"))); err != nil {
		t.Fatal(err)
	}
	tsc := exec.Command(fixture.Cache("console/node_modules/.bin/tsc"))
	tsc.Dir = dir
	if out, err := tsc.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
