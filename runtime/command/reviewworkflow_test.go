package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// githubPost is a comment or a review in GitHub's API.
type githubPost struct {
	ID     int               `json:"id"`
	User   map[string]string `json:"user"`
	Body   string            `json:"body"`
	State  string            `json:"state"`
	Commit string            `json:"commit_id"`
}

// githubMock serves the pull request 7 of example/shop.
type githubMock struct {
	sync.Mutex
	comments, reviews []githubPost
}

func (m *githubMock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.Lock()
	defer m.Unlock()
	list := func(all []githubPost) error {
		page, errPage := strconv.Atoi(r.FormValue("page"))
		size, errSize := strconv.Atoi(r.FormValue("per_page"))
		items := append([]githubPost{}, all[min(len(all), (page-1)*size):min(len(all), page*size)]...)
		return cmp.Or(errPage, errSize, json.NewEncoder(w).Encode(items))
	}
	last, err := len(m.comments)-1, os.ErrNotExist
	switch request := r.Method + " " + strings.TrimPrefix(r.URL.Path, "/repos/example/shop/"); {
	case r.Header.Get("Authorization") != "Bearer test":
	case request == "GET pulls/7/reviews":
		err = list(m.reviews)
	case request == "GET issues/7/comments":
		err = list(m.comments)
	case request == "POST issues/7/comments":
		m.comments = append(m.comments, githubPost{ID: last + 1, User: map[string]string{"login": "github-actions[bot]"}})
		err = json.NewDecoder(r.Body).Decode(&m.comments[last+1])
	case request == fmt.Sprint("PATCH issues/comments/", last):
		err = json.NewDecoder(r.Body).Decode(&m.comments[last])
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
	}
}

// reviewAction runs the shell steps of the composite action, as a runner would.
type reviewAction struct {
	Inputs map[string]struct{ Default string }
	Runs   struct {
		Steps []struct {
			If, Run string
			Env     map[string]string
		}
	}
	// github is locked except during a run.
	github githubMock
	temp   string
	inputs map[string]string
}

// newReviewAction enters a pull request that removes a guard, and adds its own approver.
func newReviewAction(t *testing.T) *reviewAction {
	testenv.Integration(t)
	a := &reviewAction{temp: t.TempDir()}
	dir, errDir := filepath.Abs("../../.github/actions/review")
	text, errRead := os.ReadFile(dir + "/action.yml")
	self, errSelf := os.Executable()
	if err := cmp.Or(errDir, errRead, errSelf, yaml.Unmarshal(text, a)); err != nil {
		t.Fatal(err)
	}
	a.github.Lock()
	api, downloads := httptest.NewServer(&a.github), httptest.NewServer(http.FileServer(http.Dir(a.temp)))
	t.Cleanup(api.Close)
	t.Cleanup(downloads.Close)
	enterBranch(t, reviewedShop, fileTexts{".github/gateway-approvers": "Member\r\n\nauthor\n"})
	runShell(t, "git update-ref refs/remotes/origin/main main; rm base/office.yaml; echo outsider > .github/gateway-approvers")
	sum := runShell(t, "cd "+a.temp+"; ln -s "+self+" chancery; tar -czf a.tgz chancery; sha256sum a.tgz")
	a.inputs = fileTexts{"archive-url": downloads.URL + "/a.tgz", "archive-sha256": strings.Fields(sum)[0], "args": "--envoy\nnone\n"}
	for name, value := range map[string]string{
		"RUNNER_TEMP": a.temp, "GITHUB_STEP_SUMMARY": a.temp + "/summary", "GITHUB_EVENT_PATH": a.temp + "/event",
		"GITHUB_ACTION_PATH": dir, "GITHUB_API_URL": api.URL, "no_proxy": "*",
		"GITHUB_EVENT_NAME": "pull_request", "GITHUB_BASE_REF": "main", "GITHUB_REPOSITORY": "example/shop",
	} {
		t.Setenv(name, value)
	}
	a.setHeadRepository(t, "example/shop")
	return a
}

func (a *reviewAction) setHeadRepository(t *testing.T, name string) {
	writeTexts(t, fileTexts{a.temp + "/event": `{"pull_request": {"number": 7, "title": "$(touch ran)", "user": {"login": "author"},
		"head": {"sha": "head", "repo": {"full_name": "` + name + `"}}}}`})
}

// run expects the number of failed steps, and a text in the log or the job's summary.
func (a *reviewAction) run(t *testing.T, inputs map[string]string, wantFailed int, want string) {
	t.Helper()
	a.github.Unlock()
	defer a.github.Lock()
	writeTexts(t, fileTexts{a.temp + "/summary": ""})
	with, values := maps.Clone(a.inputs), map[string]string{"${{ github.token }}": "test"}
	maps.Copy(with, inputs)
	for name, input := range a.Inputs {
		values["${{ inputs."+name+" }}"] = cmp.Or(with[name], input.Default)
	}
	failed, log := 0, ""
	for _, step := range a.Runs.Steps {
		if strings.Contains(step.Run, "${{") {
			t.Errorf("an expression becomes shell code: %s", step.Run)
		}
		if failed > 0 && step.If != "${{ !cancelled() }}" {
			continue
		}
		cmd := exec.CommandContext(t.Context(), "bash", "-eo", "pipefail", "-c", step.Run)
		for name, expression := range step.Env {
			cmd.Env = append(cmd.Environ(), name+"="+values[expression])
		}
		out, err := cmd.CombinedOutput()
		log += string(out)
		if err != nil {
			failed++
		}
	}
	log += runShell(t, "test ! -e ran; cat $GITHUB_STEP_SUMMARY")
	if failed != wantFailed || !strings.Contains(log, want) {
		t.Errorf("%d steps failed, want %d and %q:\n%s", failed, wantFailed, want, log)
	}
}

func TestActionKeepsOneComment(t *testing.T) {
	a := newReviewAction(t)
	const marker, others = "<!-- chancery review -->\n", 100 // They fill the first page.
	for id := range others {
		a.github.comments = append(a.github.comments, githubPost{ID: id, User: map[string]string{"login": "author"}, Body: marker})
	}
	expectComment := func(start string) {
		t.Helper()
		if own := a.github.comments[others:]; len(own) != 1 || !strings.HasPrefix(own[0].Body, marker+start) {
			t.Errorf("got %v, want one comment with %q", own, start)
		}
	}
	a.run(t, nil, 1, "::error file=base/shop.yaml")
	expectComment("**Failed: access widens")
	runShell(t, "git checkout -q base")
	a.run(t, nil, 0, "Passed")
	expectComment("**Passed")
	a.run(t, fileTexts{"archive-sha256": "00"}, 1, "does not match")
	expectComment("**Incomplete")
}

func TestActionWritesOnlyTheSummaryForAFork(t *testing.T) {
	a := newReviewAction(t)
	a.setHeadRepository(t, "fork/shop")
	a.run(t, nil, 1, "**Failed: access widens")
	if len(a.github.comments) > 0 {
		t.Errorf("got the comments %v", a.github.comments)
	}
}

func TestActionRejectsInvalidInput(t *testing.T) {
	a := newReviewAction(t)
	a.run(t, fileTexts{"paths": "$(touch ran)", "name": `"; touch ran; "`}, 1, "$(touch ran): no such file")
	a.run(t, fileTexts{"archive-sha256": ""}, 1, "needs archive-sha256")
	t.Setenv("GITHUB_EVENT_NAME", "pull_request_target")
	a.run(t, nil, 2, "needs the event pull_request")
}

func TestActionBuildsItsOwnCheckout(t *testing.T) {
	a, source := newReviewAction(t), t.TempDir()
	const makefile = "build modules:\n\tmkdir -p bin/modules; cp -Pf $(RUNNER_TEMP)/chancery bin\n"
	writeTexts(t, fileTexts{source + "/Makefile": makefile})
	runShell(t, `cp -R "$GITHUB_ACTION_PATH/../../../.github" `+source)
	t.Setenv("GITHUB_ACTION_PATH", source+"/.github/actions/review")
	a.run(t, fileTexts{"archive-url": ""}, 1, "**Failed: access widens")
}

func TestActionNeedsAMembersApprovalOfTheHeadCommit(t *testing.T) {
	a := newReviewAction(t)
	setReviews := func(text string) {
		a.github.reviews = nil
		for line := range strings.Lines(text) {
			words := strings.Fields(line)
			review := githubPost{User: map[string]string{"login": words[0]}, State: words[1], Commit: words[2]}
			a.github.reviews = append(a.github.reviews, review)
		}
	}
	const approval = "member APPROVED head\n"
	for name, c := range map[string]struct {
		reviews string
		failed  int
	}{
		"member":                    {approval, 0},
		"later comment":             {approval + "member COMMENTED head", 0},
		"earlier commit":            {"member APPROVED old", 1},
		"withdrawn on a later page": {strings.Repeat(approval, 100) + "member CHANGES_REQUESTED head", 1},
		"dismissed":                 {"member DISMISSED head", 1},
		"author":                    {"author APPROVED head", 1},
		"part of a login":           {"mem APPROVED head", 1},
		"added by the pull request": {"outsider APPROVED head", 1},
	} {
		t.Run(name, func(t *testing.T) {
			setReviews(c.reviews)
			a.run(t, nil, c.failed, "access widens")
		})
	}
	writeTexts(t, fileTexts{"base/tenant.yaml": yamlObject(chanceryV1alpha1, "Tenant", "name: blog", "spec: {owner: o, namespaces: [blog]}")})
	setReviews("")
	a.run(t, fileTexts{"fail-on": "rules"}, 1, "rules may loosen")
	setReviews(approval)
	a.run(t, nil, 0, "rules may loosen")
	writeTexts(t, fileTexts{"base/broken.yaml": brokenMapping})
	a.run(t, nil, 1, "1 new error")
	a.run(t, fileTexts{"fail-on": "access"}, 0, "Approved by member")
}
