// SPDX-License-Identifier: Apache-2.0

//go:build interop

package services

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"gregor/interop/fixture"
)

// trackerTour visits the routes of the page's router, and then opens the next page.
const trackerTour = `<script>onload = async () => {
	const shows = async title => {
		while (document.title != title) await new Promise(r => setTimeout(r, 20));
		await new Promise(r => setTimeout(r, 300));
	};
	await shows("home");
	push("/kettles"); await shows("kettles");
	replace("/kettles?colour=red"); await shows("kettles");
	push("/cart"); await shows("cart");
	replace("/thanks"); await shows("thanks");
	history.back(); await shows("kettles");
	await gregor.flush();
	location = next;
}</script>`

const trackerVue = `<script src="/lib/vue/dist/vue.global.prod.js"></script>
<script src="/lib/vue-router/dist/vue-router.global.prod.js"></script><div id="app"><router-view></router-view></div><script>
	const router = VueRouter.createRouter({ history: VueRouter.%s, routes: [{ path: "/:page?", component: { render: () => "page" } }] });
	router.%s(to => { document.title = to.params.page || "home"; });
	Vue.createApp({}).use(router).mount("#app");
	const { push, replace } = router, next = %q;
</script>` + trackerTour

// React and its router have no files that a browser can load, so the test bundles this module.
const trackerReactLibraries = `import * as React from "react";
import * as ReactDOM from "react-dom/client";
import * as ReactRouter from "react-router";
import { RouterProvider } from "react-router/dom";
Object.assign(window, { React, ReactDOM, ReactRouter, RouterProvider });`

const trackerReact = `<script src="/react.js"></script><div id="app"></div><script>
	const Component = () => {
		const { page } = ReactRouter.useParams();
		React.useEffect(() => { document.title = page || "home"; });
		return "page";
	};
	const router = ReactRouter.createBrowserRouter([{ path: "/:page?", Component }], { basename: "/react" });
	ReactDOM.createRoot(app).render(React.createElement(RouterProvider, { router }));
	const push = to => router.navigate(to), replace = to => router.navigate(to, { replace: true }), next = "/links";
</script>` + trackerTour

// A prerendered page tells the page with the links that its scripts have run.
const trackerPrerendered = `<script>
	gregor("pageview", { title: "prerendered " + document.prerendering });
	Promise.resolve(gregor.flush()).then(() => localStorage[location.pathname] = "ready");
</script>`

var trackerPages = map[string]string{
	"/vue/":   fmt.Sprintf(trackerVue, `createWebHistory("/vue")`, "afterEach", "/hash/"),
	"/hash/":  fmt.Sprintf(trackerVue, "createWebHashHistory()", "beforeEach", "/react/"),
	"/react/": trackerReact,
	"/links": `<script type="speculationrules">{"prerender":[{"urls":["/unseen","/seen"]}]}</script><script type="module">
		while (!localStorage["/unseen"] || !localStorage["/seen"]) await new Promise(r => setTimeout(r, 20));
		location.hash = "section";
		await gregor.flush();
		location = "/seen";</script>`,
	"/unseen": trackerPrerendered,
	"/seen":   trackerPrerendered,
}

// bundled returns a script for the browser that contains a module and the libraries that the module imports.
func bundled(t *testing.T, module string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), fixture.Cache("gateway/node_modules/.bin/esbuild"), "--bundle", "--minify", "--log-level=error")
	cmd.Dir = fixture.Cache("gateway")
	cmd.Stdin = strings.NewReader(module)
	cmd.Stderr = t.Output()
	script, err := cmd.Output()
	fixture.Check(t, err)
	return script
}

func TestTrackerWithRoutersAndPrerendering(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	site := httptest.NewServer(mux)
	t.Cleanup(site.Close)
	s, collector := gatewayServer(t, "gregor.events.topics=pageview:web", "gregor.events.origins="+site.URL)
	mux.Handle("/lib/", http.StripPrefix("/lib/", http.FileServer(http.Dir(fixture.Cache("gateway", "node_modules")))))
	react := bundled(t, trackerReactLibraries)
	mux.HandleFunc("/react.js", func(w http.ResponseWriter, _ *http.Request) { w.Write(react) })
	for path, page := range trackerPages {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `<!doctype html><title>shop</title><script src="%s/gregor.js"></script>%s`, collector, page)
		})
	}
	openInChromium(t, site.URL+"/vue/")

	want := []string{"/links=shop", "/seen=shop", "/seen=prerendered true"}
	for _, base := range []string{"/vue/", "/hash/#/", "/react/"} {
		want = append(want, strings.TrimSuffix(base, "#/")+"=home")
		for _, page := range []string{"kettles", "cart", "thanks", "kettles"} {
			want = append(want, base+page+"="+page)
		}
	}

	var got []string
	for _, value := range gatewayAwait(t, s, "web", `/seen","title":"shop"`, `/seen","title":"prerendered`) {
		var view struct{ Path, Title string }
		fixture.Check(t, json.Unmarshal([]byte(value), &view))
		got = append(got, view.Path+"="+view.Title)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("recorded %q\nwant %q", got, want)
	}
}
