package golden

import (
	"encoding/base64"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// FillPlaceholders completes the input of a case with two key pairs in base64, and the first certificate as a quoted string.
func FillPlaceholders(input string) string { return placeholders().Replace(input) }

var placeholders = sync.OnceValue(func() *strings.Replacer {
	encode := base64.StdEncoding.EncodeToString
	cert, key := testenv.Certificate{Names: []string{"*.example.com", "example.com"}}.Issue()
	cert2, key2 := testenv.Certificate{Names: []string{"*.example.net", "example.net"}}.Issue()
	quoted := strconv.Quote(string(cert))
	return strings.NewReplacer("$PEM", quoted, `"$TRUST"`, quoted,
		"$CERT2", encode(cert2), "$KEY2", encode(key2), "$CERT", encode(cert), "$KEY", encode(key))
})

// requestOption matches the flags of `chancery explain` that a line can have. A value extends to the next flag.
var requestOption = regexp.MustCompile(` (-H|--client-address|--as) `)

// ParseRequest reads "METHOD URL OPTIONS" of a line in requests.txt. The headers have the form "NAME: VALUE", and can repeat a name.
func ParseRequest(text string) (request *routetest.Request, headers []string, err error) {
	parts := requestOption.Split(text, -1)
	method, url, _ := strings.Cut(parts[0], " ")
	request = &routetest.Request{Method: method, URL: url}
	for i, option := range requestOption.FindAllStringSubmatch(text, -1) {
		value := strings.Trim(strings.TrimSpace(parts[i+1]), `"`)
		switch option[1] {
		case "-H":
			headers = append(headers, value)
		case "--client-address":
			request.ClientAddress = value
		case "--as":
			if request.As, err = routetest.ParseIdentity(value); err != nil {
				return nil, nil, err
			}
		}
	}
	return request, headers, nil
}
