package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/test/kit/must"
)

const withPolicyAndUsers = `<destinationPolicy><policyMap><policyEntries>
	<policyEntry queue="orders.>" memoryLimit="2mb"/></policyEntries></policyMap></destinationPolicy>
	<plugins><simpleAuthenticationPlugin><users>
		<authenticationUser username="ann" password="s3cret" groups="shop,desk"/>
	</users></simpleAuthenticationPlugin>
	<authorizationPlugin><map><authorizationMap><authorizationEntries>
		<authorizationEntry queue="orders.>" read="desk" write="shop" admin="ops"/>
		<authorizationEntry queue=">" read="audit"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`

func TestAReaderSeesThePolicyAndThePermissionsOfADestination(t *testing.T) {
	t.Parallel()
	settingsOf := func(b linked, name string) func(context.Context) (any, error) {
		must.OK(t, b.Create(t.Context(), name))
		return func(ctx context.Context) (any, error) {
			return b.DestinationSettings(manage.ReadOnly(ctx), name)
		}
	}
	b := startLinked(t, "b", withPolicyAndUsers, Options{})
	orders := settingsOf(b, "orders.eu")
	b.shows(`"policyFor":"queue://orders.\u003e"`, orders)
	b.shows(`{"name":"memoryLimit","value":"2.0 MiB","isDefault":false`, orders)
	b.shows(`{"unrestricted":false,"read":["audit","desk"],"write":["shop"],"admin":["ops"]}`, orders)
	b.shows(`"read":[],"write":[],"admin":[]`, settingsOf(b, "topic://news"))
	_, err := b.DestinationSettings(t.Context(), "absent")
	if message.KindOf(err) != message.NotFound {
		t.Errorf("an absent queue: %v", err)
	}
	open := startLinked(t, "open", "", Options{})
	open.shows(`"unrestricted":true`, settingsOf(open, "q"))
}

func TestOnlyAnAdministratorListsUsersAndNeverSeesAPassword(t *testing.T) {
	t.Parallel()
	users := filepath.Join(t.TempDir(), "users")
	// The comma in the password of eve makes its second half a role.
	must.OK(t, os.WriteFile(users, []byte("op: s3cret, admin\nviewer: s3cret, user\neve: a,s3cret\n"),
		0o600))
	b := startLinked(t, "b", withPolicyAndUsers,
		Options{HTTP: HTTPOptions{Address: "127.0.0.1:0", Users: users}})
	all := must.Get(b.Users(t.Context()))(t)
	var got string
	for _, u := range all.Items {
		got += fmt.Sprintln(u.Name, u.For, u.Groups, u.HTTPRole)
	}
	if want := "ann clients [desk shop] \neve http [] readOnly\nop http [admin] admin\n" +
		"viewer http [] readOnly\n"; got != want {
		t.Errorf("users:\n%s", got)
	}
	lacks(t, fmt.Sprint(all), "s3cret")
	if _, err := b.Users(manage.ReadOnly(t.Context())); message.KindOf(err) != message.Denied {
		t.Errorf("a reader: %v", err)
	}
}
