// The members of a replicated store: a drawing for the master's overview, and the only page of a slave
// that cannot ask its master.

import { post } from "../api/client";
import { ownMember } from "../api/live";
import { useQuery } from "../api/query";
import type { Group, Member, Overview } from "../api/schema";
import { count, duration, plural, sentence } from "../format";
import { Action, Badge, Card, Name, Notice, PageHeader, type Tone } from "../ui/basics";
import { ask } from "../ui/dialog";
import { SlaveWarnings } from "./events";

function MakeMaster({ address }: { address: string }) {
  const transfer = () =>
    ask({
      title: `Make ${address} the master?`,
      body: <p>The master disconnects its clients and becomes a slave. Failover clients follow.</p>,
      confirm: "Hand over",
      danger: true,
      run: () => post("members/transfer", { address }).then(() => `Handing over to ${address}.`),
    });
  return <Action onClick={transfer}>Make master</Action>;
}

/** flawsOf lists what would go wrong if a member took over. */
function flawsOf({ invalidFile, closedPort, certificateExpiresInMs, differs }: Member): string[] {
  return [
    ...((certificateExpiresInMs ?? 0) < 0 ? ["expired certificate"] : []),
    ...(invalidFile ? ["invalid file"] : []),
    ...(closedPort ? ["closed port"] : []),
    ...(differs?.split(",") ?? []).map((name) => `other ${name}`),
  ];
}

/** stallsOf lists the work at which a member or one of its links makes no progress. */
function stallsOf({ address, stuck, unreachedPeers }: Member, { links = [] }: Group): string[] {
  return [
    ...(stuck ? [`its disk is stuck ${stuck}`] : []),
    ...(unreachedPeers ? ["no route to a peer"] : []),
    ...links
      .filter(({ member, other }) => member === address || other === address)
      .map(({ member, other, fault }) => {
        const peer = member === address ? other : member;
        return `link to ${peer}: ${fault.replaceAll("-", " ")}`;
      }),
  ];
}

function toneOfMember({ condition, stuck }: Member, stalls: string[]): Tone {
  if (stuck || (condition !== "ok" && condition !== "copying")) return "bad";
  return condition === "copying" || stalls.length > 0 ? "warn" : "good";
}

function MemberBox({ member, group }: { member: Member; group: Group }) {
  const { address, role, condition, stuck, silentMs, error, lag, version } = member;
  const stalls = stallsOf(member, group);
  const tone = toneOfMember(member, stalls);
  const silence = condition === "unreachable" && silentMs ? ` for ${duration(silentMs)}` : "";
  const behindMs = member.behindMs ?? 0;
  const facts = [
    role,
    version && group.master && role !== "master" && `lag ${count(lag)}`,
    behindMs >= 1000 && `${duration(behindMs)} behind`,
    version,
  ];
  const mayLead = group.role === "master" && role === "slave" && condition === "ok";
  return (
    <li class={tone}>
      <div class="member">
        <strong>
          <Name text={address} />
        </strong>
        <span class="inline">
          <Badge tone={tone}>{stuck ? "stuck" : condition.replace("-", " ") + silence}</Badge>
          {flawsOf(member).map((flaw) => (
            <Badge key={flaw} tone="warn">
              {flaw}
            </Badge>
          ))}
          {address === ownMember.value && <Badge>this broker</Badge>}
        </span>
        <small>
          <Name text={facts.filter(Boolean).join(" · ")} />
        </small>
        {stalls.map((stall) => (
          <small key={stall}>
            <Name text={stall} />
          </small>
        ))}
        {error && (
          <small>
            <Name text={error} />
          </small>
        )}
        {mayLead && <MakeMaster address={address} />}
      </div>
    </li>
  );
}

function Margin({ group: { master, spareVoters } }: { group: Group }) {
  if (!master) return <Badge tone="bad">no master</Badge>;
  if (spareVoters <= 0) return <Badge tone="warn">no voter may fail</Badge>;
  return <Badge tone="good">{plural(spareVoters, "voter")} may fail</Badge>;
}

/** Members draws the master above the others, with a line to each. */
export function Members({ group }: { group: Group }) {
  const boxes = (isMaster: boolean) =>
    group.members
      .filter(({ role }) => (role === "master") === isMaster)
      .map((member) => <MemberBox key={member.address} member={member} group={group} />);
  const masters = boxes(true);
  return (
    <Card title="Members" tools={<Margin group={group} />}>
      <div class="members">
        {masters.length > 0 && <ul>{masters}</ul>}
        <ul>{boxes(false)}</ul>
      </div>
    </Card>
  );
}

/** SlavePage replaces every page while a member is not the master, and cannot ask one. */
export function SlavePage({ of: { status, health }, group }: { of: Overview; group: Group }) {
  // The refusal says why the master cannot be asked.
  const hasMaster = !!group.master && group.master !== group.address;
  const { error } = useQuery("attention", hasMaster ? { local: true, onlyCounts: true } : null);
  const isOutage = group.problem === "no-majority";
  const { advice } = group;
  const about = isOutage
    ? "The group has no majority, so no member serves clients."
    : "Only the master shows queues and clients.";
  return (
    <>
      <PageHeader title={status.broker} about={about} />
      <Notice tone={isOutage ? "bad" : health.healthy && !error ? "plain" : "warn"}>
        <Name
          text={sentence((hasMaster && error?.message) || advice?.text || status.waits || "")}
        />
      </Notice>
      <Members group={group} />
      {advice?.fix && (
        <p class="fix">
          <b>To fix:</b> <Name text={sentence(advice.fix)} />
        </p>
      )}
      <SlaveWarnings />
    </>
  );
}
