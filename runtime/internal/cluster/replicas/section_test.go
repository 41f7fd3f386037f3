package replicas

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/secretdata"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

func TestMain(m *testing.M) { kubetest.Main(m) }

// testReplica offers fixed entries in the modules section.
type testReplica struct {
	*Replica
	t               *testing.T
	local, received Entries
}

func join(t *testing.T, name, user string) *testReplica {
	config := kubetest.Shared(t).Config()
	config.Impersonate.UserName = user
	replica, err := New(config, Member{Name: name, Namespace: "default", AmbassadorID: t.Name()}, "")
	if err != nil {
		t.Fatal(err)
	}
	r := &testReplica{Replica: replica, t: t}
	r.Modules.Connect(func(stored Entries) Entries { r.received = stored; return r.local })
	return r
}

// step synchronizes once, as after a watch event, and returns the diagnostics.
func (r *testReplica) step() string {
	r.Modules.outdated.Store(true)
	return fmt.Sprint(r.sync(r.t.Context(), func() Status { return Status{Ready: true, ConfigHash: "h"} }))
}

func noise(seed byte, size int) Entry {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{seed}).Read(data)
	return Entry{Data: data}
}

func TestIdleReplicaDeletesExpiredLeases(t *testing.T) {
	r := join(t, "idle", "")
	r.step()
	killed := metav1.ObjectMeta{Name: "killed", Labels: map[string]string{memberKey: ""}, Annotations: map[string]string{memberKey: `{"renewed": "2020-01-01T00:00:00Z"}`}}
	if _, err := r.leases.Create(t.Context(), &coordinationv1.Lease{ObjectMeta: killed}, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	r.pruned = r.pruned.Add(-leaseRetention)
	r.step()
	if _, err := r.leases.Get(t.Context(), killed.Name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		t.Errorf("got %v, want the Lease to be deleted", err)
	}
}

func TestSection(t *testing.T) {
	leader, follower := join(t, "old", ""), join(t, "new", "")
	expect := func(what string, want Entries) {
		t.Helper()
		problems := leader.step() + follower.step() + leader.step()
		if got, err := leader.Modules.store.read(t.Context()); err != nil || !got.equal(want) {
			t.Fatalf("%s: got %v, %v, %s", what, slices.Collect(maps.Keys(got)), err, problems)
		}
	}
	leader.local, follower.local = Entries{"large": noise(1, 2<<20)}, Entries{"other": noise(2, 9)}
	expect("only the leader writes, across several Secrets", leader.local)

	err := leader.Modules.store.secrets[1].Update(t.Context(), func(data map[string][]byte) error {
		data[leader.Modules.store.key] = noise(3, chunkSize).Data
		return nil
	})
	if problems := follower.step(); err != nil || !strings.Contains(problems, "damaged") || len(follower.received) > 0 {
		t.Errorf("damage gives %d entries, %s, %v", len(follower.received), problems, err)
	}
	expect("the leader repairs damage", leader.local)

	decided := time.Now().Round(0)
	leader.local, follower.local = nil, Entries{"rollback": {[]byte("x"), decided}}
	expect("a follower's decision stays until the leader has applied it", follower.local)
	follower.step()
	leader.local = Entries{"rollback": {Decided: decided}}
	leader.step()
	follower.step()
	if list, err := leader.secrets.List(t.Context(), metav1.ListOptions{}); err != nil || len(list.Items) > 0 {
		t.Errorf("Secrets remain after the rollback ended: %v, %v", list, err)
	}
	if problems := join(t, "restricted", "without-a-role").step(); !strings.Contains(problems, "forbidden") {
		t.Errorf("missing permissions give %s", problems)
	}
}

func TestKeysAreUsedOnlyWithPermissionToUpdateThem(t *testing.T) {
	entries := Entries{"shop/set": noise(1, 9)}
	for name, c := range map[string]struct {
		updatable []string
		used      bool
	}{
		"both":    {keySecrets, true},
		"first":   {keySecrets[:1], false},
		"neither": {objectSecrets, false},
	} {
		t.Run(name, func(t *testing.T) {
			client := kubetest.NewClient(t, kubetest.Shared(t).Config())
			client.Apply(fmt.Sprintf(`
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: %[1]s, namespace: default}, rules: [
 {apiGroups: [""], resources: [secrets], verbs: [get, create]}, {apiGroups: [""], resources: [secrets], verbs: [update], resourceNames: [%[2]s]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: %[1]s, namespace: default},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: %[1]s}, subjects: [{kind: User, name: %[1]s}]}`, name, strings.Join(c.updatable, ", ")))
			client.Allows(name, "default", "create", "", "secrets")
			admin, pod := join(t, "admin", ""), join(t, "pod", name)
			store := func(e Entries) {
				if err := errors.Join(admin.Keys.store.write(t.Context(), e), admin.Modules.store.write(t.Context(), e)); err != nil {
					t.Fatal(err)
				}
			}
			defer store(nil)

			pod.Keys.read(t.Context())
			if problem := pod.Keys.problem(); problem != "" {
				t.Errorf("without any keys: %s", problem)
			}
			if err := pod.Keys.store.write(t.Context(), entries); (err == nil) != c.used {
				t.Errorf("creating the Secret: %v", err)
			}
			store(entries)
			pod.Keys.read(t.Context())
			if used, warns := len(pod.Keys.Stored()) > 0, strings.Contains(pod.Keys.problem(), "grants update"); used != c.used || warns == c.used {
				t.Errorf("the keys are used: %t, with the problem %q", used, pod.Keys.problem())
			}
			pod.Modules.read(t.Context())
			if !pod.Modules.Stored().equal(entries) {
				t.Errorf("another section is not used: %s", pod.Modules.problem())
			}
		})
	}
}

func TestOneNamespaceCannotFillTheSecret(t *testing.T) {
	entries := Entries{"quiet/a": noise(0, 60<<10)}
	for i := range byte(40) {
		entries[fmt.Sprint("noisy/", i)] = noise(i+1, 50<<10)
	}
	kept, omitted := store{secrets: make([]secretdata.Secret, 1)}.fit(entries)
	if kept["quiet/a"].Data == nil || len(kept) != 17 || len(omitted) != 24 || len(pack(kept)) > chunkSize {
		t.Errorf("kept %d entries in %d bytes, and omitted %v", len(kept), len(pack(kept)), omitted)
	}
}

func TestReleasedLeaseListsItsKindsAndPools(t *testing.T) {
	fixtures, err := filepath.Glob("../../../../testdata/state-*/lease.json")
	if err != nil || len(fixtures) == 0 {
		t.Fatalf("got the fixtures %q, %v", fixtures, err)
	}
	for _, fixture := range fixtures {
		release := filepath.Base(filepath.Dir(fixture))
		pools := []string{""}
		if release == "state-0fa94501" {
			pools = append(pools, "internal")
		}
		t.Run(release, func(t *testing.T) { testReleasedLease(t, fixture, pools) })
	}
}

func testReleasedLease(t *testing.T, fixture string, wantPools []string) {
	var lease coordinationv1.Lease
	text, err := os.ReadFile(fixture)
	if err := errors.Join(err, json.Unmarshal(text, &lease)); err != nil {
		t.Fatal(err)
	}
	r := join(t, "new", "")
	if _, err := r.leases.Create(t.Context(), &lease, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	members, err := Members(t.Context(), r.leases)
	i := slices.IndexFunc(members, func(m Member) bool { return m.lease == lease.Name })
	if i < 0 || !slices.Contains(members[i].Kinds, "services") || members[i].ConfigHash == "" {
		t.Fatalf("got %+v, %v", members, err)
	}
	pools := slices.Sorted(maps.Keys(ConnectedPools(Status{}, []Status{members[i].Status})))
	if !slices.Equal(pools, wantPools) {
		t.Errorf("got the pools %q, want %q", pools, wantPools)
	}
	// The Leases of two releases can have the same name.
	if err := r.leases.Delete(t.Context(), lease.Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
}
