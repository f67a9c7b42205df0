package script

import (
	"context"

	"clusterctl/ssh"
)

// Interceptor answers a script in place of a node. It may call run to ask the node. Tests use it to record and replay real nodes.
type Interceptor func(node string, c ssh.Command, run func() (ssh.Result, error)) (ssh.Result, error)

type interceptorKey struct{}

// WithInterceptor returns a context in which all scripts pass through an Interceptor.
func WithInterceptor(ctx context.Context, i Interceptor) context.Context {
	return context.WithValue(ctx, interceptorKey{}, i)
}

// Intercept calls the Interceptor of a context, or run if there is none.
func Intercept(ctx context.Context, node string, c ssh.Command, run func() (ssh.Result, error)) (ssh.Result, error) {
	if intercept, isSet := ctx.Value(interceptorKey{}).(Interceptor); isSet {
		return intercept(node, c, run)
	}
	return run()
}
