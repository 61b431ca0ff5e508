// Prepared XA transactions.

import { post } from "../api/client";
import { overview } from "../api/live";
import type { Transaction } from "../api/schema";
import { duration, plural } from "../format";
import { Action, Badge, Card, Count, Empty, Name, PageHeader } from "../ui/basics";
import { ask } from "../ui/dialog";
import { type Column, PagedTable, pageOf } from "../ui/table";
import { onBrokers } from "../view";

function askToDecide({ id, sends, acks }: Transaction, commit: boolean) {
  const verb = commit ? "Commit" : "Roll back";
  const [sent, acknowledged] = commit ? ["delivered", "deleted"] : ["discarded", "redelivered"];
  ask({
    title: `${verb} this transaction?`,
    body: (
      <>
        <Name mono text={id} />
        <p>
          {plural(sends, "sent message")} will be {sent}, and {plural(acks, "acknowledged message")}{" "}
          {acknowledged}. The transaction manager is not told, so decide as it did for its other
          resources.
        </p>
      </>
    ),
    confirm: verb,
    danger: true,
    async run() {
      await post("transactions/decide", { id, commit });
      return commit ? "Committed the transaction." : "Rolled back the transaction.";
    },
  });
}

const columns: Column<Transaction>[] = [
  {
    label: "Transaction",
    kind: "main",
    cell: (row) => (
      <span class="inline">
        <Name mono text={row.id} />
        {row.lost > 0 && <Badge tone="bad">{plural(row.lost, "send")} lost</Badge>}
      </span>
    ),
  },
  { label: "Prepared", kind: "number", cell: (row) => `${duration(row.sinceMs)} ago` },
  { label: "Sends", kind: "number", cell: (row) => <Count n={row.sends} /> },
  { label: "Acknowledgements", kind: "number", cell: (row) => <Count n={row.acks} /> },
  {
    label: "Actions",
    kind: "actions",
    cell: (row) => (
      <>
        {row.lost === 0 && <Action onClick={() => askToDecide(row, true)}>Commit</Action>}
        <Action kind="danger" onClick={() => askToDecide(row, false)}>
          Roll back
        </Action>
      </>
    ),
  },
];

export function TransactionsPage() {
  return (
    <>
      <PageHeader
        title="Prepared transactions"
        about={`These XA branches${onBrokers("")} hold their messages until the transaction manager decides.`}
      />
      <Card>
        <PagedTable
          result={{ data: pageOf(overview.value?.status.transactions ?? []) }}
          rowKey={(row) => row.id}
          columns={columns}
          empty={<Empty icon="swap" title="No transaction is waiting for a decision" />}
        />
      </Card>
    </>
  );
}
