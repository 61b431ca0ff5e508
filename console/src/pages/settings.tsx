// The policy and the permissions that apply to one destination.

import { useState } from "preact/hooks";
import { mayChange } from "../api/live";
import { useQuery } from "../api/query";
import type { DestinationSettings, Permissions, PolicySetting } from "../api/schema";
import { count, sentence, shortName } from "../format";
import { href } from "../route";
import { Badge, Button, Card, Facts, Loaded, Name, Notice } from "../ui/basics";
import { type Column, Table } from "../ui/table";

function Group({ name, broker }: { name: string; broker: string }) {
  if (name === "*") return <Badge>any group</Badge>;
  // The broker adds a remark in parentheses to a name that is no plain group.
  if (!mayChange.value || name.endsWith(")")) {
    return (
      <Badge>
        <Name text={name} />
      </Badge>
    );
  }
  return (
    <a class="badge link" href={href("users", { group: name, at: broker })} title="Show its users">
      <Name text={name} />
    </a>
  );
}

function PermissionsCard({ of, broker }: { of: Permissions; broker: string }) {
  const groups = (names: string[]) => (
    <span class="inline">
      {names.map((name) => (
        <Group key={name} name={name} broker={broker} />
      ))}
      {names.length === 0 && <span class="muted">nobody</span>}
    </span>
  );
  const everybody = of.unrestricted ? "Every client may read, write, create and delete: " : "";
  return (
    <Card title="Permissions">
      {of.remark ? (
        <Notice tone={of.unrestricted ? "plain" : "warn"}>{sentence(everybody + of.remark)}</Notice>
      ) : (
        <Facts
          of={{
            "May read": groups(of.read),
            "May write": groups(of.write),
            "May create, delete": groups(of.admin),
          }}
        />
      )}
    </Card>
  );
}

const columns: Column<PolicySetting>[] = [
  { label: "Setting", kind: "main", cell: (row) => <Name mono text={row.name} /> },
  {
    label: "Value",
    kind: "wide",
    cell: (row) => (
      <span class="inline">
        <Name text={row.value} />
        {!row.isDefault && <Badge tone="good">set</Badge>}
      </span>
    ),
  },
  {
    label: "Meaning",
    kind: "note",
    cell: (row) => <small title={row.meaning}>{sentence(row.meaning.split(". ")[0] ?? "")}</small>,
  },
];

/** These are shown even with their defaults, because they decide what happens to messages. */
const essential = new Set([
  "producerFlowControl",
  "memoryLimit",
  "storeLimit",
  "deadLetterStrategy",
  "pendingMessageLimitStrategy",
]);

function sourceOf({ policySource, policyFor }: DestinationSettings): string {
  if (!policySource) return "No policyEntry applies, so these are the defaults.";
  const entry = policyFor ? `policyEntry for ${shortName(policyFor)}` : "defaultEntry";
  return `From the ${entry} at ${policySource}`;
}

function PolicyCard({ of }: { of: DestinationSettings }) {
  const [all, setAll] = useState(false);
  const rows = of.policy
    .filter(({ name, isDefault }) => all || !isDefault || essential.has(name))
    .toSorted((x, y) => Number(x.isDefault) - Number(y.isDefault));
  const tools = (
    <Button kind="quiet" onClick={() => setAll(!all)}>
      {all ? "Show fewer" : `Show all ${count(of.policy.length)}`}
    </Button>
  );
  return (
    <Card title="Effective policy" tools={tools}>
      <Table rows={rows} columns={columns} rowKey={(row) => row.name} />
      <p class="footnote">
        <Name text={sourceOf(of)} />
      </p>
    </Card>
  );
}

export function SettingsTab({ name }: { name: string }) {
  return (
    <Loaded result={useQuery("destination/settings", { name }, 10_000)}>
      {(settings) => (
        <>
          <PermissionsCard of={settings.permissions} broker={settings.broker} />
          <PolicyCard of={settings} />
        </>
      )}
    </Loaded>
  );
}
