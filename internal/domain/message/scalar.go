package message

import "strconv"

// ScalarTypes lists the types that ParseScalar knows, for an error message.
const ScalarTypes = "string, boolean, byte, short, int, long, float or double"

// ScalarType returns Java's name for the type of a property's value, or "" if it is not one of
// ScalarTypes.
func ScalarType(value any) string {
	switch value.(type) {
	case string:
		return "string"
	case bool:
		return "boolean"
	case int8:
		return "byte"
	case int16:
		return "short"
	case int32:
		return "int"
	case int64:
		return "long"
	case float32:
		return "float"
	case float64:
		return "double"
	}
	return ""
}

// ParseScalar parses the text of a property's value. An empty type is string.
func ParseScalar(javaType, text string) (value any, err error) {
	var n int64
	var f float64
	switch javaType {
	case "", "string":
		value = text
	case "boolean":
		value, err = strconv.ParseBool(text)
	case "byte":
		n, err = strconv.ParseInt(text, 10, 8)
		value = int8(n)
	case "short":
		n, err = strconv.ParseInt(text, 10, 16)
		value = int16(n)
	case "int":
		n, err = strconv.ParseInt(text, 10, 32)
		value = int32(n)
	case "long":
		value, err = strconv.ParseInt(text, 10, 64)
	case "float":
		f, err = strconv.ParseFloat(text, 32)
		value = float32(f)
	case "double":
		value, err = strconv.ParseFloat(text, 64)
	default:
		return nil, Errorf(IllegalState, "the type must be %s", ScalarTypes)
	}
	if err != nil {
		return nil, Errorf(IllegalState, "%.80q is not a value of type %s", text, javaType)
	}
	return value, nil
}
