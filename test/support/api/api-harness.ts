import { TokenRateLimiter } from '../../../actors/api/access/authentication.ts';
import { OpenStreams } from '../../../actors/api/access/open-streams.ts';
import { Api } from '../../../actors/api/api.ts';
import { HostCrontabs } from '../../../actors/api/crontabs/host-crontabs.ts';
import { RefusedDeliveries } from '../../../actors/api/inbound/refused-deliveries.ts';
import { InboundTraffic } from '../../../actors/api/inbound/traffic.ts';
import { JobListing } from '../../../actors/api/jobs/job-index/listing.ts';
import { JobJsonCache } from '../../../actors/api/jobs/job-json-cache.ts';
import { NodeCounts } from '../../../actors/api/jobs/nodes/node-counts.ts';
import type { ClusterRequests, KeyChange, KeyReport, LogServers } from '../../../actors/api/nodes/cluster-requests.ts';
import type { ClusterMember, ClusterView } from '../../../actors/api/nodes/cluster-view.ts';
import { OutputFollowers, storedOutput } from '../../../actors/api/outputs/followers.ts';
import { OpenOutputs } from '../../../actors/api/outputs/open-outputs.ts';
import type { OutputSoFar } from '../../../actors/api/outputs/output-snapshots.ts';
import { UndoneJobs } from '../../../actors/api/problems/attention/undone-jobs.ts';
import { OpenProblems } from '../../../actors/api/problems/open-problems.ts';
import { ProblemWatch } from '../../../actors/api/problems/problem-watch.ts';
import { RunReports } from '../../../actors/api/runs/report/reports.ts';
import { ActiveWork } from '../../../actors/api/runs/running.ts';
import { DueForecast } from '../../../actors/api/schedules/due-forecast.ts';
import { JobLoads } from '../../../actors/api/schedules/job-loads.ts';
import { isApiErrorCode } from '../../../actors/api/server/errors.ts';
import { EventHub } from '../../../actors/api/server/events/event-hub.ts';
import type { HttpAnswer, RequestHeaders, WebSocketPort } from '../../../actors/api/server/http.ts';
import type { Done, Result } from '../../../actors/api/server/outcomes.ts';
import type { Services, WebFile } from '../../../actors/api/server/services.ts';
import type { ManualRunRequest, Writes } from '../../../actors/api/server/writes.ts';
import type { TakeOverReport } from '../../../actors/dispatcher/take-over.ts';
import { Fleet } from '../../../actors/fleet/fleet.ts';
import { readSummary } from '../../../actors/notifier/summaries.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import { runToCompletion } from '../../../src/common/time-slices.ts';
import { attemptIdOf, type NodeName, type Stamp, wallMs, wallNsOf } from '../../../src/common/units.ts';
import type { CalendarOutcome } from '../../../src/importers/calendars/calendar-reader.ts';
import { readCalendar } from '../../../src/importers/calendars/read-calendar.ts';
import type { RunSummaryMessage } from '../../../src/notifications/run-summary.ts';
import type { AskOutcome } from '../../../src/runtime/types.ts';
import { ClusterZones } from '../../../src/schedule/cluster-zones.ts';
import { cronExtensions } from '../../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../../src/schedule/time-zones.ts';
import { makePinnedPair } from '../../../src/security/certificates.ts';
import { SecretKeys } from '../../../src/security/secret-keys.ts';
import type { ImportItem, ImportSource } from '../../../src/state/backups/command-fields.ts';
import type { InboundRequest } from '../../../src/state/inbound/requests.ts';
import { ScheduleRules } from '../../../src/state/jobs/definition/schedule-rules.ts';
import { definitionChecksum, restoredFields } from '../../../src/state/jobs/job-changes.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { CommandResult, ImportRefusal } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { accepts, demandTag, withAllowLists } from '../../../src/state/nodes/allow-lists.ts';
import type { BusyAttempt, RefusingNode } from '../../../src/state/runs/attempts/node-messages.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { StoredCalendars } from '../../../src/state/schedules/schedule-sources.ts';
import { JobSecrets } from '../../../src/state/secrets/job-secrets.ts';
import { gatheredStream } from '../cli/gathered-stream.ts';
import { completeBulkChanges } from '../state/bulk-changes.ts';
import { NODE, StateHarness } from '../state/state-harness.ts';

const zones = new IntlZones('UTC');
export const testRules = new ScheduleRules(zones, cronExtensions);

export const testMember: ClusterMember = {
  name: NODE,
  address: '127.0.0.1',
  port: 8946,
  tags: {
    dc: 'dc1',
    expect: '1',
    port: '6868',
    region: 'global',
    role: 'dkron',
    rpc_addr: '127.0.0.1:6868',
    server: 'true',
    version: 'devel',
  },
  status: 'alive',
};

export interface SentRequest {
  readonly body?: string | Uint8Array;
  readonly headers?: Partial<RequestHeaders>;
  readonly allHeaders?: StringMap;
  /** Requests an upgrade to a WebSocket that accepts and discards all messages. */
  readonly isUpgrade?: boolean;
}

/** The key that encrypts the stored secrets. */
export const secretsKey = Buffer.alloc(16, 7).toString('base64');

const secretOf = (count: number): string => `carillon_${String(count).padStart(40, '0')}`;
/** The secret of the first token that is created. */
export const firstSecret = secretOf(0);

/** Passes a message to an agent. */
export type AskAgent = (node: string, message: unknown, done: (outcome: AskOutcome<unknown>) => void) => void;

const silentSocket: WebSocketPort = {
  send: () => undefined,
  cork: (send) => send(),
  bufferedBytes: 0,
  isBehind: false,
  close: () => undefined,
};

/**
 * The API with the real state machine, in memory. Most requests are completed in the same turn. Attempts only end
 * when the test ends them, for example with `runToEnd`.
 */
export class ApiHarness {
  readonly state: StateHarness;
  readonly warnings: string[] = [];
  readonly counts = new Map<string, number>();
  /** Whether runs end as soon as a request waits for one. */
  endsRuns = false;
  /** The output so far of each running attempt, as returned by its node. */
  writtenSoFar: OutputSoFar | null = null;
  /** The file that the nodes have for each attempt. */
  wholeOutput: Uint8Array | null | 'away' = null;
  isWholeOutputPartial = false;
  /** The summaries of runs that were sent. */
  readonly summaries: { readonly to: readonly string[]; readonly message: RunSummaryMessage }[] = [];
  readonly services: Services;
  readonly outputs = new OutputFollowers(
    () => undefined,
    (job, id) => storedOutput(this.state.reader, job, id),
  );
  api: Api;
  readonly #fleet: Fleet;
  readonly #turns: (() => void)[] = [];
  readonly #problems: OpenProblems;
  readonly gauges = new Map([['state_applied_index', 12]]);
  #problemWatch: ProblemWatch | undefined;
  #problemReads = 0;
  readonly #jobTexts = new JobJsonCache();
  readonly #listing: JobListing;
  hasRoom = true;
  hasStoodStill = false;
  /** Called before each consistent read. Tests use it to apply changes that only other servers have received so far. */
  catchUp = (): void => undefined;
  asksForTokens = false;
  /** The address of a proxy that authenticates users. */
  trustedProxy = '';
  readonly webFiles = new Map<string, WebFile>();
  /** Set this to store the history of jobs, with the user who made the changes. */
  signature: Pick<Command, 'by' | 'keepsFormer'> = {};
  /** The result for every calendar file. If this is null, files are really parsed, which takes more than one turn. */
  readFile: CalendarOutcome | null = null;
  /** Answers the messages to the actors `crontabs` of the nodes. By default, no node has this actor. */
  askAgent: AskAgent = (_node, _message, done) => done({ ok: false, reason: 'dead' });
  /** The next write, or the next request to the cluster, fails with this error code. */
  failNext: string | null = null;
  servers: LogServers = {
    clusterId: 'c1',
    term: 3,
    leader: 'd1',
    commit: 9,
    servers: [
      { id: 'd1', name: 'n1', votes: true, match: 9, silentMs: 0 },
      { id: 'd2', name: 'n2', votes: true, match: 7, silentMs: 40 },
      { id: 'd3', name: '', votes: false, match: null, silentMs: null },
    ],
  };
  /** What each other server has received at the URLs of jobs. */
  inboundElsewhere: readonly InboundRequest[] = [];
  readonly removed: string[] = [];
  /** If this is true, requests to remove a server fail, because the remaining servers would have no majority. */
  isServerNeeded = false;
  readonly takenOver: string[] = [];
  takeOver: TakeOverReport = { taken: [], refused: [], working: [] };
  uuid = '1de66b1e-5ac7-07e6-3630-439294d5d3a1';
  /** Reports that are returned first, in this order. After that, all requests return `takeOver`. */
  readonly firstTakeOvers: TakeOverReport[] = [];
  members: readonly ClusterMember[] = [testMember];
  /** Manual runs that were requested. */
  readonly runs: ManualRunRequest[] = [];
  readonly keyChanges: KeyChange[] = [];
  keys: KeyReport = { nodes: 1, keys: [], problems: [] };
  leader: NodeName | null = NODE;
  refusing: readonly RefusingNode[] = [];
  hasMailServer: boolean | undefined = true;
  mailServer = 'localhost:25';
  serversWithoutKey: readonly NodeName[] = [];
  /** Requests that wait for the end of an attempt that was stopped. Each function completes one of them. */
  readonly stopping = new Set<() => void>();
  readonly waiting = new Map<Stamp, (outcome: Result<Stamp>) => void>();

  constructor(ui = true, state?: StateHarness) {
    this.state = state ?? new StateHarness();
    if (state === undefined) this.state.nowMs = wallMs(Date.UTC(2026, 10, 21, 7, 5));
    this.#listing = new JobListing(this.state.reader, () => {
      this.#after(0, () => this.#listing.readNextSlice());
    });
    const calendars = new StoredCalendars(this.state.reader);
    const zonesOfCluster = new ClusterZones(zones, () => this.state.reader.timezone());
    const rules = new ScheduleRules(zonesOfCluster, cronExtensions, calendars);
    this.#fleet = new Fleet({
      nodeName: NODE,
      context: {
        ask: (to, message, _, done) =>
          this.askAgent(to.node ?? NODE, message, done as (outcome: AskOutcome<unknown>) => void),
        log: { info: () => undefined },
      },
      state: this.state.reader,
      rules,
      nowMs: () => this.state.nowMs,
      propose: (command, done) => done({ type: 'applied', result: this.state.apply(command) }),
      publish: (event) => this.services.crontabs.hostRead(event),
    });
    const problemSources: ConstructorParameters<typeof OpenProblems>[0] = {
      state: this.state.reader,
      jobOwner: (name) => this.services.jobOwner(name),
      // A new version for each request, so that no result is reused.
      version: () => {
        this.#problemReads += 1;
        return String(this.#problemReads);
      },
      nowMs: () => this.state.nowMs,
      after: (delayMs, turn) => this.#after(delayMs, turn),
    };
    this.#problems = new OpenProblems(problemSources);
    this.services = {
      node: {
        name: NODE,
        version: 'devel',
        region: 'global',
        encrypted: false,
        ui,
        inboundUrl: 'https://jobs.example.com/',
        isInboundUrlGuessed: false,
      },
      state: this.state.reader,
      jobPage: (query, done) => {
        // The harness doesn't track which jobs have changed, so all of them are read again.
        this.#listing.changesMissed();
        this.#listing.page(query, done);
      },
      jobIndex: (done) => {
        this.#listing.changesMissed();
        this.#listing.index(done);
      },
      jobOwner: (name) => this.state.reader.listedJob(name)?.owner,
      runReports: new RunReports({
        state: this.state.reader,
        rules,
        jobs: { index: (done) => this.services.jobIndex(done) },
        nowMs: () => this.state.nowMs,
        after: (delayMs, turn) => this.#after(delayMs, turn),
      }),
      problems: {
        read: (done) => {
          // Tests change the state directly, so nothing reports the changes.
          this.#problems.changesMissed();
          this.#problems.read(done);
        },
      },
      undoneJobs: new UndoneJobs(problemSources),
      forecast: new DueForecast({
        rules,
        jobs: { index: (done) => this.services.jobIndex(done) },
        nowMs: () => this.state.nowMs,
        after: (delayMs, turn) => this.#after(delayMs, turn),
      }),
      jobLoads: new JobLoads(
        this.state.reader,
        () => 'all',
        (delayMs, turn) => this.#after(delayMs, turn),
      ),
      activeWork: new ActiveWork({
        state: this.state.reader,
        rules,
        cluster: this.#cluster(),
        nowMs: () => this.state.nowMs,
        after: (delayMs, turn) => this.#after(delayMs, turn),
      }),
      jobJsonCache: this.#jobTexts,
      writes: this.#writes(),
      requests: this.#requests(),
      access: {
        areTokensRequired: () => this.asksForTokens,
        get isOpenToAll() {
          return !this.areTokensRequired();
        },
        isReachable: true,
        isKnownHost: () => true,
        isTls: false,
        newSecret: () => secretOf(this.state.reader.access.tokens().length),
        isTrustedProxy: (address) => address === this.trustedProxy,
        publicUrl: '',
      },
      agentSockets: { accept: () => ({ opened: () => undefined, drained: () => undefined, closed: () => undefined }) },
      inbound: new InboundTraffic(),
      ownToken: { isAwaited: false, provide: (done) => done(null), useLinkSecret: () => false },
      openStreams: new OpenStreams(),
      refusedDeliveries: new RefusedDeliveries({
        state: this.state.reader,
        writes: this.#writes(),
        nowMs: () => this.state.nowMs,
        warn: (message) => this.warnings.push(message),
      }),
      count: (name) => this.counts.set(name, (this.counts.get(name) ?? 0) + 1),
      nodeCounts: new NodeCounts(),
      addSecretsKeys: (_, done) => done(null),
      tokenRateLimiter: new TokenRateLimiter(),
      sessions: null,
      whenConsistent: (done) => {
        this.catchUp();
        done(true);
      },
      cluster: this.#cluster(),
      crontabs: new HostCrontabs(
        {
          ask: (_to, request, _timeoutMs, done) =>
            this.#fleet.handle(request as never, (reply) => done({ ok: true, reply: reply as never })),
        },
        () => this.state.nowMs,
      ),
      rules,
      secrets: new JobSecrets(),
      secretKeys: new SecretKeys({ file: '', keys: secretsKey }),
      provideSecretsKey: (done) => done(),
      metrics: {
        readCounters: () =>
          new Map([
            ['launches', 3],
            ['http_answers_total{class="2xx"}', 7],
          ]),
        readGauges: () => this.gauges,
      },
      events: new EventHub({
        nowMs: () => this.state.nowMs,
        output: { wanted: () => undefined, after: (delayMs, turn) => this.#after(delayMs, turn) },
      }),
      outputs: this.outputs,
      openOutputs: new OpenOutputs({
        state: this.state.reader,
        nowMs: () => this.state.nowMs,
        after: (delayMs, turn) => this.#after(delayMs, turn),
        snapshots: { read: (_, done) => done(this.writtenSoFar) },
      }),
      webFiles: this.webFiles,
      findStoredOutput: (query, done) => {
        const { job, execution, settings } = query;
        done(settings.config === 'none' ? { problem: 'no account' } : { url: `https://s3/${job}/${execution}` });
      },
      createIdentity: (done) => done(makePinnedPair('cluster')),
      readCalendar: (request, done) => {
        if (this.readFile === null) void readCalendar(request).then(done);
        else done(this.readFile);
      },
      pause: { isPaused: false },
      running: { backups: 0, searches: 0, downloads: 0 },
      nowMs: () => this.state.nowMs,
      after: (delayMs, turn) => this.#after(delayMs, turn),
      hasCapacity: () => this.hasRoom,
      readDeadline: { serve: (_call, _route, turn) => turn() },
      hasStoodStill: () => this.hasStoodStill,
      uuid: () => this.uuid,
      warn: (message) => this.warnings.push(message),
    };
    this.api = new Api(this.services);
  }

  /** Must be called before each request, because the harness doesn't track which jobs have changed since the last one. */
  clearCaches(): void {
    this.#jobTexts.clear();
    this.services.jobLoads.changesMissed();
  }

  /** Returns the response, or null if the request is still waiting. */
  request(
    method: string,
    target: string,
    { body = '', headers = {}, allHeaders = {}, isUpgrade = false }: SentRequest = {},
  ): HttpAnswer | null {
    this.clearCaches();
    let given: HttpAnswer | null = null;
    const answer = (one: HttpAnswer): void => {
      if (given !== null) throw new Error('the request got two responses');
      given = one;
    };
    this.api.handle({
      request: {
        method,
        target,
        headers: {
          host: 'localhost:8080',
          origin: '',
          accept: '',
          contentType: '',
          fetchSite: '',
          fetchMode: '',
          acceptEncoding: '',
          idempotencyKey: '',
          authorization: '',
          cookie: '',
          dkronToken: '',
          forwardedUser: '',
          forwardedGroups: '',
          isForwarded: false,
          ...headers,
        },
        allHeaders: new Map(Object.entries(allHeaders)),
        body: typeof body === 'string' ? new TextEncoder().encode(body) : body,
      },
      answer,
      stream: (head) =>
        gatheredStream(head, (whole) => {
          if (whole !== null) answer(whole);
        }),
      upgrade: isUpgrade
        ? (listener) => {
            answer({ status: 101, headers: [], body: '' });
            listener.opened(silentSocket);
          }
        : null,
      address: () => '127.0.0.1',
      isFromOwnUser: () => false,
      onAborted: () => undefined,
    });
    return given;
  }

  send(method: string, target: string, options: SentRequest = {}): HttpAnswer {
    const answer = this.request(method, target, options);
    if (answer === null) throw new Error(`${method} ${target} has no response yet`);
    return answer;
  }

  /** Completes all runs, including retries and child jobs. The output of `echo` is its argument, and `false` fails. */
  runToEnd(): void {
    for (let round = 0; round < 20; round += 1) {
      const jobs: string[] = [];
      this.state.reader.eachJob((job) => jobs.push(job.name));
      for (const record of jobs.flatMap((name) => this.state.running(name))) {
        const command = this.state.job(record.job).executorConfig?.command ?? '';
        const fails = command === 'false';
        this.state.finish(record, fails ? 'failed' : 'success', fails ? 'exit status 1\n' : `${command.slice(5)}\n`);
      }
      this.state.nowMs = wallMs(this.state.nowMs + 1_000);
      if (this.state.assignAll() === 0) break;
    }
    this.endWaits();
    for (const end of this.stopping) end();
    this.stopping.clear();
  }

  /** Completes all requests that wait for the end of a launch. */
  endWaits(): void {
    for (const [runStamp, ended] of this.waiting) ended({ ok: true, value: runStamp });
    this.waiting.clear();
  }

  /** Runs turns without a delay immediately, in order and without recursion. All other turns never run. */
  #after(delayMs: number, turn: () => void): () => void {
    if (delayMs > 0) return () => undefined;
    this.#turns.push(turn);
    if (this.#turns.length === 1) {
      for (let next = this.#turns[0]; next !== undefined; next = this.#turns[0]) {
        next();
        this.#turns.shift();
      }
    }
    return () => undefined;
  }

  /** Does what the leader does every few seconds. */
  watchProblems(): void {
    this.#problemWatch ??= new ProblemWatch(this.services);
    this.#problemWatch.search();
  }

  /** One of the checks that each server makes every second. */
  checkProblems(): void {
    this.#problemWatch ??= new ProblemWatch(this.services);
    this.#problemWatch.check();
  }

  /** Does what the actor `fleet` does every second. */
  lookAtHosts(): void {
    this.#fleet.look(this.members, this.leader === NODE);
  }

  #cluster(): ClusterView {
    return {
      members: () => this.#listedMembers(),
      regionMembers: () => this.#listedMembers().filter(({ tags }) => (tags.region ?? 'global') === 'global'),
      statusSince: () => this.state.nowMs,
      id: () => this.servers.clusterId,
      leader: () => this.leader,
      leaderlessSince: () => (this.leader === null ? this.state.nowMs : null),
      defaultUntagged: () => 'all',
      isLeader: () => this.leader === NODE,
      isReady: () => this.leader !== null,
      isBehind: () => false,
      serversWithoutKey: () => this.serversWithoutKey,
      hasKeyMajority: () => this.serversWithoutKey.length === 0,
    };
  }

  #writes(): Writes {
    const writes: Writes = {
      onBehalfOf: () => writes,
      recordAuditEntry: () => undefined,
      setJob: (job, times, done, replaces, { deleted, isApplied } = {}) => {
        const failure = this.#takeFailure();
        const basis = {
          ...(replaces === undefined ? {} : { replaces: definitionChecksum(replaces) }),
          ...(deleted === undefined ? {} : restoredFields(deleted)),
          ...(isApplied === true && { isApplied }),
        };
        const result =
          failure === null
            ? this.state.apply({ type: 'setJob', nowMs: this.state.nowMs, job, ...times, ...basis, ...this.signature })
            : null;
        done(failure ?? (result?.type === 'done' ? { ok: true, value: null } : refusal(result)));
      },
      deleteJob: (deletion, done) => this.#job({ type: 'deleteJob', ...deletion }, done),
      setDisabled: (job, disabled, next, done) => {
        const change = { nowMs: this.state.nowMs, name: job.name, disabled, next, replaces: definitionChecksum(job) };
        this.#job({ type: 'setDisabled', ...change }, done);
      },
      run: (wish, awaitEnd, done) => this.#run(wish, awaitEnd, done),
      awaitRun: (job, runStamp, _, done) => {
        if (this.state.running(job).length === 0) done({ ok: true, value: runStamp });
        else this.waiting.set(runStamp, done);
        return () => this.waiting.clear();
      },
      importRecords: (source, items, done) => this.#import(source, items, done),
      stop: (attempt, awaitEnd, done) => this.#stop(attempt, awaitEnd, done),
      propose: (command, done) => this.#apply(command, done),
      submit: (command, done) => {
        const failure = this.#takeFailure();
        const result = failure === null ? this.state.apply(command) : null;
        done(result === null || result.type === 'refused' ? (failure ?? refusal(result)) : { ok: true, value: result });
      },
      changeAccess: (change, done) => {
        const failure = this.#takeFailure();
        if (failure === null) this.state.apply({ type: 'changeAccess', change });
        done(failure ?? { ok: true, value: null });
      },
    };
    return writes;
  }

  #requests(): ClusterRequests {
    return {
      listBusy: (done) => done(this.#takeFailure() ?? { ok: true, value: this.#busy() }),
      listRefusing: (done) => done(this.#takeFailure() ?? { ok: true, value: this.refusing }),
      listServers: (done) => done(this.#takeFailure() ?? { ok: true, value: this.servers }),
      removeServer: (id, done) => {
        this.removed.push(id);
        if (this.isServerNeeded) this.failNext = 'server_needed';
        done(this.#takeFailure() ?? { ok: true, value: null });
      },
      takeOver: (cluster, done) => {
        this.takenOver.push(cluster);
        done(this.#takeFailure() ?? { ok: true, value: this.firstTakeOvers.shift() ?? this.takeOver });
      },
      listChannels: (done) =>
        done(
          this.#takeFailure() ?? {
            ok: true,
            value: this.hasMailServer === false ? [] : [{ kind: 'mail', to: '', place: this.mailServer }],
          },
        ),
      readOutput: ({ offset, maxBytes }, _timeoutMs, done) => {
        const file = this.wholeOutput;
        if (file === 'away') done({ ok: false, failure: { code: 'outcome_unknown', message: '' } });
        else
          done({
            ok: true,
            value: file && {
              totalBytes: file.length,
              bytes: file.subarray(offset, offset + maxBytes),
              isPartial: this.isWholeOutputPartial,
            },
          });
      },
      listInbound: (_server, _job, done) => done(this.inboundElsewhere),
      hasMailServer: (done) => done(this.hasMailServer),
      sendTest: (to, done) =>
        done(this.#takeFailure() ?? { ok: true, value: { failure: to === 'webhook' ? 'HTTP 500' : null } }),
      sendSummary: (summary, done) => {
        const sources = { ...this.services, state: this.state.reader };
        const message = runToCompletion(readSummary(sources, summary, this.state.nowMs));
        this.summaries.push({ to: summary.to, message });
        done(this.#takeFailure() ?? { ok: true, value: { failure: null, message } });
      },
      changeKeys: (change, done) => {
        this.keyChanges.push(change);
        done(this.#takeFailure() ?? { ok: true, value: this.keys });
      },
      removeMember: (node, done) => {
        this.members = this.members.filter(({ name }) => name !== node);
        done(this.#takeFailure() ?? { ok: true, value: true });
      },
      cancelLeave: (node, done) => done(this.#takeFailure() ?? { ok: true, value: node === NODE }),
      leave: (_node, done) => {
        if (this.isServerNeeded) this.failNext = 'server_needed';
        done(this.#takeFailure() ?? { ok: true, value: this.members });
      },
    };
  }

  #job(command: Command, done: Done<JobRecord>): void {
    const failure = this.#takeFailure();
    if (failure !== null) {
      done(failure);
      return;
    }
    const result = this.state.apply({ ...command, ...this.signature });
    done(result.type === 'job' ? { ok: true, value: result.job } : refusal(result));
  }

  get #by(): Pick<Command, 'by'> {
    const { by } = this.signature;
    return by === undefined ? {} : { by };
  }

  #apply(command: Command, done: Done<null>): void {
    const failure = this.#takeFailure();
    const signature = command.type === 'renameJob' ? this.signature : this.#by;
    const result = failure === null ? this.state.apply({ ...command, ...signature }) : null;
    if (command.type === 'beginBulkChange') completeBulkChanges(this.state);
    done(failure ?? (result?.type === 'done' ? { ok: true, value: null } : refusal(result)));
  }

  #import(source: ImportSource, items: readonly ImportItem[], done: Done<readonly ImportRefusal[]>): void {
    const failure = this.#takeFailure();
    if (failure !== null) {
      done(failure);
      return;
    }
    const result = this.state.apply({ type: 'import', nowMs: this.state.nowMs, ...source, items });
    done(result.type === 'imported' ? { ok: true, value: result.refusals } : refusal(result));
  }

  #run(request: ManualRunRequest, awaitEnd: boolean, done: Done<Stamp>): () => void {
    const { name, tags, input, key } = request;
    this.runs.push(request);
    const failure = this.#takeFailure();
    this.state.nowMs = wallMs(this.state.nowMs + 1_000);
    const wanted = [input?.node ?? 'n0'];
    const targets = withAllowLists([testMember, ...this.members], this.state.reader.list('allowLists')).some((member) =>
      isServed(tags, member.tags),
    )
      ? wanted
      : [];
    const result = failure === null ? this.state.run(name, targets, input, key, undefined, this.#by) : null;
    if (failure !== null) done(failure);
    else if (result?.type !== 'launched') done(refusal(result));
    else if (awaitEnd) {
      this.waiting.set(result.runStamp, done);
      if (this.endsRuns) this.runToEnd();
    } else done({ ok: true, value: result.runStamp });
    return () => this.waiting.clear();
  }

  /** If the request waits for the end of the attempt, a function in `stopping` completes it. */
  #stop({ job, stamp, node }: AttemptRecord, awaitEnd: boolean, done: Done<null>): () => void {
    const failure = this.#takeFailure();
    const nowNs = wallNsOf(this.state.nowMs);
    const result = failure === null ? this.state.apply({ type: 'stop', nowNs, job, stamp, node }) : null;
    const end = (): void => done({ ok: true, value: null });
    if (failure !== null) done(failure);
    else if (result?.type !== 'done') done(refusal(result));
    else if (awaitEnd && this.state.running(job).length > 0) this.stopping.add(end);
    else end();
    return () => this.stopping.delete(end);
  }

  #listedMembers(): readonly ClusterMember[] {
    return withAllowLists(this.members, this.state.reader.list('allowLists'));
  }

  #takeFailure(): Extract<Result<never>, { ok: false }> | null {
    const code = this.failNext;
    this.failNext = null;
    return code === null || !isApiErrorCode(code) ? null : { ok: false, failure: { code, message: '' } };
  }

  #busy(): BusyAttempt[] {
    const jobs: string[] = [];
    this.state.reader.eachJob((job) => jobs.push(job.name));
    return jobs
      .flatMap((name) => this.state.running(name))
      .map((record) => ({
        id: attemptIdOf(record.stamp, record.node),
        job: record.job,
        node: record.node,
        runStamp: record.runStamp,
        attempt: record.attempt,
        startedAtNs: record.startedAtNs,
        latestOutput: new TextEncoder().encode('one\n'),
      }));
  }
}

function refusal(result: CommandResult | null): Extract<Result<never>, { ok: false }> {
  if (result?.type !== 'refused') throw new Error(`unexpected result ${JSON.stringify(result)}`);
  return { ok: false, failure: { code: result.code, message: result.message } };
}

/** Whether a member matches all tags, with a count of at least 1. */
function isServed(tags: StringMap | null, own: StringMap): boolean {
  return Object.entries(tags ?? {}).every(([key, spec]) => {
    if (key === demandTag) return accepts(own, spec);
    const [value, count = '1'] = spec.split(':');
    return own[key] === value && Number(count) > 0;
  });
}

export const header = (answer: HttpAnswer, name: string): string | null =>
  answer.headers.find(([key]) => key.toLowerCase() === name.toLowerCase())?.[1] ?? null;

export const textOf = (answer: HttpAnswer): string =>
  typeof answer.body === 'string' ? answer.body : new TextDecoder().decode(answer.body);
