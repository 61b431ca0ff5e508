// Who can log in to a broker. Only administrators see this page.

import { brokerName, hasPeers } from "../api/live";
import { useAskedBroker, useQuery } from "../api/query";
import type { User, UserPage, UserSource } from "../api/schema";
import { count, plural, sentence } from "../format";
import { param, setParams } from "../route";
import { Badge, Button, Card, Empty, Name, none, PageHeader } from "../ui/basics";
import { type Column, PagedTable, paging, SearchField, Table } from "../ui/table";
import { BrokerSelect, useBrokerNames } from "../ui/view";

const useOf = (row: User | UserSource) => (row.for === "http" ? "Console and API" : "Clients");

const httpRoles: Record<string, string> = {
  admin: "administrator",
  operator: "operator",
  readOnly: "read-only",
  monitor: "figures only",
  none: "no access",
};

const userColumns: Column<User>[] = [
  {
    label: "User",
    kind: "main",
    cell: (row) => (
      <span class="inline">
        <Name text={row.name} />
        {row.httpRole && (
          <Badge tone={row.httpRole === "admin" ? "good" : "plain"}>
            {httpRoles[row.httpRole]}
          </Badge>
        )}
      </span>
    ),
  },
  {
    label: "Groups",
    kind: "wide",
    cell: (row) => (row.groups.length > 0 ? <Name text={row.groups.join(", ")} /> : none),
  },
  { label: "Login for", cell: useOf },
  {
    label: "Source",
    kind: "note",
    cell: (row) => (
      <small>
        <Name text={row.source} />
      </small>
    ),
  },
];

const sourceColumns: Column<UserSource>[] = [
  { label: "Source", kind: "main", cell: (row) => <Name text={row.name} /> },
  { label: "Login for", cell: useOf },
  {
    label: "Users",
    kind: "wide",
    cell: ({ users, unlisted }) => (
      <>
        {users > 0 || !unlisted ? count(users) : <Badge tone="warn">not listed</Badge>}
        <small>{unlisted && <Name text={sentence(unlisted)} />}</small>
      </>
    ),
  },
];

function Groups({ of: { groups, moreGroups } }: { of: UserPage }) {
  if (groups.length === 0) return null;
  return (
    <Card title="Groups">
      <div class="padded inline groups-of-users">
        {groups.map(({ name, users }) => (
          <Button
            key={name}
            kind={name === param("group") ? "primary" : undefined}
            onClick={() => setParams({ group: name === param("group") ? "" : name, offset: 0 })}
          >
            <Name text={name} /> <small>{count(users)}</small>
          </Button>
        ))}
        {moreGroups > 0 && <span class="muted">and {plural(moreGroups, "smaller group")}</span>}
      </div>
    </Card>
  );
}

export function UsersPage() {
  const group = param("group");
  const result = useQuery("users", { search: param("search"), group, ...paging() }, 10_000);
  const sources = result.data?.sources.map((source, i) => ({ ...source, key: String(i) }));
  const brokers = (
    <BrokerSelect
      label="Broker"
      value={useAskedBroker() || brokerName.value}
      names={useBrokerNames()}
      onChange={(at) => setParams({ at, offset: 0 })}
    />
  );
  const tools = (
    <>
      <SearchField label="Search users and groups" />
      {group && (
        <Button icon="close" onClick={() => setParams({ group: "", offset: 0 })}>
          <Name text={`Group ${group}`} />
        </Button>
      )}
    </>
  );
  return (
    <>
      <PageHeader
        title="Users"
        beside={hasPeers.value && brokers}
        about="Who can log in. To change a user, edit the broker's files."
      />
      {sources && (
        <Card title="Where users come from">
          <Table rows={sources} columns={sourceColumns} rowKey={(row) => row.key} />
        </Card>
      )}
      {result.data && <Groups of={result.data} />}
      <Card tools={tools}>
        <PagedTable
          result={result}
          columns={userColumns}
          rowKey={(row) => JSON.stringify([row.name, row.for, row.source])}
          empty={<Empty icon="user" title="No user is listed" />}
        />
      </Card>
    </>
  );
}
