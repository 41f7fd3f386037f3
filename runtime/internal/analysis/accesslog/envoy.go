package accesslog

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// textMarker starts a line of the Text format.
const textMarker = "ACCESS ["

// parseText reads: ACCESS [TIME] "METHOD PATH PROTOCOL" STATUS FLAGS RECEIVED SENT DURATION TIME "XFF" "AGENT" "ID" "HOST" "ENDPOINT"
func parseText(text string) (Line, error) {
	start, text, _ := strings.Cut(text, `] "`)
	words := strings.SplitN(text, " ", 10)
	if len(words) != 10 || !strings.HasSuffix(text, `"`) {
		return Line{}, errOtherLine
	}
	quoted := strings.Split(strings.TrimPrefix(strings.TrimSuffix(words[9], `"`), `"`), `" "`)
	status, err := strconv.ParseUint(words[3], 10, 16)
	if len(quoted) != 5 || err != nil {
		return Line{}, errOtherLine
	}
	var l Line
	l.Exchange = Exchange{Method: orEmpty(words[0]), Target: words[1], LogsQuery: hasQuery(words[1]), Status: uint32(status), BodyBytes: number(words[5]),
		ForwardedFor: orEmpty(quoted[0]), Host: orEmpty(quoted[3]), Protocol: strings.TrimSuffix(words[2], `"`)}
	l.Headers = []Header{{"user-agent", orEmpty(quoted[1])}}
	l.Time = parseTime(time.RFC3339, start[strings.LastIndexByte(start, '[')+1:])
	l.setHandling(words[4], orEmpty(quoted[4]))
	return l, nil
}

// hasQuery reports whether a line shows its query. The default formats omit it, but a written one or an earlier release's may not.
func hasQuery(target string) bool { return strings.Contains(target, "?") }

// scalar is a JSON value of any type. Envoy's JSON logs differ in whether they quote numbers, and write null or "-" for no value.
type scalar struct {
	text      string
	isPresent bool
	// isObject is set if a log pipeline has replaced the value with its parts.
	isObject bool
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (s *scalar) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	s.isPresent = true
	if kind := d.PeekKind(); kind != '"' && kind != '0' {
		s.isObject = kind == '{'
		return d.SkipValue()
	}
	token, err := d.ReadToken()
	if err == nil {
		s.text = orEmpty(token.String())
	}
	return err
}

// jsonLine has the fields of both JSON formats.
type jsonLine struct {
	Method        scalar `json:"method"`
	Path          scalar `json:"path"`
	BytesReceived scalar `json:"bytes_received"`
	Reason        scalar `json:"reason"`
	Protocol      scalar `json:"protocol"`
	UserAgent     scalar `json:"user_agent"`

	// These belong to traffic attribution.
	Time       scalar `json:"time"`
	Host       scalar `json:"host"`
	Port       scalar `json:"port"`
	ServerName scalar `json:"server_name"`
	Client     scalar `json:"client"`
	Status     scalar `json:"status"`
	Flags      scalar `json:"flags"`
	Cluster    scalar `json:"cluster"`
	Endpoint   scalar `json:"endpoint"`
	Namespace  scalar `json:"namespace"`
	RouteKind  scalar `json:"route_kind"`
	RouteName  scalar `json:"route_name"`
	Filter     scalar `json:"filter"`
	Rejection  struct {
		Guard string `json:"guard"`
	} `json:"rejection"`

	// These belong to the JSON format.
	StartTime           scalar `json:"start_time"`
	Authority           scalar `json:"authority"`
	LocalAddress        scalar `json:"downstream_local_address"`
	RemoteAddress       scalar `json:"downstream_remote_address"`
	RequestedServerName scalar `json:"requested_server_name"`
	ForwardedFor        scalar `json:"x_forwarded_for"`
	ResponseCode        scalar `json:"response_code"`
	ResponseFlags       scalar `json:"response_flags"`
	UpstreamCluster     scalar `json:"upstream_cluster"`
	UpstreamHost        scalar `json:"upstream_host"`

	// VirtualHost identifies the JSON format in the documentation of ingress-nginx.
	VirtualHost scalar `json:"vhost"`
}

var errEnvoyFields = errors.New(`the line is an Envoy log in JSON, but lacks the key "authority" or "path"`)

func parseJSON(text string) (Line, error) {
	var j jsonLine
	// Envoy copies the bytes of a header such as User-Agent.
	if json.Unmarshal([]byte(text), &j, jsontext.AllowInvalidUTF8(true)) != nil {
		return Line{}, errOtherLine
	}
	var l Line
	l.Exchange = Exchange{Method: j.Method.text, Target: j.Path.text, BodyBytes: number(j.BytesReceived.text), AsksUpgrade: j.Reason.text == "upgrade_failed"}
	l.Protocol = j.Protocol.text
	l.Time = parseTime(time.RFC3339, cmp.Or(j.StartTime.text, j.Time.text))
	if j.UserAgent.isPresent && !j.UserAgent.isObject {
		l.Headers = []Header{{"user-agent", j.UserAgent.text}}
	}
	switch {
	case j.Client.isPresent && j.Port.isPresent && j.Flags.isPresent:
		j.readAttribution(&l)
	case j.ResponseCode.isPresent && j.ResponseFlags.isPresent && j.UpstreamHost.isPresent:
		hasURL := j.Authority.isPresent && j.Path.isPresent
		if l.Method != "" && !hasURL { // such as the format of Envoy Gateway
			return Line{}, errEnvoyFields
		}
		j.readEnvoyFields(&l)
	case j.Client.isPresent && j.Port.isPresent && !j.Method.isPresent: // a failed TLS handshake
		return Line{}, errNoRequest
	case j.VirtualHost.isPresent:
		return Line{}, errNginxJSON
	default:
		return Line{}, errOtherLine
	}
	if l.ServerName != "" {
		l.Scheme = "https"
	}
	return l, nil
}

func (j *jsonLine) readAttribution(l *Line) {
	l.Host, l.ServerName, l.Port = j.Host.text, j.ServerName.text, uint32(number(j.Port.text))
	l.Client, l.Status, l.Cluster = address(j.Client.text), uint32(number(j.Status.text)), j.Cluster.text
	if j.RouteName.text != "" {
		l.Route = j.RouteKind.text + "/" + j.Namespace.text + "/" + j.RouteName.text
	}
	l.setHandling(j.Flags.text, j.Endpoint.text)
	l.Guard = cmp.Or(j.Rejection.Guard, l.Guard)
	if j.Filter.text == "chancery.forwarded_proto" { // The client has sent a header that only a trusted proxy may send.
		l.Handling = Aborted
	}
}

func (j *jsonLine) readEnvoyFields(l *Line) {
	l.Host = j.Authority.text
	l.ServerName = j.RequestedServerName.text
	l.LogsQuery = hasQuery(l.Target)
	l.ForwardedFor, l.Status, l.Cluster = j.ForwardedFor.text, uint32(number(j.ResponseCode.text)), j.UpstreamCluster.text
	if local, err := netip.ParseAddrPort(j.LocalAddress.text); err == nil {
		l.Port = uint32(local.Port())
	}
	if l.ForwardedFor == "" {
		l.Client = address(j.RemoteAddress.text)
	}
	l.setHandling(j.ResponseFlags.text, j.UpstreamHost.text)
}

// setHandling interprets Envoy's response flags.
func (l *Line) setHandling(flags, endpoint string) {
	flag, _, _ := strings.Cut(orEmpty(flags), ",")
	switch {
	case endpoint != "":
		l.Handling = Forwarded
	case flag == "UAEX":
		l.Guard = "externalAuth,authService"
	case strings.HasPrefix(flag, "U"): // such as UH, for no healthy upstream
		l.Handling = Forwarded
	case flag == "RL":
		l.Handling = Limited
	case flag == "NR", flag == "NC": // no route, no cluster
	case flag != "", isMalformed(l.Status):
		l.Handling = Aborted
	}
}

// number returns 0 for an absent value. A log pipeline can rewrite 200 as 200.0.
func number(text string) int64 {
	if text == "" { // ParseFloat would allocate an error.
		return 0
	}
	n, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return 0
	}
	return int64(n)
}
