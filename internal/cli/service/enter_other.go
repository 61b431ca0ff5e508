//go:build !linux

package service

import "errors"

// Enter fails, because only Linux has systemd.
func (*Service) Enter() (leave func() error, err error) { return nil, errors.ErrUnsupported }
