package spring

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// variable returns one of Spring's own maps, a bean that holds properties, or a constant bean.
func (p *parser) variable(name string) value {
	d := p.doc
	switch name {
	case "systemProperties":
		return value{kind: object, get: d.systemProperty}
	case "systemEnvironment":
		return value{kind: object, get: d.env.LookupEnv}
	case "environment":
		return value{kind: object, get: d.environment}
	}
	n := d.Named(name)
	if n == nil || d.resolver == nil {
		return unsupported
	}
	if constant, ok := d.Constant(n); ok {
		v, err := d.resolver.resolve(constant, n.Pos)
		if err != nil || strings.Contains(v, "#{") {
			return unsupported
		}
		if class := n.Get("class"); class == "java.lang.Integer" || class == "java.lang.Long" {
			return parseNumber(v)
		}
		return textValue(v)
	}
	properties := d.propertiesOf(n)
	if properties == nil {
		return unsupported
	}
	return value{kind: object, get: func(key string) (string, bool) {
		v, ok := properties[key]
		return v, ok
	}}
}

func parseNumber(s string) value {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return unsupported
	}
	return numberValue(n)
}

// firstError returns the error of the first value that failed, or is null because a name is unset.
func firstError(values ...value) error {
	for _, v := range values {
		if v.err != nil {
			return v.err
		}
		if v.kind == null && v.text != "" {
			return fmt.Errorf("the expression #{...} needs %s, which is not set", v.text)
		}
	}
	return nil
}

func (p *parser) call(of value, method string, arguments []value) value {
	if err := firstError(append(arguments, of)...); err != nil {
		return value{err: err}
	}
	signature := fmt.Sprintf("%s/%d", method, len(arguments))
	switch {
	case of.kind == text:
		return callText(of.text, signature, arguments)
	case of.kind != object:
		return unsupported
	case of.get != nil:
		return callMap(of.get, signature, arguments)
	}
	switch of.text + "." + signature {
	case "System.getenv/1":
		return callMap(p.doc.env.LookupEnv, "get/1", arguments)
	case "System.getenv/0":
		return p.variable("systemEnvironment")
	case "System.getProperty/1", "System.getProperty/2":
		return callMap(p.doc.systemProperty, signature, arguments)
	case "Integer.parseInt/1", "Integer.valueOf/1", "Long.parseLong/1", "Long.valueOf/1":
		return parseNumber(arguments[0].text)
	case "java.net.InetAddress.getLocalHost/0":
		return value{kind: object, text: "localHost"}
	case "localHost.getHostName/0":
		name, err := os.Hostname()
		return value{kind: text, text: name, err: err}
	}
	return unsupported
}

func callMap(get func(string) (string, bool), signature string, arguments []value) value {
	if len(arguments) == 0 {
		return unsupported
	}
	v, found := get(arguments[0].text)
	fallback := value{text: arguments[0].text}
	switch signature {
	case "containsKey/1":
		return boolValue(found)
	case "getProperty/2", "getOrDefault/2":
		fallback = arguments[1]
	case "get/1", "getProperty/1":
	default:
		return unsupported
	}
	if found {
		return textValue(v)
	}
	return fallback
}

func callText(s, signature string, arguments []value) value {
	switch signature {
	case "toLowerCase/0":
		return textValue(strings.ToLower(s))
	case "toUpperCase/0":
		return textValue(strings.ToUpper(s))
	case "trim/0":
		return textValue(strings.TrimSpace(s))
	case "isEmpty/0":
		return boolValue(s == "")
	case "equals/1":
		return boolValue(s == arguments[0].text)
	case "replace/2":
		old, with := arguments[0].text, arguments[1].text
		if strings.Count(s, old)*len(with) <= maxValueBytes {
			return textValue(strings.ReplaceAll(s, old, with))
		}
	}
	return unsupported
}

func operate(a value, op string, b value) value {
	switch op {
	case "or", "||", "and", "&&":
		if decided := strconv.FormatBool(op == "or" || op == "||"); a.text == decided {
			return a
		}
		if a.kind != boolean {
			return unsupported
		}
		return b
	case "==", "eq", "!=", "ne":
		if err := cmp.Or(a.err, b.err); err != nil {
			return value{err: err}
		}
		same := a.kind == b.kind && (a.kind == null || a.text == b.text)
		return boolValue(same == (op == "==" || op == "eq"))
	}
	if err := firstError(a, b); err != nil {
		return value{err: err}
	}
	switch {
	case a.kind == number && b.kind == number:
		x, _ := strconv.ParseInt(a.text, 10, 64)
		y, _ := strconv.ParseInt(b.text, 10, 64)
		return calculate(x, op, y)
	case op == "+" && (a.kind == text || b.kind == text) && a.kind != object && b.kind != object &&
		len(a.text)+len(b.text) <= maxValueBytes:
		return textValue(a.text + b.text)
	}
	return unsupported
}

func calculate(x int64, op string, y int64) value {
	switch op {
	case "+":
		return numberValue(x + y)
	case "-":
		return numberValue(x - y)
	case "*":
		return numberValue(x * y)
	case "<", ">=":
		return boolValue(x < y == (op == "<"))
	case ">", "<=":
		return boolValue(x > y == (op == ">"))
	}
	switch {
	case y == 0:
		return value{err: errDivision}
	case op == "/":
		return numberValue(x / y)
	}
	return numberValue(x % y)
}
