package problem

import "github.com/chancery-gateway/chancery/snapshot"

// CodeNoReviews is reported by the pods, and by the commands that read their Leases.
var CodeNoReviews = snapshot.Notice.Code("CH-RUN-050", "The admission webhook gets no reviews",
	"The pods serve the admission webhook, but its ValidatingWebhookConfiguration is missing, or a clientConfig has a fixed path. "+
		"The API server then stores every object, or rejects each with failurePolicy: Fail. Rules with onDeny: report and "+
		"maxWithdrawnPercent stop no edit. Each pod replaces the path /webhooks/admission or /webhooks/mutation once.",
	"Apply the chart or install.yaml again, and remove path from each clientConfig that you write yourself. To run without the webhook, "+
		"unset --webhook-address.")

// NoReviews returns the warning for a reason.
func NoReviews(reason string) snapshot.Diagnostic {
	return NoReviewsWithMessage("the admission webhook gets no reviews, because " + reason)
}

// NoReviewsWithMessage restores a warning of NoReviews from its message.
func NoReviewsWithMessage(message string) snapshot.Diagnostic {
	return snapshot.Diagnostic{Severity: snapshot.Warning, Code: CodeNoReviews, Message: message,
		Help: "apply the chart or install.yaml again, and omit path in each clientConfig that you write yourself"}
}
