package platforms

import (
	"context"

	"github.com/etcdrill/etcdrill/lab/supervisor/compose"
)

// Compose names a cluster in the containers of a Docker engine.
type Compose = compose.Options

// OpenCompose returns nil if the engine has no such cluster. It changes nothing.
func OpenCompose(ctx context.Context, named Compose) (*compose.Cluster, error) {
	return compose.Open(ctx, named)
}
