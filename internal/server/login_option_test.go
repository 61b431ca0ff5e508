package server

import (
	"errors"
	"reflect"
	"testing"

	"hopwire/internal/config"
)

func TestTheLoginOptionReplacesTheStockUserAndKeepsItsGroups(t *testing.T) {
	const file = `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false">
	  <plugins><simpleAuthenticationPlugin><users>
	    <authenticationUser username="system" password="manager" groups="admins"/>
	    <authenticationUser username="ann" password="a" groups="users"/>
	  </users></simpleAuthenticationPlugin></plugins></broker>`
	s, err := Parse("a.xml", file, Options{User: "app", Password: "p"})
	if err != nil {
		t.Fatal(err)
	}
	want := []config.User{
		{Pos: config.Pos{File: "a.xml", Line: 4, Col: 6}, Name: "ann", Password: "a",
			Groups: []string{"users"}},
		{Name: "app", Password: "p", Groups: []string{"admins"}}}
	if got := s.config.Broker().Auth.Users; !reflect.DeepEqual(got, want) {
		t.Errorf("the users are %v, want %v", got, want)
	}
	if _, err := Parse("a.xml", file, Options{User: "app"}); !errors.Is(err, ErrRefused) {
		t.Errorf("a user without a password: %v", err)
	}
}
