package command

import (
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

const (
	// privateFiles writes a route and an invalid file next to the repository.
	privateFiles = `mkdir ../private; cat > ../private/a.yaml <<END
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: unannounced},
 spec: {parentRefs: [{name: public, namespace: edge}], hostnames: [unannounced.test], rules: [{backendRefs: [{name: shop, port: 80}]}]}}
END
echo 'resources: [a.yaml]' > ../private/kustomization.yaml; echo 'unannounced: 1' > ../private/text; `
	// intoBase makes the edits so far part of the base.
	intoBase     = "; git add -A; git commit -qm more; git branch -f main; "
	narrowOffice = "sed -i s,/24,/25, base/office.yaml"
)

func TestReviewReadsNoLinkOutOfTheRepository(t *testing.T) {
	const link, directory = "ln -s ../../private/a.yaml base/link.yaml", "ln -s ../../private base/dir"
	isGap := []string{"CH-FILE-505"}
	overlay := fileTexts{"base/kustomization.yaml": "resources: [gateway.yaml, shop.yaml, office.yaml]"}
	const useDirectory = directory + "; sed -i 's/]/, dir]/' base/kustomization.yaml"
	cases := []reviewCase{
		{name: "file", script: link, exit: exitUsage, want: []string{"base/link.yaml", "CH-FILE-505"}},
		{name: "directory", script: directory, exit: exitUsage, want: isGap},
		{name: "absolute", script: `ln -s "$PWD/base/shop.yaml" base/link.yaml`, exit: exitUsage, want: isGap},
		{name: "into .git", script: "cp ../private/a.yaml .git; ln -s ../.git/a.yaml base", exit: exitUsage, want: isGap},
		{name: "behind another link", script: "mkdir b; ln -s ../b base; ln -s ../../private/a.yaml b", exit: exitUsage, want: isGap},
		{name: "below --with", script: "mkdir b; ln -s ../../private/a.yaml b", args: "base --with b", exit: exitUsage, want: isGap},
		{name: "--follow", script: link, args: "base --follow", exit: exitUsage, want: isGap},
		{name: "-k", base: overlay, script: useDirectory, args: "base -k", exit: exitUsage, want: isGap},
		{name: "environments", base: overlayRepository, script: link, args: ".", exit: exitUsage, want: isGap},
		{name: "removed", script: link + intoBase + "rm base/link.yaml", exit: exitUsage, want: isGap},
		{name: "unedited", script: link + ";" + directory + intoBase + narrowOffice, want: []string{"2 gaps"}},
		{name: "unedited with --follow", script: link + intoBase + narrowOffice, args: "base --follow"},
		{name: "unedited in an overlay", base: overlay, script: useDirectory + intoBase},
		{name: "unedited with -k", base: overlay, script: useDirectory + intoBase, args: "base -k"},
		{name: "accepted", script: link, args: "base --allow-unchecked base/link.yaml"},
		{name: "excluded", script: link, args: "base --exclude link.yaml"},
		{name: "ignored", script: directory + "; echo dir > .gitignore"},
		{name: "not a manifest", script: "ln -s ../../private/text base"},
		{name: "inside", script: "mv base/office.yaml .; ln -s ../office.yaml base"},
		{name: "settings", script: "ln -s ../private/text chancery.yaml", exit: exitErrors, want: []string{"symbolic link"}},
		{name: "policy", base: fileTexts{"rules/a.rego": timeoutGuardrail}, script: "ln -s ../../private/text rules/b.rego",
			args: "base --policies rules", exit: exitErrors, want: []string{"symbolic link"}},
		{name: "route test", base: fileTexts{"tests/a.yaml": officeTest}, script: "ln -s ../../private/text tests/b.yaml",
			args: "base --tests tests", exit: exitUsage, want: []string{"symbolic link"}},
	}
	for i := range cases {
		cases[i].script, cases[i].unwanted = privateFiles+cases[i].script, []string{"unannounced"}
	}
	runReviews(t, reviewedShop, cases)

	enterBranch(t, reviewedShop)
	runShell(t, privateFiles+link)
	expectCommand(t, "", "check --discover", exitUsage, "CH-FILE-505", "1 route checked")
	expectCommand(t, "", "check --discover --allow-unchecked base/link.yaml", exitOK, "1 route checked")
	expectCommand(t, "", "check base", exitOK, "2 routes checked")
	expectCommand(t, "", "review --base main base --with base/link.yaml", exitErrors, "unannounced")
	expectCommand(t, "", "review --base main base base/link.yaml", exitErrors, "unannounced")
}

func TestReviewReportsEditsOutsideASparseCheckout(t *testing.T) {
	const sparse = "; git add -A; git commit -qm edit; git sparse-checkout set base"
	isGap := []string{"CH-FILE-506", "tools/"}
	cases := []reviewCase{
		{name: "edited", script: "sed -i s,/24,/23, tools/guard.yaml" + sparse, exit: exitUsage, want: isGap},
		{name: "removed", script: "rm tools/guard.yaml" + sparse, exit: exitUsage, want: isGap},
		{name: "added", script: "cp tools/guard.yaml tools/new.yaml" + sparse, exit: exitUsage, want: isGap},
		{name: "sparse index", script: "rm tools/guard.yaml" + sparse + " --sparse-index", exit: exitUsage, want: isGap},
		{name: "unedited", script: narrowOffice + sparse, want: []string{"1 gap"}},
		{name: "unedited with a sparse index", script: narrowOffice + sparse + " --sparse-index"},
		{name: "excluded", script: "rm tools/guard.yaml" + sparse, args: "--exclude tools"},
		{name: "accepted", script: "rm tools/guard.yaml" + sparse, args: "--allow-unchecked tools"},
		{name: "source code outside the path", script: "touch tools/main.go" + sparse, args: "base"},
		{name: "rules outside", script: slowRoute + sparse, args: "--policies rules", exit: exitErrors, want: []string{"too long"}},
		{name: "rules outside a later tip", script: onMain("touch later") + slowRoute + sparse, args: "--policies rules",
			exit: exitErrors, want: []string{"too long"}},
		{name: "rules behind a link", script: "mkdir base/rules; ln -s ../../rules/a.rego base/rules" + intoBase + slowRoute + sparse,
			args: "--policies base/rules", exit: exitErrors, want: []string{"too long"}},
		{name: "settings outside", script: "echo 'policies: rules' > chancery.yaml" + intoBase + slowRoute + sparse + " --no-cone",
			exit: exitErrors, want: []string{"too long"}},
		{name: "data of the rules", script: "echo {} > rules/data.json" + sparse, args: "--policies rules", exit: exitUsage, want: []string{"CH-FILE-506"}},
		{name: "input of --render", script: "echo {} > tools/a.json" + sparse, args: "base --render cat<shop.yaml", exit: exitUsage, want: isGap},
		{name: "skip-worktree on a present file", script: "git update-index --skip-worktree base/office.yaml; " + narrowOffice},
	}
	for i := range cases {
		cases[i].unwanted = []string{"removed:"}
		cases[i].base = fileTexts{"tools/admin.yaml": deployedRoute("admin", "admin.example.com"),
			"tools/guard.yaml": officeGuard("admin", "192.0.2.0/24"), "rules/a.rego": timeoutGuardrail}
	}
	reviewWithoutPath(t, reviewedShop, cases)
}

// Each edit is reviewed in a full checkout, and then in one that has only the directory base.
func TestSparseReviewPassesOnlyHarmlessEdits(t *testing.T) {
	const (
		compose  = "services: {web: {image: web, ports: ['80:80']}}\n"
		generate = "resources: [gateway.yaml, shop.yaml, office.yaml, ../tools]"
	)
	guard := officeGuard("shop", "192.0.2.0/24")
	web := fileTexts{"web/package.json": `{"version": "1.0"}`, "web/docker-compose.yml": compose, "web/main.go": "// 1.0", "web/.env": "A=1.0"}
	chart := fileTexts{"chart/Chart.yaml": "{apiVersion: v2, name: blog, version: 1.0.0}", "chart/values.yaml": "site: blog.example.com",
		"chart/templates/route.yaml": deployedRoute("blog", "'{{ .Values.site }}'"), "envs/prod.yaml": "site: a.example.com"}
	// replaced takes the address range of the route's guard from a generated ConfigMap.
	replaced := func(generator, file, text string) fileTexts {
		return fileTexts{file: text, "tools/kustomization.yaml": "configMapGenerator: [{name: office, " + generator + "}]",
			"base/kustomization.yaml": generate + "\nreplacements: [{source: {kind: ConfigMap, fieldPath: data.range}, " +
				"targets: [{select: {kind: RoutePolicy}, fieldPaths: [spec.ipAllow.0]}]}]"}
	}
	for _, c := range []struct {
		name         string
		base         fileTexts
		script, args string
		full, sparse int
	}{
		{name: "package.json", script: "sed -i s/1.0/1.1/ web/package.json", args: "base"},
		{name: "whole application", script: "sed -i s/1.0/1.1/ web/* web/.env; sed -i s/80/81/ web/*.yml"},
		{name: "application next to a chart", base: chart, script: "sed -i s/1.0/1.1/ web/*; sed -i s/80/81/ web/*.yml; touch chart/README.md"},
		{name: "renamed application", script: "mv web site"},
		{name: "JSON with comments", script: `printf '{\\n// a\\n"b": [1,],\\n}' > web/tsconfig.json`, args: "base"},
		{name: "workload", script: "echo '{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}}' > web/a.yaml"},
		{name: "guard outside the path", base: fileTexts{"tools/a.yaml": guard}, script: "sed -i s,/24,/23, tools/a.yaml", args: "base", sparse: exitUsage},
		{name: "guard replaced by other data", script: "mv base/office.yaml web" + intoBase + "echo 'a: b' > web/office.yaml", full: exitErrors, sparse: exitUsage},
		{name: "guard renamed to a text file", script: "mv base/office.yaml web" + intoBase + "mv web/office.yaml web/a.txt", full: exitErrors, sparse: exitUsage},
		{name: "values of an unknown chart", script: "echo 'ingress: {enabled: true}' > web/values.yaml", full: exitUsage, sparse: exitUsage},
		{name: "values of a chart", base: chart, script: "sed -i s/a.example/b.example/ envs/prod.yaml", args: "--helm none", full: exitUsage, sparse: exitUsage},
		{name: "defaults of a chart", base: chart, script: "sed -i s/blog/news/ chart/values.yaml", args: "--helm none", full: exitUsage, sparse: exitUsage},
		{name: "patch", base: fileTexts{"tools/a.json": `[{"op": "add", "path": "/spec/ipAllow/0", "value": "192.0.2.0/24"}]`,
			"tools/kustomization.yaml": "{kind: Component, apiVersion: kustomize.config.k8s.io/v1alpha1, patches: [{path: a.json, target: {kind: RoutePolicy}}]}",
			"base/kustomization.yaml":  "{resources: [gateway.yaml, shop.yaml, office.yaml], components: [../tools]}"},
			script: "sed -i s,/24,/23, tools/a.json", args: "base", full: exitErrors, sparse: exitUsage},
		{name: "variables", base: replaced("envs: [.env]", "tools/.env", "range=192.0.2.0/24"),
			script: "sed -i s,/24,/23, tools/.env", args: "base", full: exitErrors, sparse: exitUsage},
		{name: "text file of a generator", base: replaced("files: [range=my office]", "tools/my office", "192.0.2.0/24"),
			script: "sed -i s,/24,/23, tools/my*", args: "base", full: exitErrors, sparse: exitUsage},
		{name: "text file of an unrelated generator", base: fileTexts{"web/kustomization.yaml": "configMapGenerator: [{name: a, files: [main.go]}]"},
			script: "echo >> web/main.go", args: "base"},
		{name: "source code that another file mentions", base: fileTexts{"base/kustomization.yaml": generate,
			"tools/kustomization.yaml": "resources: [] # See main.go"},
			script: "echo >> web/main.go", args: "base"},
		{name: "target of a link", script: "mv base/office.yaml web/a.txt; ln -s ../web/a.txt web/a.yaml" + intoBase + "sed -i s,/24,/23, web/a.txt",
			full: exitErrors, sparse: exitUsage},
	} {
		t.Run(c.name, func(t *testing.T) {
			enterBranch(t, reviewedShop, web, c.base)
			runShell(t, c.script+"; git add -A; git commit -qm edit")
			expectCommand(t, "", "review --base main "+c.args, c.full)
			runShell(t, "git sparse-checkout set base")
			out := expectCommand(t, "", "review --base main "+c.args, c.sparse)
			if hasGap := strings.Contains(out, "CH-FILE-506"); hasGap != (c.sparse == exitUsage) {
				t.Errorf("the report is:\n%s", out)
			}
		})
	}
}

func TestReviewFetchesNoFileOutsideASparseCheckout(t *testing.T) {
	// The clone records each fetch in a file.
	const clone = `; git add -A; git commit -qm edit; git config uploadpack.allowFilter true
git clone -q --filter=blob:none --sparse "file://$PWD" ../clone; cd ../clone; git sparse-checkout set base
git config remote.origin.uploadpack 'touch fetched; false'`
	for name, c := range map[string]struct {
		script string
		exit   int
		want   string
	}{
		"missing content": {"echo {} > web/package.json", exitUsage, "CH-FILE-506"},
		"source code":     {"touch web/main.go", exitOK, "Passed"},
	} {
		t.Run(name, func(t *testing.T) {
			enterBranch(t, reviewedShop, fileTexts{"web/package.json": `{"version": "1.0"}`, "chancery.yaml": "# no settings"})
			runShell(t, c.script+clone)
			t.Chdir("../clone")
			expectCommand(t, "", "review --base origin/main base", c.exit, c.want)
			runShell(t, "test ! -e fetched")
		})
	}
}

//test:race
func TestFirstSIGTERMEndsABlockedReview(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	enterBranch(t, reviewedShop)
	temp := t.TempDir()
	process := exec.CommandContext(t.Context(), self, strings.Fields("review --base main base --envoy none --with -")...)
	process.Args[0], process.Env = "chancery", append(os.Environ(), "TMPDIR="+temp)
	stdin, err := process.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	// The text is larger than a pipe's buffer, so the command is reading when the write returns.
	if _, err := io.WriteString(stdin, strings.Repeat("# comment\n", 200_000)); err != nil {
		t.Fatal(err)
	}
	if err := process.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := process.Wait(); process.ProcessState.ExitCode() != exitFailure {
		t.Errorf("got %v, want the exit code %d", err, exitFailure)
	}
}
