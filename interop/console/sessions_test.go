//go:build interop

// SPDX-License-Identifier: Apache-2.0

package console

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/interop/fixture"
)

func (p *consolePage) logIn(user string) {
	p.t.Helper()
	p.fill("User", user)
	p.fill("Password", "secret-"+user)
	p.click("Log in")
	p.until(`!!tester.find("button", %s)`, user)
}

// copyCookiesTo gives another browser the same session.
func (p *consolePage) copyCookiesTo(other *consolePage, address string) {
	found, err := chromedp.Call(p.ctx, network.GetCookies, network.GetCookiesParams{})
	p.check(err)
	for _, c := range found.Cookies {
		cookie := network.SetCookieParams{Name: c.Name, Value: c.Value, URL: address, Path: "/"}
		_, err := chromedp.Call(other.ctx, network.SetCookie, cookie)
		p.check(err)
	}
}

// TestConsoleLogout has two browsers, which follow a topic to which a producer writes.
func TestConsoleLogout(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	address := runWithConsole(t, nil, "server", "--secure", "-o", "log.dirs="+filepath.Join(dir, "data"),
		"-o", "listeners=SASL_SSL://"+fixture.FreeAddr(t)+",NODES://"+fixture.FreeAddr(t),
		"-o", "gregor.http.listener="+fixture.FreeAddr(t), "-o", "gregor.console.secret=0123456789-0123456789-0123456789")
	first, second := openConsole(t, address), openConsole(t, address)
	options, err := client.FileOptions(filepath.Join(dir, "data/security/admin.properties"), map[string]string{}, nil, io.Discard)
	first.check(err)
	cl, err := kgo.NewClient(options...)
	first.check(err)
	t.Cleanup(cl.Close)
	_, err = kadm.NewClient(cl).CreateTopic(t.Context(), 1, 1, nil, "orders")
	first.check(err)
	_, err = kadm.NewClient(cl).CreateACLs(t.Context(), kadm.NewACLs().Allow("User:*").Topics("orders").Operations(kadm.OpAll).
		ResourcePatternType(kadm.ACLPatternLiteral))
	first.check(err)
	for _, user := range []string{"ann", "bob"} {
		first.check(client.Mechanisms[1].SetPassword(t.Context(), cl, user, "secret-"+user, 4096))
	}
	keepWriting(t, cl, "orders")

	// A copy of the cookie ends with the logout, and the next user does not get the open dialog.
	const following = "topics/orders/records?follow=1"
	first.logIn("ann")
	first.copyCookiesTo(second, address)
	second.do(chromedp.Reload())
	second.visit(following, "Following", `{"total":1}`)
	second.click("Send", "A record…")
	second.fill("Value", "a draft of ann")
	first.click("ann", "Log out")
	first.see("Password")
	first.seeNo("could not be ended")
	second.see("Password")
	second.logIn("bob")
	second.see("Following")
	second.until(`!document.querySelector("dialog")`)

	// Another user's logout leaves a session alone. A window whose cookie has become another user's shows that user.
	first.logIn("ann")
	first.click("ann", "Log out")
	first.logIn("ann")
	second.visit("topics", "orders", "bob")
	second.copyCookiesTo(first, address)
	first.visit(following, "Following")
	first.until(`!!tester.find("button", "bob")`)

	first.until(`!!(window.realFetch = fetch.bind(window),
		window.fetch = (url, options) => (url.endsWith("logout") ? Promise.reject(new TypeError()) : realFetch(url, options)))`)
	first.click("bob", "Log out")
	first.see("the session may still be valid", "Following")
}
