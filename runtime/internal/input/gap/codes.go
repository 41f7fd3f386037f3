package gap

import "github.com/chancery-gateway/chancery/snapshot"

var (
	// Releases is the code for Helm releases and Argo CD Applications.
	Releases = snapshot.Notice.Code("CH-FILE-040", "Routes of Helm releases and Argo CD Applications were not seen",
		"The input has Flux HelmReleases, Argo CD Applications or kustomize helmCharts. Chancery does not download or render their sources.",
		"Use --follow or --cluster, or pass the rendered manifests too.")
	// UnseenModule is the code for a Wasm module of a cluster that a command cannot load, and for the objects that may need it.
	UnseenModule = snapshot.Notice.Code("CH-KUBE-026", "A Wasm module was not checked",
		"With --cluster, a command cannot load a Wasm module that only the pods can read or download. The result lacks its routes, guards and edits. "+
			"A bundled Wasm module needs the directory modules next to the executable. "+
			"A TenantReport has only its name if it has settings such as ingressNginx.config or envoyGateway.clientIds.",
		"Pass a copy of the Translator whose source.file is a local file, or pass --modules.")
	// Unread is the code for the kinds that a tenant's member needs and may not read.
	Unread = snapshot.Notice.Code("CH-KUBE-014", "Objects that affect your routes could not be read",
		"The user of --cluster may not read a kind in a namespace of the platform or the tenant. Errors that its objects could lift are warnings.",
		"Ask the platform team for this permission, for example through the chart value rbac.platformReaders, or pass the objects with --with.")
	// UnseenPolicies is the code for the policy sources of a gateway.
	UnseenPolicies = snapshot.Notice.Code("CH-KUBE-015", "The gateway's policy sources were not checked",
		"The gateway's pods have policies that are not objects of the cluster, and that no flag of the command supplies. "+
			"The pods publish only their names. A TenantReport shows only whether the gateway runs with --policies.",
		"Pass the same sources with --policies.")
	// RenderFailed is the code for an invalid kustomization.
	RenderFailed = snapshot.Notice.Code("CH-FILE-041", "A kustomization cannot be rendered",
		"kustomize fails on a kustomization that -k found in a directory. Its files are checked as written.",
		"Fix the kustomization, or pass --exclude.")
	// EmptyInput is the code of the gap for standard input without a document.
	EmptyInput = snapshot.Notice.Code("CH-FILE-300", "Standard input is empty",
		"The program that renders the manifests has failed, or has printed nothing. The command exits with 2.",
		"Fix that program. If empty input is expected, pass --allow-unchecked -.")
	// Uncompared is the code for an edit whose effect is unknown.
	Uncompared = snapshot.Notice.Code("CH-FILE-310", "An edit is not compared",
		"The edit changes a field that Chancery does not interpret, and that may allow more clients. The code covers these edits:\n\n"+
			"- Other products: an object or annotation of a gateway or load balancer, or a kind that is named like a route.\n"+
			"- An adopted class: the class, its Gateways and routes, the objects that they refer to, and the policies that target them.\n"+
			"- A LoadBalancer or NodePort Service: its source ranges, selector, target ports and endpoints, because clients can reach "+
			"it without the gateway.\n"+
			"- Helm files that are not rendered: keys for routes or allow lists in a values file, release, helmfile or template, and "+
			"templates that may depend on unread values.\n"+
			"- The Helm release of a gateway's controller, even if its chart renders. For example, Traefik's additionalArguments can "+
			"lose their authentication.\n"+
			"- Chancery itself: the settings that decide access, rules or tenancy, and a Gateway that may get a public address.\n"+
			"- Unused definitions: a route or guard that no environment renders, and the unused copy of one that is defined twice.",
		"Review the edit, and pass --allow-unchecked with its object or file.")
	// Release is the code for a release that asks for a route.
	Release = snapshot.Notice.Code("CH-FILE-301", "A Helm release asks for a route, but is not rendered",
		"The values of a HelmRelease or Argo CD Application have a key ingress, route or httpRoute that is neither empty nor disabled.",
		"Use --follow or --cluster. Or pass the rendered manifests, and accept the release with --allow-unchecked.")
	// Unapplied is the code for the settings of a deployer.
	Unapplied = snapshot.Notice.Code("CH-FILE-302", "Settings of a Kustomization or Application are not applied",
		"Flux or Argo CD uses components, patches or a directory that the command did not read, or an edit changes a path, namespace or variable that they apply.",
		"Use --follow. Or pass the rendered manifests, and accept the object with --allow-unchecked.")
)
