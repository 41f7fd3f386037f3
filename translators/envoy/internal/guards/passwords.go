package guards

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/internal/credentials"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy checks only {SHA} hashes. For the others, it calls the password verifier of the Chancery process next to it. Their files are
// secrets of the resource set that no Envoy subscribes to, so they are published and stored together with the routes.
const (
	// PasswordVerifierFeature is in the client_features of an Envoy that has a verifier.
	PasswordVerifierFeature = "dev.chancery.password_verifier"
	// PasswordCheckKey is the gRPC metadata key of a PasswordCheck, which is encoded as JSON and then as base64.
	PasswordCheckKey = "x-chancery-check"

	verifierTimeoutMillis = 15_000
	PasswordFilePrefix    = "chancery.passwords/"
)

// PasswordCheck describes a guard to the verifier.
type PasswordCheck struct {
	// File is a key of PasswordFiles.
	File       string `json:"file"`
	Realm      string `json:"realm,omitempty"`
	UserHeader string `json:"userHeader,omitempty"`
	// Mark is set if Envoy checks the file's {SHA} users. The verifier then leaves those and all rejections to Envoy, and sets this
	// key of the dynamic metadata for the requests that it accepts.
	Mark string `json:"mark,omitempty"`
}

// readUsers reads an htpasswd file, or a Secret with one hash for each user, and reports its invalid lines.
func (b *featureBuilder) readUsers(ref ir.SecretRef) credentials.Users {
	data := b.secretData(ref)
	file := data[ref.Key]
	if ref.Key == "" {
		for _, user := range slices.Sorted(maps.Keys(data)) {
			file = fmt.Appendf(file, "%s:%s\n", user, bytes.TrimSpace(data[user]))
		}
	}
	users, problems := credentials.Htpasswd(file)
	if users.Count+len(problems) == 0 {
		problems = []string{"at least one user is required"}
	}
	b.skipEntries(ref, problems, users.Count)
	return users
}

// verifierFilter returns the filter that calls the verifier.
func (b *featureBuilder) verifierFilter(check PasswordCheck) *authzv3.ExtAuthz {
	checks.HeaderValue("realm", &ir.HeaderValue{Name: "www-authenticate", Value: check.Realm}, &b.Errs)
	encoded, _ := json.Marshal(check) // cannot fail for strings
	service := build.GRPCService(checks.VerifierCluster, verifierTimeoutMillis)
	service.InitialMetadata = []*corev3.HeaderValue{{Key: PasswordCheckKey, Value: base64.StdEncoding.EncodeToString(encoded)}}
	return &authzv3.ExtAuthz{
		TransportApiVersion: corev3.ApiVersion_V3,
		Services:            &authzv3.ExtAuthz_GrpcService{GrpcService: service},
		StatPrefix:          "passwords",
		AllowedHeaders:      build.ExactIgnoreCase([]string{"authorization"}),
		FailureModeAllow:    check.Mark != "",
		StatusOnError:       &typev3.HttpStatus{Code: typev3.StatusCode_ServiceUnavailable},
	}
}

func isPasswordFile(r *ir.Resource) bool { return strings.HasPrefix(r.Name, PasswordFilePrefix) }

// PasswordFiles returns the "user:hash" lines that the verifier needs for a set, by the ID of their SecretRef. It is never nil.
func PasswordFiles(set ir.ResourceSet) map[string]string {
	files := map[string]string{}
	for _, r := range set[ir.TypeSecret] {
		if !isPasswordFile(r) {
			continue
		}
		if secret := new(tlsv3.Secret); proto.Unmarshal(r.Value, secret) == nil {
			files[strings.TrimPrefix(r.Name, PasswordFilePrefix)] = string(secret.GetGenericSecret().GetSecret().GetInlineBytes())
		}
	}
	return files
}

// WithoutPasswordFiles returns the part of a set that Envoy can receive.
func WithoutPasswordFiles(set ir.ResourceSet) ir.ResourceSet {
	if slices.ContainsFunc(set[ir.TypeSecret], isPasswordFile) {
		set = maps.Clone(set)
		set[ir.TypeSecret] = slices.DeleteFunc(slices.Clone(set[ir.TypeSecret]), isPasswordFile)
	}
	return set
}
