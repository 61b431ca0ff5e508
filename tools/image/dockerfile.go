package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// lastStage returns the settings of a Dockerfile's stage FROM scratch. It reads only the forms that
// our Dockerfile has, and fails on others, so that the two images cannot differ unnoticed.
func lastStage(text string) (v1.Config, error) {
	c := v1.Config{Labels: map[string]string{}, Volumes: map[string]struct{}{},
		ExposedPorts: map[string]struct{}{}}
	_, stage, found := strings.Cut(text, "\nFROM scratch\nCOPY --from=build /image /\n")
	if !found {
		return c, errors.New("there is no stage that copies /image to scratch")
	}
	for line := range strings.Lines(stage) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if err := apply(&c, line); err != nil {
			return c, fmt.Errorf("%s: %w", line, err)
		}
	}
	return c, nil
}

func apply(c *v1.Config, line string) error {
	instruction, rest, _ := strings.Cut(line, " ")
	switch instruction {
	case "ENTRYPOINT":
		return json.Unmarshal([]byte(rest), &c.Entrypoint)
	case "CMD":
		return json.Unmarshal([]byte(rest), &c.Cmd)
	case "HEALTHCHECK":
		c.Healthcheck = &v1.HealthConfig{}
		return healthCheck(c.Healthcheck, rest)
	}
	if strings.ContainsAny(rest, `$"'\[`) {
		return errors.New("variables, quotes and lists are not supported here")
	}
	for word := range strings.FieldsSeq(rest) {
		switch name, value, isPair := strings.Cut(word, "="); {
		case instruction == "ENV" && isPair:
			c.Env = append(c.Env, word)
		case instruction == "LABEL" && isPair:
			c.Labels[name] = value
		case instruction == "USER":
			c.User = word
		case instruction == "VOLUME":
			c.Volumes[word] = struct{}{}
		case instruction == "EXPOSE":
			c.ExposedPorts[word+"/tcp"] = struct{}{}
		default:
			return errors.New("this instruction is not supported")
		}
	}
	return nil
}

func healthCheck(h *v1.HealthConfig, text string) (err error) {
	options, command, _ := strings.Cut(text, "CMD ")
	times := map[string]*time.Duration{"--interval": &h.Interval, "--timeout": &h.Timeout,
		"--start-period": &h.StartPeriod}
	for option := range strings.FieldsSeq(options) {
		name, value, _ := strings.Cut(option, "=")
		if times[name] == nil {
			return fmt.Errorf("%s is not supported", name)
		}
		if *times[name], err = time.ParseDuration(value); err != nil {
			return err
		}
	}
	err = json.Unmarshal([]byte(command), &h.Test)
	h.Test = append([]string{"CMD"}, h.Test...)
	return err
}
