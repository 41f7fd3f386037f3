package gatewayapi

import "github.com/chancery-gateway/chancery/translators/ir"

func trueCondition(kind, reason, message string) ir.Condition {
	return ir.Condition{Type: kind, True: true, Reason: reason, Message: message}
}

func falseCondition(kind, reason, message string) ir.Condition {
	return ir.Condition{Type: kind, Reason: reason, Message: message}
}

// conditionState is a status condition that is true until fail is called. It keeps the first reason.
type conditionState struct{ reason, message string }

func (d *conditionState) fail(reason, message string) {
	if d.reason == "" {
		d.reason, d.message = reason, message
	}
}

func (d *conditionState) ok() bool { return d.reason == "" }

// condition returns the status condition. trueReason and message apply if it has not failed.
func (d *conditionState) condition(kind, trueReason, message string) ir.Condition {
	if d.reason != "" {
		return falseCondition(kind, d.reason, d.message)
	}
	return trueCondition(kind, trueReason, message)
}
