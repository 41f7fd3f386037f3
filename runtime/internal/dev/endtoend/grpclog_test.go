package endtoend

import (
	"fmt"
	"maps"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	grpcstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestLevelErrorsLogsFailedGRPCCalls(t *testing.T) {
	t.Parallel()
	// The name of a call's service selects its route and its outcome. The status of "late" is in the trailers.
	results := map[string]codes.Code{"ok": codes.OK, "early": codes.Internal, "late": codes.DataLoss, "denied": codes.PermissionDenied}
	method := grpc.StreamDesc{StreamName: "M", ServerStreams: true, Handler: func(name any, stream grpc.ServerStream) error {
		if name != "early" {
			_ = stream.SendMsg(&emptypb.Empty{}) // The client checks the result.
		}
		return grpcstatus.Error(results[name.(string)], "")
	}}
	var routes string
	port := grpcServer(t, func(server *grpc.Server) {
		for name := range results {
			server.RegisterService(&grpc.ServiceDesc{ServiceName: name, HandlerType: new(any), Streams: []grpc.StreamDesc{method}}, name)
			routes = join(routes, gatewayRoute("GRPCRoute", name, "", "http", "rules: [{matches: [{method: {service: "+name+"}}], "+toWeb+"}]"))
		}
	})
	for name, c := range map[string]struct {
		settings string
		flags    []string
	}{
		"the installation's level": {settings: inPlatformNamespace(defaultsMap("accessLog: {format: JSON, level: Errors}", ""))},
		"a route's level": {flags: []string{"--traffic-attribution"}, settings: join(inPlatformNamespace(defaultsMap(routeLevels, "")),
			policyOn("level", "GRPCRoute/ok GRPCRoute/early GRPCRoute/late GRPCRoute/denied HTTPRoute/page", onlyErrors))},
	} {
		t.Run(name, func(t *testing.T) {
			onBothEnvoys(t, func(t *testing.T, args ...string) {
				s := guardedSite{t, porttest.Free(t, 2)}
				site := join(s.listeners(), patientModule, c.settings, routes, service("web", &backend{port: port}),
					service("pages", newBackend(t, "pages", nil)), routeOfEachKind("page", "pages"), policyOn("office", "GRPCRoute/denied", officeOnly))
				testenv.Envoy(t)
				g := &gateway{t: t, dir: t.TempDir(), state: t.TempDir(), log: &buffer{}, keepsAccessLog: true}
				g.write("site.yaml", site)
				g.run(append(args, c.flags...)...)
				s.await("/page", 200)
				client, err := grpc.NewClient(fmt.Sprint("127.0.0.1:", s.ports[1]), grpc.WithTransportCredentials(insecure.NewCredentials()))
				if err != nil {
					t.Fatal(err)
				}
				defer client.Close()
				s.get("HTTPRoute", "/page/ok")
				for _, name := range []string{"ok", "early", "late", "denied"} {
					if err := client.Invoke(t.Context(), "/"+name+"/M", &emptypb.Empty{}, &emptypb.Empty{}); grpcstatus.Code(err) != results[name] {
						t.Fatalf("the call %s returns %v", name, err)
					}
				}
				s.get("HTTPRoute", "/unrouted")

				want := map[string]string{"/early/M": "13", "/late/M": "15", "/denied/M": "7", "/unrouted": ""}
				for path := range want {
					g.logged("path", path)
				}
				got := map[string]string{}
				for _, line := range g.accessLog() {
					got[line["path"]] = line["grpc_status"]
				}
				delete(got, "/page") // Only the route of one kind has the level.
				if !maps.Equal(got, want) {
					t.Errorf("the log has the gRPC statuses %v, want %v", got, want)
				}
			})
		})
	}
}
