package gatewayapi

import "github.com/chancery-gateway/chancery/translators/ir"

// The messages of conditions that several kinds have.
const (
	messageProgrammed = "the configuration is sent to Envoy"
	messageResolved   = "all references are resolved"
)

// trueCondition returns a status condition. Gateway API has a string type for the conditions and reasons of each kind.
func trueCondition[Type, Reason ~string](kind Type, reason Reason, message string) ir.Condition {
	return ir.Condition{Type: string(kind), True: true, Reason: string(reason), Message: message}
}

func falseCondition[Type, Reason ~string](kind Type, reason Reason, message string) ir.Condition {
	return ir.Condition{Type: string(kind), Reason: string(reason), Message: message}
}

// conditionState is a status condition that is true until fail is called. It keeps the first reason.
type conditionState struct{ reason, message string }

func (c *conditionState) fail(reason, message string) {
	if c.reason == "" {
		c.reason, c.message = reason, message
	}
}

func (c *conditionState) ok() bool { return c.reason == "" }

// condition returns the status condition. trueReason and message apply if it has not failed.
func (c *conditionState) condition(kind, trueReason, message string) ir.Condition {
	if c.reason != "" {
		return falseCondition(kind, c.reason, c.message)
	}
	return trueCondition(kind, trueReason, message)
}
