package jolokia

import (
	"strconv"

	"hopwire/internal/web/mbean"
)

// object is a JSON object. The value of a response is a tree of objects, lists ([]any), object
// names and scalars.
type object = map[string]any

// extract follows an inner path into a value. A * keeps its level and applies the rest of the path
// to each element.
func extract(value any, path []string) (result any, found bool) {
	if len(path) == 0 {
		return value, true
	}
	step, rest := path[0], path[1:]
	switch value := value.(type) {
	case mbean.ObjectName:
		return extract(object{"objectName": value.Format(true)}, path)
	case object:
		if element, ok := value[step]; ok {
			return extract(element, rest)
		}
		if step == "*" {
			kept := object{}
			for name, element := range value {
				if x, ok := extract(element, rest); ok {
					kept[name] = x
				}
			}
			return kept, len(kept) > 0
		}
	case []any:
		if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(value) {
			return extract(value[i], rest)
		}
		if step == "*" {
			var kept []any
			for _, element := range value {
				if x, ok := extract(element, rest); ok {
					kept = append(kept, x)
				}
			}
			return kept, len(kept) > 0
		}
	}
	return nil, false
}

// truncate applies maxDepth and maxCollectionSize to a value at the given depth. What is too deep
// becomes a string.
func (o *options) truncate(value any, depth int) any {
	if o.maxDepth == 0 && o.maxCollection == 0 {
		return value
	}
	tooDeep := o.maxDepth > 0 && depth >= o.maxDepth
	switch value := value.(type) {
	case mbean.ObjectName:
		if tooDeep {
			return value.String()
		}
	case object:
		if tooDeep {
			return mbean.JSONText(value)
		}
		out := make(object, len(value))
		for name, element := range value {
			out[name] = o.truncate(element, depth+1)
		}
		return out
	case []any:
		if tooDeep {
			return mbean.JSONText(value)
		}
		if o.maxCollection > 0 {
			value = value[:min(len(value), o.maxCollection)]
		}
		out := make([]any, len(value))
		for i, element := range value {
			out[i] = o.truncate(element, depth+1)
		}
		return out
	}
	return value
}
