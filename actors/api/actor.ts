import { assertNever } from '../../src/common/assert.ts';
import { type LogIndex, logIndex, type MonoMs, monoMs, type NodeName } from '../../src/common/units.ts';
import { type Address, describeServedAddresses, formatAddress, localUrl } from '../../src/config/addresses.ts';
import type { LoginConfig } from '../../src/config/login.ts';
import type { CalendarReader } from '../../src/importers/calendars/calendar-reader.ts';
import { listenAdvice } from '../../src/platform/listen-errors.ts';
import { Timers } from '../../src/runtime/callback-timers.ts';
import type { MetricsSource } from '../../src/runtime/counters.ts';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import { orderedTurns } from '../../src/runtime/ordered-turns.ts';
import {
  type Actor,
  type ActorDefinition,
  type Context,
  localRef,
  type Random,
  type Ref,
  type ReplyToken,
} from '../../src/runtime/types.ts';
import type { CalendarSource } from '../../src/schedule/calendars.ts';
import type { ReadStoredZone, ReadZoneDefaults } from '../../src/schedule/cluster-zones.ts';
import type { CreateKeyPair } from '../../src/security/pinned-pairs.ts';
import type { SecretKeys } from '../../src/security/secret-keys.ts';
import { CertificateWatch, type KeyPairPaths, type LoadedKeyPair } from '../../src/security/tls-files.ts';
import type { JobRules } from '../../src/state/jobs/definition/job-rules.ts';
import type { StateReads } from '../../src/state/machine/state-reader.ts';
import { keyOfRun } from '../../src/state/runs/records.ts';
import { StoredCalendars, StoredDefaultZone, storedZones } from '../../src/state/schedules/schedule-sources.ts';
import type { JobSecrets } from '../../src/state/secrets/job-secrets.ts';
import type { ExecutorCommand } from '../executor/protocol.ts';
import type { FleetCommand } from '../fleet/protocol.ts';
import { Proposer } from '../log/client.ts';
import type { LogCommand } from '../log/protocol.ts';
import { MemberList } from '../membership/client.ts';
import type { MembersEvent, MembershipCommand } from '../membership/protocol.ts';
import type { StateCommand, StateTextEvent } from '../state/protocol.ts';
import type { TransportCommand } from '../transport/protocol.ts';
import { TokenRateLimiter } from './access/authentication.ts';
import { OpenStreams } from './access/open-streams.ts';
import { OwnToken, type TokenSecretStore } from './access/own-token.ts';
import type { LoginProvider } from './access/sso/provider.ts';
import { Sessions } from './access/sso/sessions.ts';
import { type AccessPorts, TokenRequirement } from './access/token-requirement.ts';
import { Api } from './api.ts';
import { HostCrontabs } from './crontabs/host-crontabs.ts';
import { RefusedDeliveries } from './inbound/refused-deliveries.ts';
import { InboundTraffic } from './inbound/traffic.ts';
import { UnfinishedSteps } from './jobs/instance-steps.ts';
import { JobListing } from './jobs/job-index/listing.ts';
import { JobJsonCache } from './jobs/job-json-cache.ts';
import { NodeCounts } from './jobs/nodes/node-counts.ts';
import { NodeSurveys } from './jobs/nodes/node-surveys.ts';
import { AgentSockets } from './nodes/agent-sockets.ts';
import { ActorRequests } from './nodes/cluster-requests.ts';
import { KnownCluster, LeaderClient, SecretKeyWatch } from './nodes/cluster-view.ts';
import { InboundWatch } from './nodes/inbound-watch.ts';
import { NodeMatching } from './nodes/node-matching.ts';
import { NodeRecords } from './nodes/node-records.ts';
import { OutputSubscription } from './outputs/followers.ts';
import { OpenOutputs } from './outputs/open-outputs.ts';
import type { StoredOutput, StoredOutputQuery } from './outputs/output-finder.ts';
import { findUnneededOutputs } from './outputs/whole-outputs.ts';
import { UndoneJobs } from './problems/attention/undone-jobs.ts';
import { findDiskAnnouncement } from './problems/full-disk.ts';
import { OpenProblems } from './problems/open-problems.ts';
import { ProblemWatch } from './problems/problem-watch.ts';
import type { ApiCommand } from './protocol.ts';
import { PreparedOutcomes } from './runs/report/prepared-outcomes.ts';
import { RunReports } from './runs/report/reports.ts';
import { ActiveWork } from './runs/running.ts';
import { AttemptWaiters, RunWaiters } from './runs/waiting-requests.ts';
import { DueForecast } from './schedules/due-forecast.ts';
import { JobLoads } from './schedules/job-loads.ts';
import { SecretKeySharing } from './secrets/secret-key-sharing.ts';
import { Consistency } from './server/consistency.ts';
import { EventHub } from './server/events/event-hub.ts';
import type {
  AnswerHead,
  AnswerStream,
  HttpHandler,
  HttpServer,
  HttpServerFactory,
  WebSocketListener,
} from './server/http.ts';
import type { Priority } from './server/priorities.ts';
import { ReadDeadline } from './server/read-deadline.ts';
import type { Services, WebFile } from './server/services.ts';
import { StateSubscription } from './server/state-subscription.ts';
import { StateWaiters } from './server/state-waiters.ts';
import { WriteLanes } from './server/write-lanes.ts';
import { ActorWrites } from './server/writes.ts';

export const limits = {
  /**
   * Each turn of the event loop serves at least this many waiting requests, and further ones until it has taken
   * `requestTurnMs`.
   */
  requestsPerTurn: 64,
  requestTurnMs: 100,
} as const;

/** Both limits of a turn are multiplied by these factors, so that requests with a low priority are refused first. */
const turnFactors: Readonly<Record<Priority, number>> = { low: 1, normal: 2, high: 3 };

type Turns = Pick<Context<never>, 'enter'>;

/**
 * Wraps a response stream. The callback of `whenReady` is then queued like a message to the actor, so that it never
 * runs while the actor handles another one.
 */
const streamInTurns = (turns: Turns, stream: AnswerStream): AnswerStream => ({
  write: (chunk) => stream.write(chunk),
  get isBehind() {
    return stream.isBehind;
  },
  whenReady: (ready) => stream.whenReady(() => turns.enter(ready)),
  end: () => stream.end(),
  cut: () => stream.cut(),
});

const listenInTurns = (turns: Turns, listener: WebSocketListener): WebSocketListener => ({
  opened: (socket) => turns.enter(() => listener.opened(socket)),
  received: (message) => turns.enter(() => listener.received?.(message)),
  drained: () => turns.enter(() => listener.drained()),
  closed: () => turns.enter(() => listener.closed()),
});

/**
 * The counters of responses, by the first digit of their status. Creating and hashing the name for each response would
 * take 3 % of the processor time of a small request.
 */
const answerCounters = Array.from({ length: 6 }, (_, digit) => `http_answers_total{class="${digit}xx"}`);

const GAUGE = 'submissions_paused';

/**
 * Remembers whether this node accepts new jobs. The value is stored in a metrics gauge, which survives a restart of
 * this actor, but not a restart of the node.
 */
class SubmissionPause {
  readonly #context: Pick<Context<never>, 'gauge'>;
  #isPaused: boolean;

  constructor(context: Pick<Context<never>, 'gauge'>, metrics: MetricsSource) {
    this.#context = context;
    this.#isPaused = metrics.readGauges().get(GAUGE) === 1;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  set isPaused(isPaused: boolean) {
    this.#isPaused = isPaused;
    this.#context.gauge(GAUGE, isPaused ? 1 : 0);
  }
}

/** Returns a random UUID. */
function randomUuid(random: Random): string {
  const words = Array.from({ length: 4 }, () =>
    random
      .below(2 ** 32)
      .toString(16)
      .padStart(8, '0'),
  );
  return words.join('').replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
}

/**
 * Limits how many requests are served in one iteration of the event loop, so that the actor also has time to handle its
 * messages. Further requests in the same iteration are rejected with status 503.
 */
export class TurnBudget {
  #begunMs: MonoMs | null = null;
  #served = 0;

  /**
   * Returns whether another request may be served in this iteration of the event loop. Returns false if at least
   * `limits.requestsPerTurn` requests were served and this has taken too long.
   */
  tryAdmit(nowMs: MonoMs, priority: Priority): boolean {
    this.#begunMs ??= nowMs;
    const factor = turnFactors[priority];
    const isLong = nowMs - this.#begunMs > factor * limits.requestTurnMs;
    if (isLong && this.#served >= factor * limits.requestsPerTurn) return false;
    this.#served += 1;
    return true;
  }

  turnEnded(): void {
    this.#begunMs = null;
    this.#served = 0;
  }
}

/** Detects that the process was suspended. A timer that should fire every second is then several seconds late. */
export class Standstill {
  static readonly #noticeableMs = 3_000;
  static readonly #recentMs = 1_000;
  #tickedAtMs: MonoMs;
  #endedAtMs = Number.NEGATIVE_INFINITY;

  constructor(nowMs: MonoMs) {
    this.#tickedAtMs = nowMs;
  }

  /** Records the time. Must be called every second. */
  tick(nowMs: MonoMs): void {
    this.#look(nowMs);
    this.#tickedAtMs = nowMs;
  }

  /**
   * Whether the process continued less than a second ago, after it was suspended. Also compares the clock on each call,
   * because a request may arrive before the delayed timer fires.
   */
  wasRecent(nowMs: MonoMs): boolean {
    this.#look(nowMs);
    return nowMs - this.#endedAtMs < Standstill.#recentMs;
  }

  #look(nowMs: MonoMs): void {
    if (nowMs - this.#tickedAtMs > Standstill.#noticeableMs) this.#endedAtMs = nowMs;
  }
}

export interface ApiConfig {
  readonly nodeName: NodeName;
  /** An empty host stands for all addresses of the machine, and port 0 for any free port. */
  readonly httpAddress: { readonly host: string; readonly port: number };
  /** An additional address that only serves the inbound routes. */
  readonly inboundAddress?: Address | null;
  /** See `AgentConfig`. */
  readonly inboundUrl?: string;
  readonly isInboundUrlGuessed?: boolean;
  readonly ui: boolean;
  readonly version: string;
  readonly region: string;
  readonly encrypted: boolean;
  /** Host names under which a proxy reaches this server, in lower case. */
  readonly httpNames: readonly string[];
  /** `--insecure-open`: nobody needs a token. */
  readonly insecureOpen: boolean;
  /** Whether the log goes to a terminal, where it may contain a secret for the person who has started the node. */
  readonly logsToTerminal: boolean;
  /** The files of the certificate. Null for plain HTTP. */
  readonly tls: KeyPairPaths | null;
  readonly login: LoginConfig;
}

export interface ApiPorts extends AccessPorts {
  /** Opens the state, which the `state` actor has already opened for writing. Calls `onRecord` before each read. */
  readonly state: (onRecord: () => void) => StateReads;
  readonly server: HttpServerFactory;
  /**
   * Returns the certificate if its files have changed since the last call, and null otherwise. For plain HTTP, the
   * function itself is null.
   */
  readonly certificate: (() => LoadedKeyPair | null) | null;
  /**
   * `readDefaultZone` returns the time zone for schedules that don't set one. Null stands for the time zone of this
   * server.
   */
  readonly rules: (calendars: CalendarSource, readDefaultZone: ReadZoneDefaults, readZone: ReadStoredZone) => JobRules;
  readonly secrets: JobSecrets;
  readonly secretKeys: SecretKeys;
  readonly createIdentity: CreateKeyPair;
  readonly metrics: MetricsSource;
  readonly webFiles: ReadonlyMap<string, WebFile>;
  readonly ownToken: TokenSecretStore;
  /** Null if single sign-on is not configured. */
  readonly loginProvider: LoginProvider | null;
  readonly calendarReader: Pick<CalendarReader, 'read'>;
  readonly findStoredOutput: (query: StoredOutputQuery) => Promise<StoredOutput>;
  /** For how long this thread has waited for a CPU since its start. Undefined if the system doesn't report that. */
  readonly waitedMs?: () => number;
}

/** How long a node that shuts down waits for open requests. */
const DRAIN_MS = 2_000;
const DRAIN_TIMER = 'drain';
const LISTING_TIMER = 'listing';
const EVENTS_TIMER = 'events';
const GAUGES_TIMER = 'gauges';
const GAUGES_MS = 1_000;

/**
 * Serves the HTTP API, the web interface and the event stream of a node.
 *
 * Each server has a copy of the whole state, so most requests are answered without asking another node. A change
 * becomes a command, which is proposed to the log. The response is sent when the command has been applied here, so that
 * the client can read its own change immediately.
 *
 * The design takes these situations into account:
 * - A client changes a job on one server and reads it on another one. `Consistency` waits until this server has caught
 *   up.
 * - There is no leader. Reading still works, and changes wait for the next election.
 * - Many clients send changes at the same time. Launches wait behind them in the log, so `WritePacer` limits their
 *   number.
 * - There are 100,000 jobs. Lists are produced in small pieces, so that other requests are not blocked.
 */
class ApiActor implements Actor<ApiCommand> {
  readonly #context: Context<ApiCommand>;
  readonly #config: ApiConfig;
  /** Its URL changes when the configuration is reloaded. */
  readonly #node: { -readonly [Key in keyof Services['node']]: Services['node'][Key] };
  readonly #state: StateReads;
  readonly #proposer: Proposer;
  readonly #listing: JobListing;
  readonly #problemWatch: ProblemWatch;
  readonly #announceDisk: () => void;
  readonly #nodeMatching: NodeMatching;
  readonly #nodeRecords: NodeRecords;
  readonly #unfinishedSteps: UnfinishedSteps;
  readonly #inboundWatch: InboundWatch;
  readonly #jobLoads: JobLoads;
  readonly #jobTexts = new JobJsonCache();
  readonly #waits = new RunWaiters(
    (job, runStamp) => this.#state.get('runs', keyOfRun(job, runStamp))?.result === null,
    (delayMs, turn) => this.#timers.after(delayMs, turn),
  );
  readonly #stateWaiters = new StateWaiters((delayMs, turn) => this.#timers.after(delayMs, turn));
  readonly #timers: Timers;
  readonly #consistency: Consistency;
  readonly #writes: ActorWrites<ApiCommand>;
  readonly #lanes = new WriteLanes(() => this.#context.monoNow());
  readonly #requests: ActorRequests<ApiCommand>;
  readonly #inbound = new InboundTraffic();
  readonly #refusedDeliveries: RefusedDeliveries;
  readonly #turnBudget = new TurnBudget();
  readonly #standstill: Standstill;
  readonly #deadline: ReadDeadline;
  readonly #attemptWaits = new AttemptWaiters();
  readonly #cluster: KnownCluster;
  readonly #memberList = new MemberList();
  readonly #access: TokenRequirement;
  readonly #defaultZone: StoredDefaultZone;
  readonly #ownToken: OwnToken;
  readonly #checkStreams: () => void;
  readonly #outputs: OutputSubscription;
  readonly #problems: OpenProblems;
  readonly #outcomes: PreparedOutcomes;
  readonly #stateSubscription: StateSubscription;
  readonly #events: EventHub;
  readonly #server: HttpServer;
  /** Also contains the server of the inbound address, if there is one. */
  readonly #servers: HttpServer[];
  readonly #certificate: CertificateWatch | null;
  readonly #secretKeys: SecretKeyWatch;
  readonly #crontabs: HostCrontabs;
  readonly #keySharing: SecretKeySharing;
  readonly #agentSockets: AgentSockets;
  #appliedIndex: LogIndex = logIndex(0);
  #whenStopped: (() => void) | null = null;

  constructor(context: Context<ApiCommand>, config: ApiConfig, ports: ApiPorts) {
    this.#context = context;
    this.#config = config;
    const { nodeName, version, region, encrypted, ui, inboundUrl = '', isInboundUrlGuessed = false } = config;
    this.#node = { name: nodeName, version, region, encrypted, ui, inboundUrl, isInboundUrlGuessed };
    this.#standstill = new Standstill(context.monoNow());
    this.#deadline = new ReadDeadline({
      monoNow: () => context.monoNow(),
      waitedMs: ports.waitedMs ?? (() => 0),
      warn: (message, fields) => context.log.warn(message, fields),
    });
    this.#state = ports.state(() => this.#deadline.check());
    this.#agentSockets = new AgentSockets(context);
    this.#defaultZone = new StoredDefaultZone(this.#state);
    this.#listing = new JobListing(this.#state, (afterMs) => {
      context.arm(LISTING_TIMER, monoMs(context.monoNow() + afterMs));
    });
    this.#timers = new Timers(context);
    this.#access = new TokenRequirement(context, this.#state.access, config, ports);
    this.#proposer = new Proposer(context, config.nodeName, { mayForward: true, state: this.#state });
    this.#consistency = new Consistency(context, this.#timers, this.#appliedIndex);
    this.#cluster = new KnownCluster(context, config.region, this.#state, (done) =>
      this.#consistency.awaitConsistency(done),
    );
    this.#jobLoads = new JobLoads(
      this.#state,
      () => this.#cluster.defaultUntagged(),
      (delayMs, turn) => this.#timers.after(delayMs, turn),
    );
    this.#outcomes = new PreparedOutcomes({
      state: this.#state,
      jobs: { index: (done) => this.#listing.index(done) },
      nowMs: () => context.wallNow(),
      after: (delayMs, turn) => this.#timers.after(delayMs, turn),
    });
    this.#problems = new OpenProblems({
      state: this.#state,
      jobOwner: (name) => this.#listing.ownerOf(name),
      version: () => String(this.#appliedIndex),
      nowMs: () => context.wallNow(),
      after: (delayMs, turn) => this.#timers.after(delayMs, turn),
    });
    const leader = new LeaderClient(context, this.#timers, this.#cluster);
    const waits = { launches: this.#waits, executions: this.#attemptWaits };
    this.#writes = new ActorWrites(context, this.#proposer, this.#state, waits, { lanes: this.#lanes });
    this.#requests = new ActorRequests(context, leader, this.#cluster);
    this.#ownToken = new OwnToken(context, config.nodeName, ports.ownToken, {
      access: this.#access,
      reads: this.#state.access,
      consistency: this.#consistency,
      writes: this.#writes,
    });
    this.#outputs = new OutputSubscription(context, this.#state, (delayMs, turn) => this.#timers.after(delayMs, turn));
    this.#stateSubscription = new StateSubscription(this.#state, {
      listing: this.#listing,
      jobLoads: this.#jobLoads,
      jobTexts: this.#jobTexts,
      problems: this.#problems,
      outcomes: this.#outcomes,
      launches: this.#waits,
      executions: this.#attemptWaits,
      follows: this.#outputs.follows,
    });
    this.#events = new EventHub({
      nowMs: () => context.wallNow(),
      output: {
        wanted: (isWanted) => this.#outputs.subscribeToAll(isWanted),
        after: (delayMs, turn) => this.#timers.after(delayMs, turn),
      },
    });
    this.#secretKeys = new SecretKeyWatch(context, ports.secretKeys, this.#state);
    this.#keySharing = new SecretKeySharing(context, config, ports.secretKeys, {
      cluster: this.#cluster,
      timers: this.#timers,
      announce: () => this.#secretKeys.announce(),
    });
    const services = this.#services(ports);
    this.#checkStreams = () => services.openStreams.check(services);
    this.#problemWatch = new ProblemWatch(services);
    this.#announceDisk = () => {
      const message = findDiskAnnouncement(services, services.cluster.members());
      if (message !== null) context.send(localRef<MembershipCommand>('membership'), message);
    };
    this.#nodeMatching = new NodeMatching(services);
    this.#nodeRecords = new NodeRecords(services);
    this.#unfinishedSteps = new UnfinishedSteps(services);
    this.#inboundWatch = new InboundWatch(services, context.log);
    this.#crontabs = services.crontabs;
    this.#refusedDeliveries = services.refusedDeliveries;
    const { certificate: look } = ports;
    const renewed = (): void => {
      for (const server of this.#servers) server.renewCertificate();
    };
    this.#certificate =
      look === null
        ? null
        : new CertificateWatch(context, {
            use: 'http',
            look,
            renewed,
            announceEnd: (of, date) =>
              context.send(localRef<MembershipCommand>('membership'), { type: 'announceEndDate', of, date }),
          });
    this.#server = ports.server(this.#handler(new Api(services)));
    this.#servers = [this.#server];
    const { inboundAddress = null } = config;
    const inbound = inboundAddress && ports.server(this.#handler(new Api(services, 'inbound')), 'inbound');
    if (inbound !== null) this.#servers.push(inbound);
    this.#everySecond();
    const serveApi = (): void => this.#listen(this.#server, config.httpAddress, (address) => this.#ready(address));
    if (inbound === null || inboundAddress === null) serveApi();
    else
      this.#listen(inbound, inboundAddress, (address) => {
        context.log.info('listening for inbound connections', { address: formatAddress(address) });
        serveApi();
      });
  }

  receive(message: ApiCommand, reply: ReplyToken | null): void {
    switch (message.type) {
      case 'leadership':
        this.#cluster.update(message);
        this.#consistency.leadershipChanged();
        this.#proposer.leadershipChanged(message);
        this.#events.leadership(message.leader, message.isLeader);
        this.#outputs.leadershipChanged(message, this.#events);
        return;
      case 'members':
        this.#membersChanged(message);
        return;
      case 'following':
      case 'stateTold':
        this.#stateMoved(message);
        return;
      case 'proposalApplied':
        // If the `state` actor has not reported this log index yet, it has restarted, and doesn't send its changes to
        // this actor at the moment. The caches may therefore lack the change that was just applied.
        if (message.index > this.#appliedIndex) {
          this.#refreshState();
          this.#stateSubscription.changesMissed();
        }
        this.#proposer.receive(message);
        return;
      case 'proposalRefused':
        this.#proposer.receive(message);
        return;
      case 'outputArrived':
        this.#outputs.arrived(message, this.#events);
        return;
      case 'linkUp':
      case 'dispatcherRestarted':
        this.#outputs.dispatcherConnected(message.node, this.#events);
        return;
      case 'hostRead':
        this.#crontabs.hostRead(message);
        return;
      case 'writeSocket':
      case 'closeSocket':
      case 'resetSockets':
        this.#agentSockets.perform(message);
        return;
      case 'useUrls':
        this.#access.publicUrl = message.publicUrl;
        this.#node.inboundUrl = message.inboundUrl;
        this.#node.isInboundUrlGuessed = message.isInboundUrlGuessed;
        return;
      case 'linkLost':
        return;
      case 'listInboundRequests':
        if (reply !== null)
          this.#context.reply(reply, this.#inbound.latest(this.#state.get('jobUrls', message.job) ?? ''));
        return;
      case 'outputsKept':
        this.#consistency.awaitConsistency((isReached) => {
          const ids = isReached ? findUnneededOutputs(this.#state, message) : [];
          const executor: Ref<ExecutorCommand> = { actor: 'executor', node: message.node };
          if (ids.length > 0) this.#context.send(executor, { type: 'dropOutputs', ids });
        });
        return;
      case 'shareSecretKeys':
        if (reply !== null) this.#context.reply(reply, this.#keySharing.share(message));
        return;
      default:
        assertNever(message);
    }
  }

  peerStarted(actor: string): void {
    const { self } = this.#context;
    this.#proposer.peerStarted(actor);
    if (actor === 'log') {
      this.#context.send(localRef<LogCommand>('log'), { type: 'watchLeadership', watcher: self });
    } else if (actor === 'membership') {
      this.#context.send(localRef<MembershipCommand>('membership'), {
        type: 'watchMembers',
        watcher: self,
        withOutbound: true,
      });
      this.#secretKeys.announce();
    } else if (actor === 'state') {
      this.#context.send(localRef<StateCommand>('state'), { type: 'watchState', watcher: self, of: 'texts' });
    } else if (actor === 'dispatcher') {
      this.#dispatcherStarted();
    } else if (actor === 'fleet') {
      this.#crontabs.forgetHosts();
      this.#context.send(localRef<FleetCommand>('fleet'), { type: 'watchHosts', watcher: self });
    } else if (actor === 'transport') {
      this.#context.send(localRef<TransportCommand>('transport'), { type: 'watchLinks', watcher: self });
    }
  }

  #membersChanged(event: MembersEvent): void {
    const members = this.#memberList.update(event);
    if (members === null) return;
    this.#cluster.update({ type: 'members', members });
    this.#events.members(members);
  }

  #dispatcherStarted(): void {
    const { nodeName: node } = this.#config;
    this.#outputs.dispatcherConnected(node, this.#events);
    if (!this.#cluster.isLeader()) return;
    for (const { name, status, tags } of this.#cluster.members()) {
      if (name === node || status !== 'alive' || tags.server !== 'true') continue;
      const api: Ref<ApiCommand> = { actor: 'api', node: name };
      this.#context.send(api, { type: 'dispatcherRestarted', node });
    }
  }

  timer(key: string): void {
    if (key === LISTING_TIMER) this.#listing.readNextSlice();
    else if (key === GAUGES_TIMER) this.#everySecond();
    else if (key === DRAIN_TIMER) this.#stopped();
    // Nothing to do when the timer for sending events fires, because `endOfBatch` sends the remaining events.
    else if (key !== EVENTS_TIMER && !this.#proposer.timer(key)) this.#timers.timer(key);
  }

  #everySecond(): void {
    this.#standstill.tick(this.#context.monoNow());
    this.#lanes.sweep();
    this.#refusedDeliveries.store();
    this.#checkStreams();
    this.#inboundWatch.check();
    this.#ownToken.ensure();
    this.#certificate?.look();
    this.#keySharing.look();
    this.#secretKeys.look();
    this.#announceDisk();
    this.#context.gauge('event_clients', this.#events.connectionCount);
    const { output, others } = this.#events.keptBytes;
    this.#context.gauge('event_bytes_kept', others);
    this.#context.gauge('event_output_bytes_kept', output);
    this.#context.gauge('event_bytes_buffered', this.#events.bufferedBytes);
    if (this.#whenStopped === null) {
      this.#nodeRecords.check();
      this.#nodeMatching.check();
      this.#unfinishedSteps.check();
      this.#problemWatch.check();
    }
    this.#context.gauge('api_writes_waiting', this.#lanes.waiting);
    this.#context.gauge('leader_lost_timestamp_seconds', Math.floor((this.#cluster.leaderlessSince() ?? 0) / 1_000));
    this.#context.arm(GAUGES_TIMER, monoMs(this.#context.monoNow() + GAUGES_MS));
  }

  endOfTurn(): void {
    this.#deadline.turnEnded();
  }

  /**
   * Sends only a limited number of events after each batch of messages, so that requests don't have to wait until all
   * events are sent.
   */
  endOfBatch(): void {
    this.#turnBudget.turnEnded();
    this.#deadline.paused();
    this.#proposer.endOfBatch();
    if (this.#events.pump()) this.#context.arm(EVENTS_TIMER, this.#context.monoNow());
  }

  check(): void {
    this.#lanes.check();
  }

  stop(done: () => void): void {
    this.#whenStopped = done;
    this.#context.arm(DRAIN_TIMER, monoMs(this.#context.monoNow() + DRAIN_MS));
    this.#events.closeAll();
    this.#agentSockets.closeAll();
    let draining = this.#servers.length;
    const drained = (): void => {
      draining -= 1;
      if (draining === 0) this.#stopped();
    };
    for (const server of this.#servers) server.drain(() => this.#context.enter(drained));
  }

  #stopped(): void {
    const done = this.#whenStopped;
    if (done === null) return;
    this.#whenStopped = null;
    this.#context.disarm(DRAIN_TIMER);
    for (const server of this.#servers) server.close();
    done();
  }

  #refreshState(): void {
    this.#state.refresh();
    this.#access.stateChanged();
    this.#defaultZone.invalidate();
    this.#cluster.stateChanged();
  }

  #stateMoved(event: StateTextEvent): void {
    const missedSome = event.type === 'following' || event.after !== this.#appliedIndex;
    this.#appliedIndex = event.appliedIndex;
    this.#refreshState();
    if (event.type === 'following') this.#events.following(event.appliedIndex);
    else this.#events.changed(event.after, event.appliedIndex, event.changes);
    if (event.type === 'stateTold') {
      this.#lanes.attemptsStarted(event.startedAttempts);
      this.#stateSubscription.changed(event);
    }
    if (missedSome) this.#stateSubscription.changesMissed();
    // Requests that wait for this log index are answered last, because they read from the caches that were just
    // updated.
    this.#consistency.applied(event.appliedIndex);
    this.#stateWaiters.recheck();
  }

  #listen(server: HttpServer, { host, port }: Address, listening: (address: Address) => void): void {
    server.listen(host, port, (outcome) =>
      this.#context.enter(() => {
        if (outcome.ok) listening({ host, port: outcome.port });
        else {
          const flag = server === this.#server ? '--http-addr' : '--inbound-addr';
          const advice = listenAdvice(outcome.error, { host: flag, port: flag });
          this.#context.stopNode(
            exitCodes.httpAddress,
            `cannot serve HTTP on ${host}:${port}: ${outcome.error}; ${advice}`,
          );
        }
      }),
    );
  }

  #ready(address: Address): void {
    const where = describeServedAddresses(address, this.#config);
    const { engine, packageName = engine } = this.#server;
    this.#context.log.info(`Carillon ${this.#config.version} is ready: ${where}`, { engine, package: packageName });
    const { ui, tls, logsToTerminal, insecureOpen } = this.#config;
    if (ui && logsToTerminal && !insecureOpen) {
      const link = `${localUrl(address, tls !== null)}/ui/#login=${this.#ownToken.newLinkSecret()}`;
      this.#context.log.info(`this link logs a browser in as an admin, and works once: ${link}`);
    }
    this.#context.ready();
  }

  /**
   * Returns the handler for the HTTP server. Each request is queued like a message to this actor, so that the actor
   * handles one at a time.
   */
  #handler(api: Api): HttpHandler {
    const counted = <Head extends AnswerHead>(answer: Head): Head => {
      this.#context.count(answerCounters[Math.floor(answer.status / 100)] ?? '');
      return answer;
    };
    return {
      bodyLimit: (method, target) => api.bodyLimit(method, target),
      isInbound: (method, target) => api.isInbound(method, target),
      isBodyCut: (method, target) => api.isBodyCut(method, target),
      findJobUrl: (method, target) => api.findJobUrl(method, target),
      localSockets: () => this.#access.localSockets(),
      refuseBody: (reason, limitBytes, line) => counted(api.refuseBody(reason, limitBytes, line)),
      failed: (error) => counted(api.failed(error)),
      handle: ({ request, answer, stream, address, isFromOwnUser, upgrade, onAborted }) =>
        this.#context.enter(() =>
          api.handle({
            request,
            answer: (given) => answer(counted(given)),
            stream: (head) => streamInTurns(this.#context, stream(counted(head))),
            address,
            isFromOwnUser,
            upgrade:
              upgrade === null
                ? null
                : (listener) => upgrade(listenInTurns({ enter: orderedTurns(this.#context) }, listener)),
            onAborted: (listener) => onAborted(() => this.#context.enter(listener)),
          }),
        ),
    };
  }

  #sessions({ loginProvider: provider, newSecret }: ApiPorts): Sessions | null {
    if (provider === null) return null;
    const context = this.#context;
    return new Sessions({
      provider,
      newSecret,
      state: this.#state,
      writes: this.#writes,
      cluster: this.#cluster,
      nowMs: () => context.wallNow(),
      after: (delayMs, turn) => this.#timers.after(delayMs, turn),
      enter: (turn) => context.enter(turn),
      warn: (message, fields) => context.log.warn(message, fields),
    });
  }

  #services(ports: ApiPorts): Services {
    const context = this.#context;
    const clock = {
      nowMs: () => context.wallNow(),
      after: (delayMs: number, turn: () => void) => this.#timers.after(delayMs, turn),
    };
    const calendars = new StoredCalendars({
      appliedIndex: () => this.#appliedIndex,
      get: (table, key) => this.#state.get(table, key),
    });
    const warn: Services['warn'] = (message, fields) => context.log.warn(message, fields);
    const rules = ports.rules(calendars, () => this.#defaultZone.read(), storedZones(this.#state));
    const deadline = this.#deadline;
    const listing = deadline.shared(this.#listing);
    return {
      nowMs: clock.nowMs,
      after: (delayMs, turn) => clock.after(delayMs, deadline.bind(turn)),
      readDeadline: deadline,
      node: this.#node,
      state: this.#state,
      jobPage: (query, done) => listing.page(query, done),
      jobIndex: (done) => listing.index(done),
      jobOwner: (name) => this.#listing.ownerOf(name),
      runReports: deadline.shared(
        new RunReports({
          ...clock,
          state: this.#state,
          rules,
          jobs: this.#listing,
          outcomes: this.#outcomes.cache,
        }),
      ),
      problems: deadline.shared(this.#problems),
      undoneJobs: deadline.shared(
        new UndoneJobs({
          ...clock,
          state: this.#state,
          jobOwner: (name) => listing.ownerOf(name),
          version: () => String(this.#appliedIndex),
        }),
      ),
      jobLoads: deadline.shared(this.#jobLoads),
      forecast: deadline.shared(new DueForecast({ ...clock, rules, jobs: this.#listing })),
      activeWork: deadline.shared(new ActiveWork({ ...clock, state: this.#state, rules, cluster: this.#cluster })),
      jobJsonCache: this.#jobTexts,
      stateWaiters: this.#stateWaiters,
      writes: this.#writes,
      requests: this.#requests,
      cluster: this.#cluster,
      crontabs: new HostCrontabs(context, clock.nowMs),
      agentSockets: this.#agentSockets,
      inbound: this.#inbound,
      refusedDeliveries: new RefusedDeliveries({ ...clock, state: this.#state, writes: this.#writes, warn }),
      access: this.#access,
      ownToken: this.#ownToken,
      openStreams: new OpenStreams(),
      nodeCounts: deadline.shared(new NodeCounts()),
      nodeSurveys: deadline.shared(new NodeSurveys({ ...clock, state: this.#state, rules, cluster: this.#cluster })),
      tokenRateLimiter: new TokenRateLimiter(),
      sessions: this.#sessions(ports),
      whenConsistent: (done) => this.#consistency.awaitConsistency(done),
      rules,
      secrets: ports.secrets,
      secretKeys: ports.secretKeys,
      metrics: ports.metrics,
      count: (name) => context.count(name),
      provideSecretsKey: (done) => this.#keySharing.provideKey(done),
      addSecretsKeys: (keys, done) => this.#keySharing.addKeys(keys, done),
      createIdentity: (done) => ports.createIdentity((made) => context.enter(() => done(made))),
      events: this.#events,
      outputs: this.#outputs.follows,
      openOutputs: deadline.shared(
        new OpenOutputs({ ...clock, state: this.#state, snapshots: this.#outputs.snapshots }),
      ),
      webFiles: ports.webFiles,
      readCalendar: (request, done) =>
        ports.calendarReader.read(request, (outcome) => context.enter(() => done(outcome))),
      findStoredOutput: (query, done) =>
        void ports.findStoredOutput(query).then((found) => context.enter(() => done(found))),
      pause: new SubmissionPause(context, ports.metrics),
      running: { backups: 0, searches: 0, downloads: 0 },
      hasCapacity: (priority) => this.#turnBudget.tryAdmit(context.monoNow(), priority),
      hasStoodStill: () => this.#standstill.wasRecent(context.monoNow()),
      uuid: () => randomUuid(context.random),
      warn,
    };
  }
}

export const definition: ActorDefinition<ApiCommand, ApiConfig, ApiPorts> = {
  mailbox: { capacity: 65_536, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new ApiActor(context, config, ports),
};
