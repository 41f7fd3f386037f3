// Command ingressnginx is the Wasm module that applies the annotations and defaults of ingress-nginx. It uses only the public SDK.
// See docs/guides/ingress-nginx-migration.md.
package main

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

func main() {}

func init() {
	sdk.Register(sdk.Translator{
		Configure: configure, SettingsWarnings: func() []string { return ignoredEntries },
		Translate: sdk.Attach("ingress-nginx annotations and defaults", translate),
	})
}

func translate(t *sdk.Target, out *sdk.Output) error {
	reports := &reporter{target: t, out: out, seen: map[string]bool{}}
	own, err := readIngress(t.Object(), reports)
	if err != nil {
		return err
	}
	if own.isCanary() {
		own.canary() // reports invalid values; the main Ingress gets the routes
		return nil
	}
	all := []*ingress{own}
	for _, item := range t.Peers() {
		// Chancery reports an invalid peer. Its readable part still counts, because it can guard the host.
		peer, _ := readIngress(item, reports)
		all = append(all, peer)
	}
	if len(all) == 1 && !own.selected() {
		return nil
	}
	own.reportWithoutEffect()
	own.reportOwnClass()
	own.checkModSecurity()
	// Chancery adds these hosts to the result, because the manifest lists them as peer annotations. Reading marks them as applied.
	own.text("server-alias")
	own.flag("from-to-www-redirect", false)
	t.Defaults = own.defaults()
	t.BehindProxy = strings.Join(proxyEntries, ", ")
	for _, c := range t.Clusters {
		own.configureCluster(c)
	}
	servers := map[string]*server{}
	for _, p := range own.paths { // A rule may have no route and still configure its host.
		if p.host != "" && p.host != "*" && servers[p.host] == nil {
			servers[p.host] = newServer(t, p.host, all)
		}
	}
	for _, r := range slices.Clone(t.Routes) {
		if servers[r.Hostname] == nil {
			servers[r.Hostname] = newServer(t, r.Hostname, all)
		}
		l := &location{ingress: own, server: servers[r.Hostname], route: r, path: own.pathAt(r.Field)}
		l.translate()
	}
	return nil
}
