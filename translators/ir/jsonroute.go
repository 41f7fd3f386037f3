package ir

// Routes are most of a program, so this file writes the fields that every route has without reflection.
// TestWriteJSONWritesEveryFieldOfARoute fails if a field is missing here.

func (b *jsonWriter) route(r *Route) {
	if r == nil {
		b.literal("null")
		return
	}
	b.text(`{"name":`, r.Name)
	b.text(`,"match":{"pathKind":`, string(r.Match.PathKind))
	b.text(`,"path":`, r.Match.Path)
	b.valueIf(r.Match.IgnoreCase, `,"ignoreCase":`, true)
	b.valueIf(len(r.Match.Headers) > 0, `,"headers":`, &r.Match.Headers)
	b.valueIf(len(r.Match.Query) > 0, `,"query":`, &r.Match.Query)
	b.valueIf(r.Match.Fraction != nil, `,"fraction":`, r.Match.Fraction)
	b.literal("}")
	b.valueIf(r.Forward != nil, `,"forward":`, r.Forward)
	b.valueIf(r.Redirect != nil, `,"redirect":`, r.Redirect)
	b.valueIf(r.Direct != nil, `,"direct":`, r.Direct)
	b.valueIf(r.RequestHeaders.Add != nil || r.RequestHeaders.Remove != nil, `,"requestHeaders":`, &r.RequestHeaders)
	b.valueIf(r.ResponseHeaders.Add != nil || r.ResponseHeaders.Remove != nil, `,"responseHeaders":`, &r.ResponseHeaders)
	b.valueIf(r.DropUnderscores, `,"dropUnderscores":`, true)
	b.valueIf(r.CORS != nil, `,"cors":`, r.CORS)
	b.valueIf(r.LogLevel != "", `,"logLevel":`, &r.LogLevel)
	if r.Own {
		b.literal(`,"own":true`)
	}
	b.valueIf(len(r.Filters) > 0, `,"filters":`, r.Filters)
	b.valueIf(len(r.Features) > 0, `,"features":`, &r.Features)
	b.literal(`,"origins":`)
	if o := r.Origins; len(o) == 1 && o[0].Group != "" && o[0].Namespace != "" {
		b.text(`[{"group":`, o[0].Group)
		b.text(`,"kind":`, o[0].Kind)
		b.text(`,"namespace":`, o[0].Namespace)
		b.text(`,"name":`, o[0].Name)
		b.literal("}]")
	} else {
		b.value(&r.Origins)
	}
	b.literal("}")
}

func (b *jsonWriter) valueIf(present bool, prefix string, v any) {
	if present {
		b.literal(prefix)
		b.value(v)
	}
}

// text writes the prefix and a JSON string. The encoder writes those that may need an escape.
func (b *jsonWriter) text(prefix, s string) {
	for _, c := range []byte(s) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			b.valueIf(true, prefix, s)
			return
		}
	}
	opened := append(append(b.out.AvailableBuffer(), prefix...), '"')
	b.out.Write(append(append(opened, s...), '"'))
}
