// SPDX-License-Identifier: Apache-2.0

//go:build interop

package services

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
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

const trackerReact = `<script src="/lib/react/umd/react.production.min.js"></script>
<script src="/lib/react-dom/umd/react-dom.production.min.js"></script><script src="/lib/@remix-run/router/dist/router.umd.min.js"></script>
<script src="/lib/react-router/dist/umd/react-router.production.min.js"></script>
<script src="/lib/react-router-dom/dist/umd/react-router-dom.production.min.js"></script><div id="app"></div><script>
	const Component = () => {
		const { page } = ReactRouterDOM.useParams();
		React.useEffect(() => { document.title = page || "home"; });
		return "page";
	};
	const router = ReactRouterDOM.createBrowserRouter([{ path: "/:page?", Component }], { basename: "/react" });
	ReactDOM.createRoot(app).render(React.createElement(ReactRouterDOM.RouterProvider, { router }));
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

func TestTrackerWithRoutersAndPrerendering(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	site := httptest.NewServer(mux)
	t.Cleanup(site.Close)
	s, collector := gatewayServer(t, "gregor.events.topics=pageview:web", "gregor.events.origins="+site.URL)
	mux.Handle("/lib/", http.StripPrefix("/lib/", http.FileServer(http.Dir(fixture.Cache("gateway", "node_modules")))))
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
