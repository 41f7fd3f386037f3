package ir

// ClearText is the choice of a route's author about plain HTTP. Without one, a route that is also served over HTTPS redirects clear
// text if it has a password or a login.
type ClearText uint8

// The choices, from the least to the most strict.
const (
	ClearTextAllowed ClearText = iota + 1
	ClearTextForbidden
	// ClearTextForbiddenElsewhere also holds without a certificate of the route, because the controller of its adopted class has one.
	ClearTextForbiddenElsewhere
)

// IsForbidden reports whether the author wants no clear text.
func (c ClearText) IsForbidden() bool { return c >= ClearTextForbidden }

// ClaimedProtoHeader holds the client's x-forwarded-proto on a chain with KeepsClaimedProto. Backends do not receive it.
const ClaimedProtoHeader = "x-chancery-claimed-proto"
