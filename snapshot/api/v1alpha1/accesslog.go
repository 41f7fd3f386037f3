package v1alpha1

import "encoding/json"

// AccessLog reduces the access log of a route.
type AccessLog struct {
	Level LogLevel `json:"level"`
}

// LogLevel is "All", "Errors" or "Off".
type LogLevel string

// UnmarshalJSON also accepts false, because kubectl and Helm read an unquoted Off as a boolean.
func (l *LogLevel) UnmarshalJSON(text []byte) error {
	if string(text) == "false" {
		*l = "Off"
	} else if json.Unmarshal(text, (*string)(l)) != nil {
		*l = LogLevel(text) // The front end reports it with the valid levels.
	}
	return nil
}
