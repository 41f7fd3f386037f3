package gatewayapi

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/internal/ciphers"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/proxies"
)

// This file declares the client settings of Gateways and Ingresses, and validates their values.

// clientField declares one client setting.
type clientField struct {
	into   any
	want   string
	scopes settingScope
	// strictest is the YAML that replaces an invalid value. With "", the inherited value or the default applies.
	strictest string
}

const (
	versions          = "1.0, 1.1, 1.2 or 1.3"
	slashActions      = "Keep, UnescapeAndRedirect or Reject"
	underscoreActions = "Allow, Drop or Reject"
)

var choices = map[string][]string{
	versions:          {"1.0", "1.1", "1.2", "1.3"},
	slashActions:      {"Keep", "UnescapeAndRedirect", "Reject"},
	underscoreActions: {"Allow", "Drop", "Reject"},
}

func (c *clientSettings) fields() map[string]clientField {
	const boolean, count = "true or false", "a whole number, 0 or more"
	const strongestCiphers = "[ECDHE-ECDSA-AES256-GCM-SHA384, ECDHE-RSA-AES256-GCM-SHA384]"
	const top = inGateway | inDefaults
	return map[string]clientField{
		"alpnProtocols":            {&c.alpn, "a list of protocols", top | inListener, ""},
		"bufferLimitBytes":         {&c.limits.bufferBytes, count, top | inPort, ""},
		"ciphers":                  {&c.ciphers, "a list of cipher suites", top | inListener, strongestCiphers},
		"clientAddressHeader":      {&c.header, "a header name", top | inPort, ""},
		"clientValidation":         {&c.validation, validationSyntax, inListener, ""},
		"defaultListener":          {&c.defaultListener, "the name of an HTTPS listener", inGateway, ""},
		"escapedSlashes":           {&c.slashes, slashActions, top | inPort | inListener, "Reject"},
		"forwardClientCertificate": {&c.forwardCertificate, boolean, top | inListener, ""},
		"forwardedHeaders":         {&c.forwardedHeaders, boolean, top | inPort, "true"},
		"headersWithUnderscores":   {&c.underscores, underscoreActions, top | inPort | inListener, "Reject"},
		"healthPath":               {&c.healthPath, "a path", top | inPort, ""},
		"http3":                    {&c.http3, boolean, top | inListener, ""},
		"httpsRedirect":            {&c.httpsRedirect, boolean, top, "true"},
		"idleTimeout":              {&c.limits.idleTimeout, "a duration such as 90s", top | inPort, ""},
		"keepForwardingHeaders":    {&c.KeepForwardingHeaders, boolean, top | inPort, ""},
		"listeners":                {&c.listenerFields, "a mapping of listener names to settings", inGateway, ""},
		"maxRequestHeaders":        {&c.limits.headers, count, top | inPort, ""},
		"maxRequestHeadersKB":      {&c.limits.headersKB, count, top | inPort, ""},
		"maxTLSVersion":            {&c.maxTLS, versions, top | inListener, ""},
		"mergeSlashes":             {&c.MergeSlashes, boolean, top | inPort | inListener, "true"},
		"minTLSVersion":            {&c.minTLS, versions, top | inListener, cmp.Or(c.maxTLS, "1.3")},
		"ports":                    {&c.portFields, "a mapping of port numbers to settings", top, ""},
		"proxyProtocol":            {&c.ProxyProtocol, boolean, top | inPort, ""},
		"removeRequestHeaders":     {&c.removedHeaders, "a list of header names", top | inPort, ""},
		"resetInvalidStreams":      {&c.ResetInvalidStreams, boolean, top | inPort, ""},
		"stripTrailingHostDot":     {&c.StripTrailingHostDot, boolean, top | inPort, ""},
		"tlsTerminatedPorts":       {&c.tlsTerminatedPorts, "a list of port numbers", top, ""},
		"trustedHops":              {&c.TrustedHops, count, top | inPort, ""},
		"trustedProxies":           {&c.ranges, "a list of CIDR ranges", top | inPort, ""},
	}
}

// declaredFields is the table for readers that set no value.
var declaredFields = new(clientSettings).fields()

// With both, IP lists would see the load balancer's address instead of the client's.
var errHTTP3WithProxy = errors.New("http3 cannot be used with proxyProtocol, because Envoy reads no PROXY header over UDP")

// plainPath matches the paths other than "/" that Envoy's normalization leaves as they are.
var plainPath = regexp.MustCompile(`^(/\.?[\w~-][\w.~-]*)+/?$`)

// set replaces one setting. After an error, c is unchanged.
func (c *clientSettings) set(scope settingScope, name string, value yaml.Node) error {
	next := *c
	field, isKnown := next.fields()[name]
	if !isKnown {
		return fmt.Errorf("unknown client setting %q", name)
	}
	if field.scopes&scope == 0 {
		return fmt.Errorf("%s can be set only %s", name, field.scopes)
	}
	reflect.ValueOf(field.into).Elem().SetZero() // Decode would write through a pointer that the Gateway's settings share.
	isUnknownChoice := choices[field.want] != nil && !slices.Contains(choices[field.want], value.Value)
	if value.Decode(field.into) != nil || isUnknownChoice {
		return fmt.Errorf("%s must be %s", name, field.want)
	}
	if err := next.complete(name); err != nil {
		return err
	}
	next.written = append(slices.Clip(c.written), name)
	*c = next
	return nil
}

// complete validates the settings after one has changed, and derives the PortSettings.
func (c *clientSettings) complete(changed string) (err error) {
	switch least := cmp.Or(c.minTLS, "1.2"); {
	case least > cmp.Or(c.maxTLS, "1.3"):
		return fmt.Errorf("maxTLSVersion %s is below minTLSVersion %s", c.maxTLS, least)
	case c.TrustedHops > 0 && len(c.ranges) > 0:
		return errors.New("only one of trustedHops and trustedProxies may be set")
	case c.http3 && c.ProxyProtocol && changed == "http3":
		return errHTTP3WithProxy
	case c.validation == nil && changed == "clientValidation": // An empty value must not admit every client.
		return errors.New("clientValidation must be " + validationSyntax)
	case c.healthPath != "" && !plainPath.MatchString(c.healthPath):
		return errors.New(`healthPath must be a path such as /healthz, with only letters, digits and "-._~" between its slashes`)
	}
	c.RejectEscapedSlashes, c.RedirectEscapedSlashes = c.slashes == "Reject", c.slashes == "UnescapeAndRedirect"
	c.RejectUnderscores, c.DropUnderscores = c.underscores == "Reject", c.underscores == "Drop"
	c.RemoveRequestHeaders = joinHeaderNames(c.removedHeaders)
	c.Limits = c.limits.key()
	c.TrustedProxies, err = proxies.Parse(c.ranges, c.header)
	return cmp.Or(err, c.limits.check(), c.checkProtocols(), c.checkRemovedHeaders(), c.validation.checkNames())
}

// joinHeaderNames returns the same text for lists that differ only in order or case, so that the Gateways of a port agree.
func joinHeaderNames(list []string) string {
	names := strings.Split(strings.ToLower(strings.Join(list, ",")), ",")
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ",")
}

func (c *clientSettings) checkRemovedHeaders() error {
	for _, name := range c.removedHeaders {
		if err := cmp.Or(httptext.CheckHeaderName(name), allowlist.CheckLiteralHeader(name)); err != nil {
			return fmt.Errorf("removeRequestHeaders: %w", err)
		}
	}
	return nil
}

func (c *clientSettings) checkProtocols() error {
	for _, name := range c.alpn {
		if name != "h2" && name != "http/1.1" {
			return fmt.Errorf("%q in alpnProtocols must be h2 or http/1.1", name)
		}
	}
	for _, entry := range c.ciphers {
		if err := ciphers.Check(entry); err != nil {
			return err
		}
	}
	return nil
}
