// The reference of reason codes.

import { reasons } from "../api/live";
import { sentence } from "../format";
import { param } from "../route";
import { Card, none, PageHeader } from "../ui/basics";
import { ReasonCode } from "../ui/reasons";
import { noMatch, SearchField, Table } from "../ui/table";

export function ReasonsPage() {
  const search = param("search");
  const exact = reasons.value.get(search);
  const rows = exact
    ? [exact]
    : [...reasons.value.values()].filter(({ code, meaning }) =>
        `${code} ${meaning}`.toLowerCase().includes(search.toLowerCase()),
      );
  return (
    <>
      <PageHeader
        title="Reason codes"
        about="Why a message waits, or why something was refused or discarded."
      />
      <Card tools={<SearchField label="Search reason codes" />}>
        {rows.length === 0 && noMatch}
        {rows.length > 0 && (
          <Table
            rows={rows}
            rowKey={(row) => row.code}
            columns={[
              { label: "Code", kind: "main", cell: (row) => <ReasonCode code={row.code} /> },
              {
                label: "Meaning",
                kind: "wide",
                cell: (row) => sentence(row.meaning),
              },
              {
                label: "To fix",
                kind: "wide",
                cell: (row) => (row.fix ? sentence(row.fix) : none),
              },
            ]}
          />
        )}
      </Card>
    </>
  );
}
