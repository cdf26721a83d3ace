//go:build tools

// The suite of ClusterNetworkPolicy brings its own test program, which build.sh
// compiles. These imports keep what that needs in go.mod.
package conformance

import (
	_ "sigs.k8s.io/controller-runtime/pkg/client/config"
	_ "sigs.k8s.io/network-policy-api/conformance/tests"
)
