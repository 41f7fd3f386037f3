package fleet

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// staleMethod returns whether the replica's configuration may be older than that of another replica.
const staleMethod = "/chancery.fleet.v1.Fleet/IsStale"

// StaleHandler is the server side of Client.LeaveStaleReplicas, and passes other methods to next.
func StaleHandler(isStale func() bool, next grpc.StreamHandler) grpc.StreamHandler {
	return func(server any, stream grpc.ServerStream) error {
		if method, _ := grpc.MethodFromServerStream(stream); method != staleMethod {
			return next(server, stream)
		}
		return stream.SendMsg(wrapperspb.Bool(isStale()))
	}
}

type replicaState int

const (
	// replicaUnknown is the state of a replica that does not respond.
	replicaUnknown replicaState = iota
	replicaStale
	replicaCurrent
)

func fetchState(ctx context.Context, conn *grpc.ClientConn) replicaState {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var isStale wrapperspb.BoolValue
	err := conn.Invoke(ctx, staleMethod, &emptypb.Empty{}, &isStale)
	switch {
	case err != nil:
		return replicaUnknown
	case isStale.Value:
		return replicaStale
	}
	return replicaCurrent
}

// LeaveStaleReplicas looks for a current replica whenever the connected one is stale, until ctx ends. The streams stay open in the
// meantime, because a stale replica still sends JWT keys and Consul's endpoints.
func (c *Client) LeaveStaleReplicas(ctx context.Context) {
	previous := replicaUnknown
	for delay.Sleep(ctx, time.Second) {
		state := fetchState(ctx, c.conn.Load())
		if state == replicaStale {
			if previous != replicaStale {
				c.Log.Warn("the control plane replica is stale; looking for a current one", "address", c.Address)
			}
			c.tryAnotherReplica(ctx)
		}
		previous = state
	}
}

// tryAnotherReplica opens a connection, for which the Service picks any replica, and moves to it if that replica is current.
func (c *Client) tryAnotherReplica(ctx context.Context) {
	candidate, err := c.connect()
	if err != nil {
		return // Open has accepted the same address.
	}
	if fetchState(ctx, candidate) != replicaCurrent {
		candidate.Close()
		return
	}
	c.Log.Info("moving to a current control plane replica", "address", c.Address)
	c.conn.Swap(candidate).Close()
}
