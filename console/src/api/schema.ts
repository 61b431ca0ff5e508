// Generated from the OpenAPI document: go test ./internal/web/console -update

export interface Queries {
  "all/brokers": {
    request: {  };
    response: AllBrokers;
  };
  "all/connections": {
    request: { descending?: boolean; limit?: number; offset?: number; search?: string; sort?: string; };
    response: AllPageConnection;
  };
  "all/consumers": {
    request: { backlogs?: boolean; clientId?: string; destination?: string; limit?: number; offset?: number; search?: string; };
    response: AllPageConsumer;
  };
  "all/destination": {
    request: { name: string; };
    response: AllOneDestination;
  };
  "all/destinations": {
    request: { advisories?: boolean; descending?: boolean; filter?: string; kind?: string[]; limit?: number; match?: string; offset?: number; own?: boolean; search?: string; sort?: string; };
    response: AllDestinationPage;
  };
  "all/durables": {
    request: { descending?: boolean; destination?: string; limit?: number; offset?: number; search?: string; sort?: string; };
    response: AllPageDurable;
  };
  "all/jobs": {
    request: { destination?: string; limit?: number; offset?: number; search?: string; };
    response: AllPageJob;
  };
  "all/messages": {
    request: { bodyBytes?: number; consumed?: boolean; id?: string; limit?: number; offset?: number; queue: string; selector?: string; };
    response: AllMessagePage;
  };
  "all/messages/search": {
    request: { Accept?: string; anywhere?: boolean; consumed?: boolean; cutoff?: string; cutoffs?: string[]; entry?: string[]; grep?: string; group?: string; id?: string[]; ignoreCase?: boolean; limit?: number; local?: boolean; maxSequence?: number; maxSequences?: string[]; origin?: string; queue: string; selector?: string; };
    response: AllSearchResult;
  };
  "all/namesakes": {
    request: { clientId?: string; destination?: string; limit?: number; offset?: number; search?: string; };
    response: AllNamesakePage;
  };
  "all/producers": {
    request: { clientId?: string; destination?: string; limit?: number; offset?: number; search?: string; };
    response: AllPageProducer;
  };
  "attention": {
    request: { local?: boolean; onlyCounts?: boolean; };
    response: NetworkAttention;
  };
  "backlog": {
    request: { queue: string; };
    response: Backlog;
  };
  "connections": {
    request: { descending?: boolean; limit?: number; offset?: number; search?: string; sort?: string; };
    response: PageConnection;
  };
  "consumers": {
    request: { backlogs?: boolean; clientId?: string; destination?: string; limit?: number; offset?: number; search?: string; };
    response: PageConsumer;
  };
  "destination": {
    request: { name: string; };
    response: DestinationDetail;
  };
  "destination/settings": {
    request: { name: string; };
    response: DestinationSettings;
  };
  "destinations": {
    request: { advisories?: boolean; descending?: boolean; filter?: string; kind?: string[]; limit?: number; offset?: number; own?: boolean; search?: string; sort?: string; };
    response: DestinationPage;
  };
  "destinations/keys": {
    request: { advisories?: boolean; descending?: boolean; filter?: string; kind?: string[]; limit?: number; offset?: number; own?: boolean; search?: string; sort?: string; };
    response: Keys;
  };
  "durables": {
    request: { descending?: boolean; destination?: string; limit?: number; offset?: number; search?: string; sort?: string; };
    response: PageSubscription;
  };
  "durables/use": {
    request: { clientId: string; name: string; };
    response: DurableUse;
  };
  "events": {
    request: { after?: number; };
    response: Event[];
  };
  "events/slave": {
    request: {  };
    response: Event[];
  };
  "explain": {
    request: { destination: string; message?: string; };
    response: Explanation;
  };
  "history": {
    request: { bridge?: string; destination?: string; maxSamples?: number; rangeMs?: number; };
    response: History;
  };
  "jobs": {
    request: { destination?: string; limit?: number; offset?: number; search?: string; };
    response: PageJob;
  };
  "locate": {
    request: { destination: string; };
    response: Location;
  };
  "messages": {
    request: { bodyBytes?: number; consumed?: boolean; entry?: string; id?: string; limit?: number; offset?: number; queue: string; selector?: string; };
    response: MessagePage;
  };
  "messages/durable": {
    request: { bodyBytes?: number; clientId: string; limit?: number; name: string; offset?: number; selector?: string; };
    response: MessagePage;
  };
  "messages/retained": {
    request: { bodyBytes?: number; topic: string; };
    response: MessagePage;
  };
  "messages/scheduled": {
    request: { bodyBytes?: number; id: string; };
    response: MessagePage;
  };
  "messages/search": {
    request: { Accept?: string; consumed?: boolean; cutoff?: string; entry?: string[]; grep?: string; group?: string; id?: string[]; ignoreCase?: boolean; limit?: number; maxSequence?: number; origin?: string; queue: string; selector?: string; };
    response: SearchResult;
  };
  "network": {
    request: {  };
    response: Map;
  };
  "overview": {
    request: { master?: boolean; };
    response: Overview;
  };
  "peers": {
    request: {  };
    response: Peers;
  };
  "permissions": {
    request: {  };
    response: PermissionStamp;
  };
  "producers": {
    request: { clientId?: string; destination?: string; limit?: number; offset?: number; search?: string; };
    response: PageProducer;
  };
  "reasons": {
    request: {  };
    response: Reason[];
  };
  "roster": {
    request: { brief?: boolean; local?: boolean; };
    response: Roster;
  };
  "session": {
    request: { login?: boolean; };
    response: Session;
  };
  "trace": {
    request: { correlationId?: string; messageId?: string; };
    response: Trace;
  };
  "users": {
    request: { group?: string; limit?: number; offset?: number; search?: string; };
    response: UserPage;
  };
}

export interface Changes {
  "all/connections/close": {
    request: Identified;
    response: AllChanged;
  };
  "all/destinations/delete": {
    request: AllCounted;
    response: AllRemoved;
  };
  "all/destinations/pause": {
    request: Named;
    response: AllChanged;
  };
  "all/destinations/purge": {
    request: AllCounted;
    response: AllPurged;
  };
  "all/destinations/resume": {
    request: Named;
    response: AllChanged;
  };
  "all/durables/delete": {
    request: AllNamesakeRemoval;
    response: AllRemovedNamesakes;
  };
  "all/jobs/delete": {
    request: Identified;
    response: AllChanged;
  };
  "all/messages/apply": {
    request: AllMessageRequest;
    response: AllApplied;
  };
  "connections/close": {
    request: Identified;
    response: Done;
  };
  "connectors/start": {
    request: Named;
    response: Done;
  };
  "connectors/stop": {
    request: Named;
    response: Done;
  };
  "destinations/create": {
    request: Named;
    response: Done;
  };
  "destinations/delete": {
    request: NamedWithCutoff;
    response: Removed;
  };
  "destinations/describe": {
    request: AllNames;
    response: DestinationPage;
  };
  "destinations/pause": {
    request: Named;
    response: Done;
  };
  "destinations/purge": {
    request: NamedWithCutoff;
    response: Purged;
  };
  "destinations/resume": {
    request: Named;
    response: Done;
  };
  "durables/compare": {
    request: DurableComparison;
    response: DurableCompared;
  };
  "durables/delete": {
    request: DurableKey;
    response: Removed;
  };
  "jobs/delete": {
    request: Identified;
    response: Done;
  };
  "members/change": {
    request: MemberChange;
    response: Done;
  };
  "members/transfer": {
    request: Transfer;
    response: Successor;
  };
  "messages/apply": {
    request: MessageRequest;
    response: Applied;
  };
  "messages/send": {
    request: SendRequest;
    response: Identified;
  };
  "messages/send-file": {
    request: SendFileRequest;
    response: Sent;
  };
  "peers/retire": {
    request: Named;
    response: RetiredPeer;
  };
  "tracing": {
    request: Sampling;
    response: Done;
  };
  "transactions/decide": {
    request: Decision;
    response: Done;
  };
}

export interface Advice {
  fix: string;
  text: string;
}

export interface AllApplied {
  brokers: AllAppliedPart[];
  complete: boolean;
  crossed?: number;
  done: number;
  examined: number;
  gone?: number;
  inDoubt: number;
  inFlight: number;
  interrupted?: string[];
  linked?: string[];
  notRetried: number;
  position?: string;
  positions?: string[];
  received?: number;
  rejected?: number;
  remaining?: number;
  repeated?: number;
  total: number;
  transacted: number;
  unanswered: Unanswered[];
  unreadable?: number;
}

export interface AllAppliedPart {
  broker: string;
  done: number;
  examined: number;
  gone?: number;
  inDoubt: number;
  inFlight: number;
  notRetried: number;
  position?: string;
  rejected?: number;
  remaining?: number;
  repeated?: number;
  total: number;
  transacted: number;
  unreadable?: number;
}

export interface AllBrokers {
  brokers: AllReached[];
  complete: boolean;
  crossed?: number;
  linked?: string[];
  unanswered: Unanswered[];
}

export interface AllChanged {
  brokers: AllFrom[];
  complete: boolean;
  crossed?: number;
  linked?: string[];
  unanswered: Unanswered[];
}

export interface AllConnection {
  address: string;
  broker: string;
  clientId: string;
  connector: string;
  consumers: number;
  delivered: number;
  failover: boolean;
  id: string;
  inPerSecond: number;
  member?: string;
  outPerSecond: number;
  peer?: string;
  producers: number;
  protocol: string;
  sent: number;
  sinceMs: number;
  tls: boolean;
  unacknowledged: number;
  user: string;
  watchers?: number;
}

export interface AllConsumer {
  acknowledged: number;
  address: string;
  broker: string;
  browser: boolean;
  clientId: string;
  destination: string;
  dispatched: number;
  exclusive: boolean;
  id: string;
  noLocal?: boolean;
  pending: number;
  prefetch: number;
  priority?: number;
  retroactive?: boolean;
  selector?: string;
  slow: boolean;
  subscription?: string;
  unacknowledged: number;
  user: string;
  watcher?: boolean;
}

export interface AllCounted {
  cutoffs?: string[];
  name: string;
}

export interface AllDestination {
  attention?: string;
  backlog: number;
  blockedMs: number;
  blockedSends: number;
  consumers: number;
  cutoff?: string;
  dequeued: number;
  dispatched: number;
  duplicates: number;
  durables: number;
  enqueueMs: Summary;
  enqueued: number;
  enqueuedBytes: number;
  expired: number;
  forwarded: number;
  getsDeadLetters?: boolean;
  inFlight: number;
  inPerSecond: number;
  kept?: Kept;
  kind: string;
  may?: Uses;
  memoryBytes: number;
  memoryLimitBytes: number;
  messageBytes: Summary;
  name: string;
  networkConsumers: number;
  nonPersistent?: number;
  oldestAtLeast?: boolean;
  oldestMs: number;
  outPerSecond: number;
  parkedSends: number;
  partlyPaused: boolean;
  parts: AllDestinationPart[];
  paused?: boolean;
  physicalName: string;
  policy: Policy;
  producers: number;
  reasons: ReasonCount[];
  received: number;
  resident: number;
  scheduled?: number;
  size: number;
  storedBytes: number;
  subscriptions: number;
  unacknowledged: number;
  waits: string[];
}

export interface AllDestinationPage {
  brokers: AllDestinationShare[];
  complete: boolean;
  crossed?: number;
  items: AllDestination[];
  linked?: string[];
  messages: number;
  total: number;
  unanswered: Unanswered[];
}

export interface AllDestinationPart {
  backlog: number;
  broker: string;
  consumers: number;
  cutoff?: string;
  inFlight: number;
  paused: boolean;
  producers: number;
  scheduled: number;
  size: number;
}

export interface AllDestinationShare {
  broker: string;
  messages: number;
  total: number;
}

export interface AllDurable {
  attention?: string;
  broker: string;
  clientId: string;
  consumer?: string;
  dequeued: number;
  destination: string;
  elsewhere?: boolean;
  enqueued: number;
  inFlight: number;
  inPerSecond: number;
  members?: number;
  name: string;
  noLocal?: boolean;
  oldestAtLeast?: boolean;
  oldestMs: number;
  orphaned?: string;
  outPerSecond: number;
  peer?: string;
  reasons: ReasonCount[];
  remoteMembers?: number;
  selector?: string;
  sinceMs: number;
  size: number;
  storedBytes: number;
}

export interface AllFrom {
  broker: string;
}

export interface AllJob {
  arrivedMs: number;
  broker: string;
  cron?: string;
  delay?: string;
  destination: string;
  dueMs: number;
  fired: number;
  foreign?: boolean;
  id: string;
  messageId: string;
  period?: string;
  redelivery: boolean;
  repeat?: string;
}

export interface AllMatch {
  after: string;
  arrivedMs: number;
  before: string;
  bodyType: string;
  broker: string;
  consumed?: Consumption;
  deadLetterQueue?: string;
  entry?: string;
  id: string;
  length: number;
  origin?: Origin;
  priority: number;
  state: string;
  text: string;
}

export interface AllMessage {
  arrivedMs: number;
  body: Body;
  broker: string;
  consumed?: Consumption;
  correlationId?: string;
  destination: string;
  entry?: string;
  expirationMs: number;
  groupId?: string;
  groupSequence?: number;
  id: string;
  origin?: Origin;
  originalDestination?: string;
  persistent: boolean;
  priority: number;
  properties: Property[];
  redeliveries: number;
  replyTo?: string;
  route: RouteStep[];
  state: string;
  timestampMs: number;
  type?: string;
  userId?: string;
}

export interface AllMessagePage {
  brokers: AllShare[];
  complete: boolean;
  consumed?: boolean;
  crossed?: number;
  cutoffs?: string[];
  items: AllMessage[];
  linked?: string[];
  more: boolean;
  total: number;
  unanswered: Unanswered[];
}

export interface AllMessageRequest {
  action: string;
  begin?: boolean;
  consumed?: boolean;
  cutoff?: string;
  cutoffs?: string[];
  dryRun?: boolean;
  entries?: string[];
  force?: boolean;
  grep?: string;
  group?: string;
  ids?: string[];
  ignoreCase?: boolean;
  limit?: number;
  maxSequence?: number;
  maxSequences?: string[];
  origin?: string;
  position?: string;
  positions?: string[];
  queue: string;
  rate?: number;
  selector?: string;
  to?: string;
}

export interface AllNames {
  names: string[];
}

export interface AllNamesake {
  broker: string;
  clientId: string;
  connected: boolean;
  destination: string;
  lastUsed: boolean;
  name: string;
  refusal?: string;
  removed?: Removed;
  size: number;
  unconsumed: number;
  unknown: number;
  unusedAtLeast?: boolean;
  unusedMs: number;
}

export interface AllNamesakePage {
  complete: boolean;
  crossed?: number;
  items: AllNamesake[];
  linked?: string[];
  total: number;
  unanswered: Unanswered[];
}

export interface AllNamesakeRemoval {
  brokers: string[];
  clientId: string;
  dryRun?: boolean;
  force?: boolean;
  name: string;
}

export interface AllOneDestination {
  complete: boolean;
  crossed?: number;
  cutoffs?: string[];
  destination?: AllDestination;
  linked?: string[];
  unanswered: Unanswered[];
}

export interface AllPageConnection {
  brokers: AllShare[];
  complete: boolean;
  crossed?: number;
  items: AllConnection[];
  linked?: string[];
  total: number;
  unanswered: Unanswered[];
}

export interface AllPageConsumer {
  brokers: AllShare[];
  complete: boolean;
  crossed?: number;
  items: AllConsumer[];
  linked?: string[];
  total: number;
  unanswered: Unanswered[];
}

export interface AllPageDurable {
  brokers: AllShare[];
  complete: boolean;
  crossed?: number;
  items: AllDurable[];
  linked?: string[];
  total: number;
  unanswered: Unanswered[];
}

export interface AllPageJob {
  brokers: AllShare[];
  complete: boolean;
  crossed?: number;
  items: AllJob[];
  linked?: string[];
  total: number;
  unanswered: Unanswered[];
}

export interface AllPageProducer {
  brokers: AllShare[];
  complete: boolean;
  crossed?: number;
  items: AllProducer[];
  linked?: string[];
  total: number;
  unanswered: Unanswered[];
}

export interface AllProducer {
  address: string;
  broker: string;
  clientId: string;
  destination: string;
  id: string;
  sent: number;
  user: string;
  windowBytes: number;
}

export interface AllPurged {
  brokers: AllPurgedPart[];
  complete: boolean;
  crossed?: number;
  dropped: number;
  inDoubt: number;
  inFlight: number;
  linked?: string[];
  parkedSends: number;
  scheduled?: number;
  transacted: number;
  unanswered: Unanswered[];
}

export interface AllPurgedPart {
  broker: string;
  dropped: number;
  inDoubt: number;
  inFlight: number;
  parkedSends: number;
  scheduled?: number;
  transacted: number;
}

export interface AllReached {
  broker: string;
  local: boolean;
}

export interface AllRemoved {
  brokers: AllRemovedPart[];
  complete: boolean;
  crossed?: number;
  dropped: number;
  inDoubt: number;
  linked?: string[];
  remark?: string;
  unanswered: Unanswered[];
}

export interface AllRemovedNamesakes {
  brokers: AllNamesake[];
  complete: boolean;
  crossed?: number;
  linked?: string[];
  unanswered: Unanswered[];
}

export interface AllRemovedPart {
  broker: string;
  dropped: number;
  inDoubt: number;
  remark?: string;
}

export interface AllSearchResult {
  anywhere?: boolean;
  brokers: AllSearchShare[];
  complete: boolean;
  consumed?: boolean;
  crossed?: number;
  cutoffs?: string[];
  examined: number;
  groups: DeadLetterGroup[];
  items: AllMatch[];
  linked?: string[];
  matched: number;
  maxSequences: string[];
  total: number;
  unanswered: Unanswered[];
  ungrouped: number;
  unreadable: number;
}

export interface AllSearchShare {
  broker: string;
  matched: number;
  total: number;
}

export interface AllShare {
  broker: string;
  total: number;
}

export interface Applied {
  done: number;
  examined: number;
  gone?: number;
  inDoubt: number;
  inFlight: number;
  notRetried: number;
  position?: string;
  rejected?: number;
  remaining?: number;
  repeated?: number;
  total: number;
  transacted: number;
  unreadable?: number;
}

export interface Attention {
  critical: number;
  findings: Finding[];
  notices: number;
  warnings: number;
}

export interface Backlog {
  messages: number;
  queue: string;
  unanswered: Unanswered[];
}

export interface Body {
  bytes?: string;
  entries?: Property[];
  error?: string;
  length: number;
  text?: string;
  truncated?: boolean;
  type: string;
}

export interface Bridge {
  accepted: boolean;
  addresses: number;
  attempt: number;
  backlog: number;
  clockAheadMs?: number;
  compressed?: boolean;
  demands: Demand[];
  duplex: boolean;
  error?: string;
  forwarded: number;
  found?: number;
  hopwire: boolean;
  inDoubt: number;
  inFlight: number;
  lagMs: number;
  lastHopwire?: boolean;
  lastPeer?: string;
  linkBytes?: number;
  loginRefused?: boolean;
  maxBytesPerSecond?: number;
  name: string;
  nextTryMs?: number;
  parked: Parked[];
  passed: ReasonCount[];
  peer?: string;
  peerId?: string;
  reasons: ReasonCount[];
  received: number;
  reconnects: number;
  retiredPeer?: string;
  silentMs?: number;
  sinceMs: number;
  standbyFor?: string;
  state: string;
  unseen?: string;
  uri: string;
  wireBytes?: number;
}

export interface ByCause {
  critical: number;
  findings: MergedFinding[];
  notices: number;
  warnings: number;
}

export interface Cause {
  broker: string;
  commands?: string[];
  count: number;
  details?: string;
  fix: string;
  plain?: string;
  reason: string;
  summary: string;
  text: string;
  unseen?: boolean;
  waitsFor?: Wait;
  withheld?: boolean;
}

export interface Certificate {
  expiresInMs: number;
  expiring: boolean;
  file: string;
  notAfter: string;
  subject: string;
  unusable?: boolean;
  use: string;
}

export interface Connection {
  address: string;
  clientId: string;
  connector: string;
  consumers: number;
  delivered: number;
  failover: boolean;
  id: string;
  inPerSecond: number;
  member?: string;
  outPerSecond: number;
  peer?: string;
  producers: number;
  protocol: string;
  sent: number;
  sinceMs: number;
  tls: boolean;
  unacknowledged: number;
  user: string;
  watchers?: number;
}

export interface Connector {
  address: string;
  name: string;
}

export interface Consumed {
  forgottenMs?: number;
  hashes?: string;
}

export interface Consumer {
  acknowledged: number;
  address: string;
  browser: boolean;
  clientId: string;
  destination: string;
  dispatched: number;
  exclusive: boolean;
  id: string;
  noLocal?: boolean;
  pending: number;
  prefetch: number;
  priority?: number;
  retroactive?: boolean;
  selector?: string;
  slow: boolean;
  subscription?: string;
  unacknowledged: number;
  user: string;
  watcher?: boolean;
}

export interface ConsumerRate {
  address: string;
  hoards?: boolean;
  inFlight: number;
  perSecond: number;
  prefetch: number;
  who: string;
}

export interface Consumption {
  atMs: number;
  broker: string;
  clientId: string;
}

export interface Counts {
  advisories: number;
  consumers: number;
  durables: number;
  logins: number;
  messageBytes: Summary;
  messages: number;
  producers: number;
  queues: number;
  scheduled: number;
  scheduledBytes: number;
  tempQueues: number;
  tempTopics: number;
  topics: number;
  unconsumed: number;
}

export interface DeadLetterGroup {
  cause: string;
  count: number;
  id: string;
  newestMs: number;
  origin: string;
}

export interface Decision {
  commit: boolean;
  id: string;
}

export interface Demand {
  destination: string;
  distance: number;
  error?: string;
  inFlight: number;
  members: number;
  reason?: string;
  state: string;
  taken: number;
}

export interface Departure {
  count: number;
  firstAgoMs: number;
  how: string;
  lastAgoMs: number;
  reason?: string;
  to?: string;
}

export interface Deployment {
  author: string;
  cluster: string;
  edited?: boolean;
  id: string;
  number: number;
  timeMs: number;
}

export interface Destination {
  attention?: string;
  consumers: number;
  dequeued: number;
  duplicates: number;
  enqueued: number;
  forwarded: number;
  inFlight: number;
  name: string;
  networkConsumers: number;
  nonPersistent?: number;
  parkedSends: number;
  paused?: boolean;
  producers: number;
  reasons: ReasonCount[];
  received: number;
  scheduled?: number;
  size: number;
  waits: string[];
}

export interface DestinationDetail {
  attention?: string;
  backlog: number;
  blockedMs: number;
  blockedSends: number;
  consumers: number;
  cutoff?: string;
  dequeued: number;
  dispatched: number;
  duplicates: number;
  durables: number;
  enqueueMs: Summary;
  enqueued: number;
  enqueuedBytes: number;
  expired: number;
  forwarded: number;
  getsDeadLetters?: boolean;
  inFlight: number;
  inPerSecond: number;
  kept?: Kept;
  kind: string;
  may?: Uses;
  memoryBytes: number;
  memoryLimitBytes: number;
  messageBytes: Summary;
  name: string;
  networkConsumers: number;
  nonPersistent?: number;
  oldestAtLeast?: boolean;
  oldestMs: number;
  outPerSecond: number;
  parkedSends: number;
  paused?: boolean;
  physicalName: string;
  policy: Policy;
  producers: number;
  reasons: ReasonCount[];
  received: number;
  resident: number;
  scheduled?: number;
  size: number;
  storedBytes: number;
  subscriptions: number;
  unacknowledged: number;
  waits: string[];
}

export interface DestinationPage {
  items: DestinationDetail[];
  total: number;
}

export interface DestinationSettings {
  broker: string;
  destination: string;
  permissions: Permissions;
  policy: PolicySetting[];
  policyFor?: string;
  policySource?: string;
}

export interface Difference {
  setting: string;
  values: SettingValue[];
}

export interface DiskFault {
  error?: string;
  forMs: number;
  state: string;
  withdrawn?: boolean;
  work: string;
}

export interface Done {
}

export interface DurableCompared {
  refusal?: string;
  removed?: Removed;
  unconsumed: number;
  unknown: number;
}

export interface DurableComparison {
  clientId: string;
  cutoff: string;
  name: string;
  namesakes?: Consumed[];
  remove?: boolean;
}

export interface DurableKey {
  clientId: string;
  name: string;
}

export interface DurableUse {
  connected: boolean;
  consumed: Consumed;
  cutoff: string;
  destination: string;
  size: number;
  unusedAtLeast?: boolean;
  unusedMs: number;
}

export interface ErrorDetail {
  location?: string;
  message?: string;
  value?: unknown;
}

export interface ErrorModel {
  detail?: string;
  errors?: ErrorDetail[];
  instance?: string;
  status?: number;
  title?: string;
  type?: string;
}

export interface Event {
  fields: Field[];
  level: string;
  sequence: number;
  text: string;
  timeMs: number;
}

export interface ExpiredCertificate {
  date: string;
  own?: boolean;
}

export interface Explanation {
  advice: Advice[];
  broker: string;
  departures: Departure[];
  destination: Destination;
  hints: string[];
  policy?: string;
  refused: Refusal[];
  remark?: string;
  rows: ExplanationRow[];
  spooled: number;
  storedOldest?: Oldest;
  storedOnly: number;
  ways: ExplanationOfWay[];
}

export interface ExplanationOfWay {
  advice?: Advice;
  apply?: string;
  attempt?: number;
  bridge: string;
  connector?: string;
  consumerHops?: number;
  error?: string;
  loginRefused?: boolean;
  nextTryMs?: number;
  peer?: string;
  reason: string;
  retiredPeer?: string;
  sinceMs?: number;
  state?: string;
  text?: string;
  unused?: boolean;
}

export interface ExplanationRow {
  address?: string;
  commands?: string[];
  count: number;
  example: string;
  fix?: string;
  flowControl?: boolean;
  group?: string;
  member?: string;
  peer?: string;
  protocol?: string;
  rates?: Rates;
  reason: string;
  releases: string;
  remark?: string;
  selector?: string;
  sinceMs: number;
  unknown?: boolean;
  who?: string;
  working?: boolean;
}

export interface Farewell {
  cause: string;
  connector?: string;
}

export interface Field {
  name: string;
  value: string;
}

export interface Finding {
  abridged?: boolean;
  absent?: string;
  awayMs?: number;
  backlog?: Cause;
  broker: string;
  commands?: string[];
  count: number;
  covers?: number;
  deniesConsumer?: boolean;
  expiredCertificate?: ExpiredCertificate;
  farewell?: Farewell;
  fix: string;
  limit?: string;
  loginRefused?: boolean;
  member?: string;
  omitted?: number;
  omittedCount?: number;
  part: string;
  reason?: string;
  severity: string;
  stopped?: string;
  subject?: string;
  subscription?: string;
  summary?: string;
  text: string;
  unconsumed?: boolean;
  waitsFor?: Wait;
  why?: string;
  withheld?: boolean;
}

export interface Flow {
  backlog: number;
  blocked?: string;
  blockedText?: string;
  lagMs: number;
  perSecond: number;
}

export interface Group {
  address: string;
  advice?: Advice;
  bestCopy?: string;
  full?: boolean;
  links?: MemberLink[];
  master?: string;
  members: Member[];
  noRecovery?: string;
  otherMaster?: string;
  problem?: string;
  role: string;
  spareVoters: number;
  switching?: boolean;
  term: number;
}

export interface Health {
  broker: string;
  healthy: boolean;
  member?: string;
  problems: Problem[];
  warnings?: string[];
}

export interface History {
  bridge?: string;
  bridgePeaks: Peak[];
  broker: string;
  destination?: string;
  destinationPeaks: Peak[];
  fromMs: number;
  incidents: Incident[];
  partial?: boolean;
  samples: Sample[];
  stepMs: number;
  toMs: number;
}

export interface Identified {
  id: string;
}

export interface Incident {
  bridge?: string;
  by?: string;
  count: number;
  destination?: string;
  kind: string;
  lastMs: number;
  reason?: string;
  text?: string;
  timeMs: number;
}

export interface Incoming {
  address: string;
  away: boolean;
  clientId: string;
  hopwire: boolean;
  peer: string;
  peerId: string;
  received: number;
  sinceMs: number;
}

export interface Job {
  arrivedMs: number;
  cron?: string;
  delay?: string;
  destination: string;
  dueMs: number;
  fired: number;
  foreign?: boolean;
  id: string;
  messageId: string;
  period?: string;
  redelivery: boolean;
  repeat?: string;
}

export interface Kept {
  bytes: number;
  cutoff?: string;
  evicted: number;
  limitBytes: number;
  messages: number;
  oldestAtMs: number;
  omitted: number;
  periodMs: number;
}

export interface Keys {
  backlogs: number[];
  names: string[];
  subscribed: boolean[];
  values: number[];
}

export interface KnownPeer {
  awayMs?: number;
  cause?: string;
  id: string;
  inDoubt: number;
  kept: number;
  name: string;
  state: string;
}

export interface Limit {
  advice?: Advice;
  commands?: string[];
  filledBy?: string;
  fullInMs?: number;
  limit: number;
  name: string;
  setting?: string;
  severity?: string;
  subject?: string;
  title: string;
  unit: string;
  used: number;
  user?: string;
  userUsed?: number;
}

export interface Location {
  brokers: Whereabouts[];
  cause?: Cause;
  destination: string;
  differences?: Difference[];
  unanswered: Unanswered[];
}

export interface Machine {
  condition?: string;
  deployment?: Deployment;
  load?: MachineLoad;
  member?: string;
  role?: string;
  version?: string;
}

export interface MachineLoad {
  cpuPercent: number;
  cpus: number;
  diskBytes: number;
  diskFreeBytes: number;
  host: string;
  memoryBytes: number;
  memoryUsedBytes: number;
  ownCpuPercent: number;
  ownMemoryBytes: number;
}

export interface Map {
  bridges: MapBridge[];
  brokers: MapBroker[];
  unanswered: Unanswered[];
}

export interface MapBridge {
  back: Flow;
  connector?: string;
  duplex: boolean;
  error?: string;
  forwarded: number;
  from: string;
  out: Flow;
  returned: number;
  state: string;
  to: string;
}

export interface MapBroker {
  absent?: boolean;
  asked: boolean;
  attention?: string;
  kind: string;
  local?: boolean;
  name: string;
  report?: MapReport;
}

export interface MapQueue {
  attention?: string;
  consumers: number;
  name: string;
  size: number;
  waits: string[];
}

export interface MapReport {
  attention?: Attention;
  busiest: MapQueue[];
  connections: number;
  console?: string;
  counts: Counts;
  deployment?: Deployment;
  machines?: Machine[];
  paused?: PausedQueues;
  problems: Problem[];
  topics?: TopicUse[];
  totals: Totals;
  version: string;
  virtualTopics?: string[];
  volatile?: boolean;
}

export interface Match {
  after: string;
  arrivedMs: number;
  before: string;
  bodyType: string;
  consumed?: Consumption;
  entry?: string;
  id: string;
  length: number;
  origin?: Origin;
  priority: number;
  state: string;
  text: string;
}

export interface Member {
  address: string;
  behindMs?: number;
  certificateExpiresInMs?: number;
  closedPort?: boolean;
  condition: string;
  deployment?: Deployment;
  differs?: string;
  error?: string;
  invalidFile?: boolean;
  lag: number;
  role: string;
  silentMs?: number;
  slowWriteMs?: number;
  stuck?: string;
  stuckError?: string;
  superseded?: boolean;
  unreachedPeers?: string;
  version?: string;
}

export interface MemberChange {
  action: string;
  address: string;
}

export interface MemberLink {
  breaks?: number;
  fault: string;
  lossPercent?: number;
  member: string;
  other: string;
}

export interface MergedFinding {
  abridged?: boolean;
  absent?: string;
  awayMs?: number;
  backlog?: Cause;
  broker: string;
  brokers: string[];
  commands?: string[];
  count: number;
  covers?: number;
  deniesConsumer?: boolean;
  details?: string;
  expiredCertificate?: ExpiredCertificate;
  farewell?: Farewell;
  fix: string;
  limit?: string;
  loginRefused?: boolean;
  member?: string;
  omitted?: number;
  omittedCount?: number;
  part: string;
  reason?: string;
  severity: string;
  stopped?: string;
  subject?: string;
  subscription?: string;
  summary?: string;
  text: string;
  unconsumed?: boolean;
  waitsFor?: Wait;
  why?: string;
  withheld?: boolean;
}

export interface Message {
  arrivedMs: number;
  body: Body;
  consumed?: Consumption;
  correlationId?: string;
  destination: string;
  entry?: string;
  expirationMs: number;
  groupId?: string;
  groupSequence?: number;
  id: string;
  origin?: Origin;
  originalDestination?: string;
  persistent: boolean;
  priority: number;
  properties: Property[];
  redeliveries: number;
  replyTo?: string;
  route: RouteStep[];
  state: string;
  timestampMs: number;
  type?: string;
  userId?: string;
}

export interface MessagePage {
  consumed?: boolean;
  cutoff?: string;
  items: Message[];
  more: boolean;
  total: number;
}

export interface MessageRequest {
  action: string;
  begin?: boolean;
  consumed?: boolean;
  cutoff?: string;
  dryRun?: boolean;
  entries?: string[];
  force?: boolean;
  grep?: string;
  group?: string;
  ids?: string[];
  ignoreCase?: boolean;
  limit?: number;
  maxSequence?: number;
  origin?: string;
  position?: string;
  queue: string;
  rate?: number;
  selector?: string;
  to?: string;
}

export interface Named {
  name: string;
}

export interface NamedWithCutoff {
  cutoff?: string;
  name: string;
}

export interface NetworkAttention {
  brokers: string[];
  byCause?: ByCause;
  critical: number;
  findings: Finding[];
  notices: number;
  unanswered: Unanswered[];
  warnings: number;
}

export interface Oldest {
  example: string;
  sinceMs: number;
  unknown?: boolean;
}

export interface Origin {
  clientId?: string;
  destination: string;
  subscription?: string;
}

export interface Overview {
  counts: Counts;
  health: Health;
  machines: Machine[];
  nowMs: number;
  status: Status;
}

export interface PageConnection {
  items: Connection[];
  total: number;
}

export interface PageConsumer {
  items: Consumer[];
  total: number;
}

export interface PageJob {
  items: Job[];
  total: number;
}

export interface PageProducer {
  items: Producer[];
  total: number;
}

export interface PageSubscription {
  items: Subscription[];
  total: number;
}

export interface Parked {
  destination: string;
  nextTryMs: number;
  reason: string;
  text: string;
}

export interface PausedQueues {
  more?: boolean;
  names: string[];
}

export interface Peak {
  messages: number;
  name: string;
  timeMs: number;
}

export interface Peers {
  items: KnownPeer[];
}

export interface PermissionStamp {
  stamp: string;
}

export interface Permissions {
  admin: string[];
  read: string[];
  remark?: string;
  unrestricted: boolean;
  write: string[];
}

export interface Policy {
  alwaysRetroactive: boolean;
  deadLetterQueues?: string[];
  maxBrowsePageSize: number;
  prioritized: boolean;
  producerFlowControl: boolean;
}

export interface PolicySetting {
  isDefault: boolean;
  meaning: string;
  name: string;
  value: string;
}

export interface Problem {
  part: string;
  text: string;
}

export interface Producer {
  address: string;
  clientId: string;
  destination: string;
  id: string;
  sent: number;
  user: string;
  windowBytes: number;
}

export interface Property {
  name: string;
  type: string;
  value: string;
}

export interface Purged {
  dropped: number;
  inDoubt: number;
  inFlight: number;
  parkedSends: number;
  scheduled?: number;
  transacted: number;
}

export interface Rates {
  clearsInMs?: number;
  consumers: ConsumerRate[];
  inPerSecond: number;
  limit?: string;
  limitInMs?: number;
  outPerSecond: number;
}

export interface Reason {
  code: string;
  fix: string;
  meaning: string;
}

export interface ReasonCount {
  count: number;
  reason: string;
}

export interface Refusal {
  agoMs: number;
  count: number;
  given: string[];
  groups: string[];
  isBridge?: boolean;
  releases: string;
  right?: string;
  user: string;
  what: string;
  who: string;
}

export interface Removed {
  dropped: number;
  inDoubt: number;
  remark?: string;
}

export interface RetiredPeer {
  awayMs?: number;
  cause?: string;
  follow: boolean;
  id: string;
  inDoubt: number;
  kept: number;
  name: string;
  state: string;
}

export interface Roster {
  brokers: RosterEntry[];
}

export interface RosterEntry {
  connections: number;
  console?: string;
  counts: Counts;
  id: string;
  linked?: boolean;
  name: string;
  silent?: string;
  unmanageable?: boolean;
}

export interface RouteStep {
  id: string;
  name?: string;
}

export interface Sample {
  consumers: number;
  down?: boolean;
  forwardedPerSecond: number;
  inFlight: number;
  inPerSecond: number;
  messages: number;
  oldestMs: number;
  outPerSecond: number;
  timeMs: number;
  usage?: Usage;
}

export interface Sampling {
  oneIn: number;
}

export interface SearchResult {
  consumed?: boolean;
  cutoff?: string;
  examined: number;
  groups: DeadLetterGroup[];
  items: Match[];
  matched: number;
  maxSequence: number;
  total: number;
  ungrouped: number;
  unreadable: number;
}

export interface SendFileRequest {
  destination: string;
  file: string;
  password?: string;
  user?: string;
}

export interface SendRequest {
  correlationId?: string;
  destination: string;
  groupId?: string;
  nonPersistent?: boolean;
  password?: string;
  priority?: number;
  properties?: Property[];
  replyTo?: string;
  text: string;
  timeToLiveMs?: number;
  type?: string;
  user?: string;
}

export interface Sent {
  count: number;
}

export interface Session {
  canLogIn?: boolean;
  limited?: boolean;
  login: boolean;
  operator?: boolean;
  readOnly: boolean;
  singleSignOn?: boolean;
  user: string;
}

export interface SettingValue {
  brokers: string[];
  value: string;
}

export interface Status {
  bridges: Bridge[];
  broker: string;
  certificates: Certificate[];
  compat: number;
  connections: number;
  connectorErrors: string[];
  connectors: Connector[];
  dataFolder?: string;
  database?: string;
  deployment?: Deployment;
  destinations: Destination[];
  diskFault?: DiskFault;
  frameBytes: number;
  frameLimitBytes: number;
  framesWaiting: number;
  group?: Group;
  id: string;
  incoming: Incoming[];
  limits: Limit[];
  lockedAt?: string;
  loginErrors: string[];
  memoryBytes: number;
  memoryLimitBytes: number;
  persistent: boolean;
  pid: number;
  position: number;
  readBytes?: number;
  readersWaiting?: number;
  reasons: ReasonCount[];
  slowWriteMs?: number;
  spooled: number;
  spooledBytes: number;
  spooledTotal: number;
  storeBytes: number;
  storeDamaged?: boolean;
  storeFreeBytes: number;
  storeFull: boolean;
  storeLimitBytes: number;
  storeUnavailable?: string;
  subscriptions: Subscription[];
  tempBytes: number;
  tempFull: boolean;
  tempLimitBytes: number;
  totals: Totals;
  transactions: Transaction[];
  uptimeMs: number;
  version: string;
  waitKind?: string;
  waits?: string;
  warnings: string[];
  watchBytes?: number;
}

export interface Subscription {
  attention?: string;
  clientId: string;
  consumer?: string;
  dequeued: number;
  destination: string;
  elsewhere?: boolean;
  enqueued: number;
  inFlight: number;
  inPerSecond: number;
  members?: number;
  name: string;
  noLocal?: boolean;
  oldestAtLeast?: boolean;
  oldestMs: number;
  orphaned?: string;
  outPerSecond: number;
  peer?: string;
  reasons: ReasonCount[];
  remoteMembers?: number;
  selector?: string;
  sinceMs: number;
  size: number;
  storedBytes: number;
}

export interface Successor {
  address: string;
}

export interface Summary {
  count: number;
  max: number;
  min: number;
  sum: number;
}

export interface TopicUse {
  hasSubscriber?: boolean;
  idleMs?: number;
  name: string;
  perSecond?: number;
  published?: number;
  received?: number;
  unheard?: boolean;
}

export interface Totals {
  deadLetters: number;
  dequeued: number;
  dispatched: number;
  duplicates: number;
  enqueued: number;
  expired: number;
  forwarded: number;
  received: number;
}

export interface Trace {
  brokers: Tracing[];
  more?: boolean;
  steps: TraceStep[];
  unanswered: Unanswered[];
}

export interface TraceStep {
  broker: string;
  destination: string;
  detail?: string;
  messageId: string;
  party?: string;
  reason?: string;
  step: string;
  timeMs: number;
}

export interface Tracing {
  broker: string;
  oneIn: number;
}

export interface Traffic {
  items: Message[];
  skipped: number;
}

export interface Transaction {
  acks: number;
  destinations?: string;
  id: string;
  lost: number;
  sends: number;
  sinceMs: number;
}

export interface Transfer {
  address?: string;
}

export interface Unanswered {
  broker: string;
  why: string;
}

export interface Usage {
  connections: number;
  memoryBytes: number;
  memoryLimitBytes: number;
  storeBytes: number;
  storeLimitBytes: number;
  tempBytes: number;
  tempLimitBytes: number;
}

export interface User {
  for: string;
  groups: string[];
  httpRole?: string;
  name: string;
  source: string;
}

export interface UserGroup {
  name: string;
  users: number;
}

export interface UserPage {
  broker: string;
  groups: UserGroup[];
  items: User[];
  moreGroups: number;
  sources: UserSource[];
  total: number;
}

export interface UserSource {
  for: string;
  name: string;
  unlisted?: string;
  users: number;
}

export interface Uses {
  manage: boolean;
  onlyOwnDeadLetters?: boolean;
  read: boolean;
  send: boolean;
}

export interface Wait {
  broker?: string;
  for: string;
  subject?: string;
}

export interface Whereabouts {
  broker: string;
  consumerCount: number;
  consumers: Consumer[];
  explanation?: Explanation;
  noAdvisories?: boolean;
  producers: number;
  size: number;
  sizeUnknown?: boolean;
  topic?: TopicUse;
}
