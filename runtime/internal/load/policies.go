package load

import (
	"context"
	"fmt"
	"os"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

// Remote returns the settings for registries and HTTP sources.
func Remote(s *settings.Settings) (supply.Remote, error) {
	r := supply.Remote{TokenFile: s.PolicyTokenFile, PullSecretFile: s.PolicyPullSecretFile}
	if s.SourceCA != "" {
		text, err := os.ReadFile(s.SourceCA)
		if err != nil {
			return r, fmt.Errorf("--source-ca: %w", err)
		}
		r.CA = string(text)
	}
	return r, nil
}

// PolicyKey reads the key that verifies policy signatures. It returns nil if none is set.
func PolicyKey(s *settings.Settings) (*supply.Key, error) {
	if s.PolicyKey == "" {
		return nil, nil
	}
	text, err := os.ReadFile(s.PolicyKey)
	if err != nil {
		return nil, fmt.Errorf("--policy-key: %w", err)
	}
	return &supply.Key{ID: s.PolicyKeyID, PEM: string(text), File: s.PolicyKey, Scope: s.PolicyKeyScope}, nil
}

// Policies reads policy sources once.
func Policies(ctx context.Context, s *settings.Settings, sources []string) (*policies.Supply, error) {
	key, err := PolicyKey(s)
	if err != nil {
		return nil, err
	}
	remote, err := Remote(s)
	if err != nil {
		return nil, err
	}
	read, err := remote.Read(ctx, sources, key)
	if err != nil {
		return nil, fmt.Errorf("--policies: %w", err)
	}
	return read, nil
}
