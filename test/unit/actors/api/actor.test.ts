import { beforeEach, describe, expect, it, vi } from 'vitest';
import { limits as authenticationLimits, hashOf } from '../../../../actors/api/access/authentication.ts';
import { type ApiConfig, limits as apiActorLimits, definition } from '../../../../actors/api/actor.ts';
import type { ApiCommand } from '../../../../actors/api/protocol.ts';
import { limits as eventHubLimits } from '../../../../actors/api/server/events/event-hub.ts';
import type {
  HttpAnswer,
  HttpHandler,
  HttpServer,
  ListenOutcome,
  RequestHeaders,
  WebSocketListener,
} from '../../../../actors/api/server/http.ts';
import { limits as writePacerLimits } from '../../../../actors/api/server/write-pacer.ts';
import type { DispatcherCommand } from '../../../../actors/dispatcher/protocol.ts';
import { AssertionFailed } from '../../../../src/common/assert.ts';
import {
  type AttemptId,
  attemptIdOf,
  jobName,
  logIndex,
  monoMs,
  nodeName,
  type Stamp,
  stamp,
  term,
  wallMs,
} from '../../../../src/common/units.ts';
import type { LocalSockets } from '../../../../src/platform/local-sockets.ts';
import { exitCodes } from '../../../../src/runtime/exit-codes.ts';
import { makePinnedPair } from '../../../../src/security/certificates.ts';
import { SecretKeys } from '../../../../src/security/secret-keys.ts';
import type { AccessChange } from '../../../../src/state/access/access.ts';
import type { TokenRule } from '../../../../src/state/access/records.ts';
import { encodeChanges } from '../../../../src/state/machine/change-messages.ts';
import type { Change } from '../../../../src/state/machine/changes.ts';
import { oldestLevel } from '../../../../src/state/machine/command-levels.ts';
import type { CommandResult } from '../../../../src/state/machine/command-results.ts';
import { decodeEntry, type Entry } from '../../../../src/state/machine/log-entries.ts';
import { StateReader } from '../../../../src/state/machine/state-reader.ts';
import { outputLimits } from '../../../../src/state/outputs/limits.ts';
import { JobSecrets } from '../../../../src/state/secrets/job-secrets.ts';
import { watchedStore } from '../../../../src/store/watched-store.ts';
import { header, testRules, textOf } from '../../../support/api/api-harness.ts';
import { FakeSocket } from '../../../support/api/fake-socket.ts';
import { gatheredStream } from '../../../support/cli/gathered-stream.ts';
import { memberOf } from '../../../support/cluster/members.ts';
import { tokensOnly } from '../../../support/fakes/config-host.ts';
import { ActorHarness, type MadeAsk } from '../../../support/fakes/fake-context.ts';
import { StateHarness } from '../../../support/state/state-harness.ts';

/** An HTTP server without sockets: tests call its handler directly. */
class FakeServer implements HttpServer {
  readonly engine = 'fake';
  readonly handler: HttpHandler;
  listening: ListenOutcome = { ok: true, port: 8080 };
  isClosed = false;
  drained: (() => void) | null = null;

  constructor(handler: HttpHandler) {
    this.handler = handler;
  }

  listen(_host: string, _port: number, done: (outcome: ListenOutcome) => void): void {
    done(this.listening);
  }

  drain(done: () => void): void {
    this.drained = done;
  }

  renewCertificate(): void {}

  close(): void {
    this.isClosed = true;
  }
}

const noHeaders = {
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
};

interface Client {
  answer: HttpAnswer | null;
  leave: () => void;
}

const config: ApiConfig = {
  nodeName: nodeName('n0'),
  httpAddress: { host: '127.0.0.1', port: 8080 },
  ui: true,
  version: '0.2.0',
  region: 'global',
  encrypted: false,
  httpNames: [],
  insecureOpen: false,
  logsToTerminal: false,
  tls: null,
  login: tokensOnly,
};

class Api {
  readonly actor = new ActorHarness<ApiCommand>('api');
  /** The gauges of the node. They remain when the actor restarts. */
  gauges: ReadonlyMap<string, number> = this.actor.gauges;
  readonly state = new StateHarness();
  readonly ownToken = {
    secret: '',
    read: () => this.ownToken.secret || null,
    write: (secret: string) => {
      this.ownToken.secret = secret;
    },
  };
  canTellCallers = true;
  isOwnUser = true;
  server!: FakeServer;
  openState: (onRecord: () => void) => StateReader = () => this.state.reader;
  #applied = 0;
  #secrets = 0;

  start(overrides: Partial<ApiConfig> = {}, listening: ListenOutcome = { ok: true, port: 8080 }): void {
    this.actor.start(
      definition,
      { ...config, ...overrides },
      {
        state: this.openState,
        server: (handler) => {
          this.server = new FakeServer(handler);
          this.server.listening = listening;
          return this.server;
        },
        rules: () => testRules,
        secrets: new JobSecrets(),
        secretKeys: new SecretKeys(null),
        metrics: { readCounters: () => new Map(), readGauges: () => this.gauges },
        webFiles: new Map(),
        createIdentity: (done) => done(makePinnedPair('cluster')),
        calendarReader: { read: () => undefined },
        newSecret: () => {
          this.#secrets += 1;
          return `carillon_${this.#secrets}`;
        },
        ownToken: this.ownToken,
        openLocalSockets: () => (this.canTellCallers ? ({} as LocalSockets) : null),
        loginProvider: null,
        findStoredOutput: async () => ({ problem: '' }),
        certificate: null,
      },
    );
  }

  /** Sends a request to open a WebSocket. */
  upgrade(target: string, upgrade: (listener: WebSocketListener) => void): void {
    this.server.handler.handle({
      request: { method: 'GET', target, headers: noHeaders, body: new Uint8Array() },
      answer: ({ status }) => {
        throw new Error(`answered ${status}`);
      },
      stream: (head) => gatheredStream(head, () => undefined),
      upgrade,
      address: () => '127.0.0.1',
      isFromOwnUser: () => this.isOwnUser,
      onAborted: () => undefined,
    });
  }

  lead(): void {
    this.actor.deliver({
      type: 'leadership',
      term: term(1),
      leader: nodeName('n0'),
      isLeader: true,
      readableFrom: logIndex(1),
      barrier: logIndex(0),
    });
    this.actor.deliver({ type: 'following', appliedIndex: logIndex(0) });
    this.catchUp(0);
  }

  /** Responds to the latest request for the leader's commit index. */
  catchUp(index: number): void {
    this.ask().answer({ ok: true, reply: { type: 'index', index: logIndex(index) } });
  }

  /** Sends a request that needs the latest state, and confirms that this node has already applied it. */
  change(method: string, target: string, body = ''): Client {
    const client = this.request(method, target, body);
    this.catchUp(0);
    return client;
  }

  request(method: string, target: string, body = '', headers: Partial<RequestHeaders> = {}): Client {
    const client: Client = { answer: null, leave: () => undefined };
    this.server.handler.handle({
      request: {
        method,
        target,
        headers: { ...noHeaders, ...headers },
        body: new TextEncoder().encode(body),
      },
      answer: (answer) => {
        client.answer ??= answer;
      },
      stream: (head) =>
        gatheredStream(head, (whole) => {
          client.answer ??= whole;
        }),
      upgrade: null,
      address: () => '127.0.0.1',
      isFromOwnUser: () => this.isOwnUser,
      onAborted: (listener) => {
        client.leave = listener;
      },
    });
    return client;
  }

  /** The only proposal made since the last call. */
  proposal(): { readonly sequence: number; readonly entry: Entry } {
    const [proposal, ...others] = this.proposals();
    if (proposal === undefined || others.length > 0) throw new Error(`${others.length + 1} proposals`);
    return proposal;
  }

  proposals(): readonly { readonly sequence: number; readonly entry: Entry }[] {
    return this.actor
      .takeMessages<{ type: string; sequence: number; entry: Uint8Array }>()
      .filter(({ type }) => type === 'propose')
      .map(({ sequence, entry }) => ({ sequence, entry: decodeEntry(entry) }));
  }

  /** Applies the proposal and notifies the actor. */
  apply({ sequence, entry }: ReturnType<Api['proposal']>): CommandResult {
    const result = this.state.apply(entry.command);
    this.#applied += 1;
    this.actor.deliver({
      type: 'proposalApplied',
      epoch: entry.origin.epoch,
      sequence,
      index: logIndex(this.#applied),
      result,
    });
    return result;
  }

  /** The latest request to the leader's dispatcher to run a job manually. */
  run(): RunByHand {
    const run = this.actor.messages<RunByHand>('dispatcher').findLast(({ type }) => type === 'runByHand');
    if (run === undefined) throw new Error('no run was requested');
    return run;
  }

  /** Notifies the actor that the state has applied the latest manual run, with this result. */
  ran(result: CommandResult): void {
    const { epoch, sequence } = this.run().origin;
    this.actor.deliver({ type: 'proposalApplied', epoch, sequence, index: logIndex(0), result });
  }

  changed(changes: readonly Change[], after = 0, appliedIndex = after, jobs = '[]'): void {
    this.actor.deliver({
      type: 'stateTold',
      startedAttempts: 0,
      after: logIndex(after),
      appliedIndex: logIndex(appliedIndex),
      changes: encodeChanges(changes, [{ index: logIndex(appliedIndex), end: changes.length }]),
      jobs,
      problems: [],
    });
  }

  /** The latest request to another actor. */
  ask(): MadeAsk {
    // The leader sends this one by itself, when it looks for problems.
    const ask = this.actor.asks.findLast(({ message }) => (message as { type: string }).type !== 'listRefusing');
    if (ask === undefined) throw new Error('no request was sent');
    return ask;
  }
}

type RunByHand = Extract<DispatcherCommand, { type: 'runByHand' }>;

let api: Api;
beforeEach(() => {
  api = new Api();
});

const job = '{"name":"a","schedule":"@manually","executor":"shell"}';
const runStamp = stamp(1_705_314_030_000_000_001n);
const ended: Change = {
  type: 'launchEnded',
  job: jobName('a'),
  runStamp,
  status: 'success',
  before: '',
  result: 'succeeded',
};

const isProposal = ({ type }: { readonly type: string }): boolean => type === 'propose';

function createJob(): void {
  api.request('POST', '/v1/jobs', job);
  api.apply(api.proposal());
}

describe('the API at startup', () => {
  it('the API listens immediately, but is only ready when it receives state changes and knows a leader', () => {
    api.start();
    expect(api.actor.isReady).toBe(true);
    expect(api.request('GET', '/health/ready').answer?.status).toBe(503);
    api.lead();
    expect(api.request('GET', '/health/ready').answer?.status).toBe(200);
  });

  it('the API is not ready, and delays requests for jobs, until its state has caught up with the leader', () => {
    api.start();
    const early = api.request('GET', '/v1/jobs/a');
    expect(early.answer?.status, 'without a leader, the local state is used').toBe(404);
    const news = { type: 'leadership', term: term(1), leader: nodeName('n1'), isLeader: false } as const;
    api.actor.deliver({ ...news, readableFrom: logIndex(0), barrier: logIndex(0) });
    api.actor.deliver({ type: 'following', appliedIndex: logIndex(0) });
    api.catchUp(7);
    const waiting = api.request('GET', '/v1/jobs/a');
    api.catchUp(8);
    expect(waiting.answer).toBeNull();
    expect(api.request('GET', '/v1/leader').answer).not.toBeNull();
    expect(api.request('GET', '/health/ready').answer?.status).toBe(503);
    api.state.setJob('a');
    api.changed([], 0, 7);
    expect(api.request('GET', '/health/ready').answer?.status).toBe(200);
    api.changed([], 7, 8);
    expect(waiting.answer?.status).toBe(200);
  });

  it('lets browsers log in and out without a leader, except through single sign-on, which must store a session', () => {
    api.start({ httpAddress: { host: '0.0.0.0', port: 8080 } });
    const token = { hash: hashOf('carillon_a'), name: 'a', role: 'viewer', jobs: '', expiresAtMs: null } as const;
    const access = { type: 'setToken', token: { ...token, createdAtMs: api.state.nowMs } } as const;
    api.state.apply({ type: 'changeAccess', change: access });
    const login = api.request('POST', '/v1/login', '{"token":"carillon_a"}').answer;
    expect([login?.status, login && header(login, 'Set-Cookie')]).toEqual([
      200,
      expect.stringContaining('carillon_token=carillon_a'),
    ]);
    expect(api.request('POST', '/v1/login', '{"token":"carillon_b"}').answer?.status).toBe(503);
    expect(api.request('POST', '/v1/logout').answer?.status).toBe(200);
    expect(api.request('POST', '/v1/login/device').answer).toBeNull();
  });

  it('responds 503 to an unknown token until its state has caught up, and does not count this as an invalid attempt', () => {
    api.start({ httpAddress: { host: '0.0.0.0', port: 8080 } });
    const news = { type: 'leadership', term: term(1), leader: nodeName('n1'), isLeader: false } as const;
    api.actor.deliver({ ...news, readableFrom: logIndex(0), barrier: logIndex(0) });
    api.actor.deliver({ type: 'following', appliedIndex: logIndex(0) });
    const ask = () => {
      const { answer } = api.request('GET', '/v1/members', '', { authorization: 'Bearer carillon_made-elsewhere' });
      return answer === null ? null : [answer.status, JSON.parse(textOf(answer)).code];
    };
    for (let tries = 0; tries < 2 * authenticationLimits.maxInvalidTokenAttempts; tries += 1)
      expect(ask()).toEqual([503, 'not_ready']);
    api.catchUp(0);
    expect(ask(), 'the latest tokens are checked first').toBeNull();
  });

  it('a token that another server has just created is accepted after a second check', () => {
    api.start({ httpAddress: { host: '0.0.0.0', port: 8080 } });
    api.lead();
    const get = (secret: string): Client =>
      api.request('GET', '/v1/members', '', { authorization: `Bearer ${secret}` });
    const [known, unknown] = [get('carillon_new'), get('carillon_wrong')];
    const token = { hash: hashOf('carillon_new'), name: 'new', role: 'viewer', jobs: '', expiresAtMs: null } as const;
    const access = { type: 'setToken', token: { ...token, createdAtMs: api.state.nowMs } } as const;
    api.state.apply({ type: 'changeAccess', change: access });
    api.catchUp(0);
    api.catchUp(0);
    expect([known.answer?.status, unknown.answer?.status]).toEqual([200, 401]);
  });

  it('the API actor subscribes to other actors when they start', () => {
    api.start();
    for (const actor of ['log', 'membership', 'state', 'dispatcher']) api.actor.peerStarted(actor);
    expect(api.actor.messages<{ type: string }>().map(({ type }) => type)).toEqual([
      'watchLeadership',
      'watchMembers',
      'watchState',
    ]);
  });

  it.each([
    ['127.0.0.1', false],
    ['localhost', false],
    ['::1', false],
    ['0.0.0.0', true],
    ['', true],
    ['127.0.0.1.example.com', true],
    ['192.168.1.2', true],
  ])('serves its own user without a token only on loopback: other machines reach %j: %s', (host, isReachable) => {
    const seen = (insecureOpen: boolean) => {
      api = new Api();
      api.start({ httpAddress: { host, port: 8080 }, insecureOpen });
      api.lead();
      const warns = api.actor.lines.some(({ level, message }) => level === 'warn' && message.includes('OPEN'));
      return [api.request('GET', '/v1/pause').answer?.status, warns, api.gauges.get('api_open_to_network')];
    };
    expect(seen(false)).toEqual([isReachable ? 401 : 200, false, 0]);
    expect(seen(true)).toEqual([200, isReachable, isReachable ? 1 : 0]);
  });

  it.each<[string, Partial<RequestHeaders>, number, number]>([
    ['a forwarding header', { isForwarded: true }, 401, 200],
    ['a forwarding header and the name of a proxy', { isForwarded: true, host: 'jobs.example' }, 401, 403],
    ['an unknown token', { authorization: 'Bearer carillon_wrong' }, 401, 401],
    ["an unknown token in Dkron's header", { dkronToken: 'carillon_wrong' }, 401, 401],
    ['a token with spaces', { authorization: 'Bearer carillon_ wrong' }, 401, 401],
    ['the token of another program', { authorization: 'Bearer abc' }, 401, 200],
    ['a password for a proxy', { authorization: 'Basic YTpi' }, 200, 200],
    ['the cookie of another installation', { cookie: 'carillon_token=carillon_wrong' }, 200, 200],
  ])('a request with %s %j gets %d during the first steps, and %d with --insecure-open', (_, headers, ...expected) => {
    const statuses = [false, true].map((insecureOpen) => {
      api = new Api();
      api.start({ insecureOpen });
      api.lead();
      const client = api.request('GET', '/v1/pause', '', headers);
      if (client.answer === null) api.catchUp(0);
      return client.answer?.status;
    });
    expect(statuses).toEqual(expected);
  });

  it.each<[string, Partial<Api>, Partial<ApiConfig>]>([
    ['another user', { isOwnUser: false }, {}],
    ["a system that can't tell who is calling", { canTellCallers: false }, {}],
    ['a server with a login', {}, { login: { ...tokensOnly, trustedProxies: ['10.0.0.1'] } }],
  ])('there is no exception for %s, but health checks and the status stay open', (_, fields, overrides) => {
    Object.assign(api, fields).start(overrides);
    api.lead();
    const answerTo = (path: string) => api.request('GET', path).answer;
    const paths = ['/v1/jobs', '/metrics', '/health', '/v1', '/v1/'];
    expect(paths.map((path) => answerTo(path)?.status)).toEqual([401, 401, 200, 200, 200]);
    const bodyOf = (path: string): unknown => JSON.parse(textOf(answerTo(path) ?? expect.fail()));
    expect(bodyOf('/v1/whoami')).toMatchObject({ name: null, tokens_needed: true });
    expect(bodyOf('/v1')).toHaveProperty('tags', {});
  });

  const tokenNamed = (name: string): AccessChange => ({
    type: 'setToken',
    token: { hash: hashOf(name), name, role: 'viewer', jobs: '', expiresAtMs: null, createdAtMs: wallMs(0) },
  });
  const revocationOf = (name: string): AccessChange => ({ type: 'revokeToken', hash: hashOf(name), name });
  const ruleOf = (rule: TokenRule): AccessChange => ({ type: 'setRule', rule });

  it.each<[string, readonly AccessChange[], number]>([
    ['a token', [tokenNamed('ann')], 401],
    ['a revoked token', [tokenNamed('ann'), revocationOf('ann')], 401],
    ['the setting everywhere', [ruleOf('everywhere')], 401],
    ['the setting everywhere, and then reachable', [ruleOf('everywhere'), ruleOf('reachable')], 401],
    ['the setting reachable', [ruleOf('reachable')], 200],
    ["the servers' own tokens", [tokenNamed('server:a'), tokenNamed('server:b'), revocationOf('server:b')], 200],
  ])('after %s, a restarted server responds to its own user without a token as expected', (_, changes, status) => {
    for (const change of changes) api.state.apply({ type: 'changeAccess', change });
    api.start();
    api.lead();
    expect(api.request('GET', '/v1/pause').answer?.status).toBe(status);
  });

  it('no longer finds out who is calling once a token exists', () => {
    api.start();
    api.lead();
    expect(api.server.handler.localSockets?.()).not.toBeNull();
    api.state.apply({ type: 'changeAccess', change: tokenNamed('ann') });
    api.changed([]);
    expect(api.server.handler.localSockets?.()).toBeNull();
  });

  it('only shows a login link in a terminal', () => {
    const links = [false, true].map((logsToTerminal) => {
      api = new Api();
      api.start({ logsToTerminal, ui: true });
      return api.actor.lines.flatMap(({ message }) => /\S+#login=\S+/.exec(message) ?? []);
    });
    expect(links).toEqual([[], ['http://127.0.0.1:8080/ui/#login=carillon_1']]);
  });

  it.each([
    ['127.0.0.1:8080', 200],
    ['[::1]:8080', 200],
    ['localhost', 200],
    ['a.localhost:8080', 200],
    ['Proxy.example', 200],
    ['evil.example:8080', 403],
    ['127.0.0.1.evil.example', 403],
  ])('responds to a local request with the Host header %j with status %d', (host, status) => {
    api.start({ httpNames: ['proxy.example'] });
    api.lead();
    expect(api.request('GET', '/v1/pause', '', { host }).answer?.status).toBe(status);
  });

  it('creates a token for commands on its own machine if tokens are required, and replaces it when it is revoked', () => {
    api.start({ httpAddress: { host: '', port: 8080 } });
    api.lead();
    const members = [memberOf('n0', { tags: { server: 'true' }, commandLevel: oldestLevel })];
    api.actor.deliver({ type: 'members', members });
    const made = () => {
      api.actor.advance(1_000);
      api.ask().answer({ ok: true, reply: { type: 'index', index: logIndex(0) } });
      return api.proposal();
    };
    const first = made();
    const hash = hashOf('carillon_1');
    expect(first.entry.command).toMatchObject({ change: { token: { hash, name: 'server:n0', role: 'admin' } } });
    expect(api.ownToken.secret).toBe('');
    api.apply(first);
    expect(api.ownToken.secret).toBe('carillon_1');
    api.actor.advance(1_000);
    expect(api.actor.takeMessages<{ type: string }>().filter(isProposal)).toEqual([]);
    api.state.apply({ type: 'changeAccess', change: { type: 'removeToken', hash, name: 'server:n0' } });
    api.apply(made());
    expect(api.ownToken.secret).toBe('carillon_2');
  });

  it.each([
    ['has saved the token for its own machine', true],
    ['has failed to save the token for its own machine', false],
  ])('is only ready when it %s', (_, isWritable) => {
    api.start({ httpAddress: { host: '', port: 8080 } });
    api.actor.advance(1_000);
    api.lead();
    if (!isWritable) api.ownToken.write = () => expect.fail('the disk is full');
    const readiness = () => api.request('GET', '/health/ready').answer?.status;
    expect(readiness()).toBe(503);
    api.actor.advance(1_000);
    api.catchUp(0);
    expect(readiness()).toBe(503);
    api.apply(api.proposal());
    expect(readiness()).toBe(200);
  });

  it('removes the token for its own machine if the token file cannot be written, and tries again after 10 minutes', () => {
    api.start({ httpAddress: { host: '', port: 8080 } });
    api.lead();
    api.ownToken.write = () => {
      throw new Error('EBUSY: resource busy or locked');
    };
    const proposals = () => api.actor.takeMessages<{ type: string }>().filter(isProposal);
    const index = { ok: true, reply: { type: 'index', index: logIndex(0) } } as const;
    api.actor.advance(1_000);
    api.ask().answer(index);
    api.apply(api.proposal());
    expect(api.state.reader.access.tokens()).toHaveLength(1);
    api.apply(api.proposal());
    expect(api.state.reader.access.tokens()).toEqual([]);
    for (let seconds = 0; seconds < 590; seconds += 1) api.actor.advance(1_000);
    expect(proposals()).toEqual([]);
    for (let seconds = 0; seconds < 10; seconds += 1) api.actor.advance(1_000);
    api.ask().answer(index);
    expect(proposals()).toHaveLength(1);
  });

  it('stops the node if its address is already in use', () => {
    api.start({}, { ok: false, error: 'in use' });
    expect(api.actor.stoppedNode).toEqual({
      exitCode: exitCodes.httpAddress,
      message: expect.stringMatching(/^cannot serve HTTP on 127.0.0.1:8080: in use; .* --http-addr/),
    });
    expect(api.actor.isReady).toBe(false);
  });
});

describe('a pause of job submissions', () => {
  it('a pause of job submissions survives a restart of the API actor, and ends on request', () => {
    const nextLife = (): Api => {
      const next = new Api();
      next.gauges = api.gauges;
      next.start();
      next.lead();
      return next;
    };
    api.start();
    api.request('POST', '/v1/pause');
    expect(nextLife().request('POST', '/v1/jobs', job).answer?.status).toBe(503);
    api.request('POST', '/v1/unpause');
    expect(nextLife().request('POST', '/v1/jobs', job).answer).toBeNull();
  });
});

describe('a change through the API', () => {
  beforeEach(() => {
    api.start();
    api.lead();
  });

  it('a change gets a response once its command has been applied', () => {
    const client = api.request('POST', '/v1/jobs', job);
    const proposal = api.proposal();
    expect(proposal.entry).toMatchObject({
      origin: { node: 'n0', actor: 'api' },
      command: { type: 'setJob', job: { name: 'a' } },
    });
    expect(client.answer).toBeNull();
    api.apply(proposal);
    expect(client.answer?.status).toBe(201);
    expect(api.request('GET', '/v1/jobs/a').answer?.status).toBe(200);
  });

  it('a change records its author and the previous version of the job, even while another server restarts', () => {
    const tags = { server: 'true', region: 'global' };
    const started = memberOf('n1', { tags, storeId: null, commandLevel: 0 });
    api.actor.deliver({ type: 'members', members: [started] });
    api.request('POST', '/v1/jobs', job);
    expect(api.proposal().entry.command).toMatchObject({ by: { who: 'local' }, keepsFormer: true });
  });

  it('a change that toggles a job is sent as the new value of `disabled`', () => {
    createJob();
    const client = api.change('POST', '/v1/jobs/a/toggle');
    const proposal = api.proposal();
    expect(proposal.entry.command).toMatchObject({ type: 'setDisabled', disabled: true });
    api.apply(proposal);
    expect(client.answer && textOf(client.answer)).toContain('"disabled":true');
  });

  it('a change is visible to a later consistent read, even if the previous version of the job is cached', () => {
    createJob();
    expect(textOf(api.request('GET', '/v1/jobs/a').answer as HttpAnswer)).toContain('"owner":""');
    api.state.setJob('a', { owner: 'ann' });
    const client = api.request('GET', '/v1/jobs/a?consistent');
    api.catchUp(2);
    expect(client.answer).toBeNull();
    api.changed([], 0, 1);
    api.changed([], 1, 2, '["a"]');
    expect(client.answer && textOf(client.answer)).toContain('"owner":"ann"');
  });

  it('a change is not proposed again after its client has disconnected', () => {
    const client = api.request('POST', '/v1/jobs', job);
    const { sequence } = api.proposal();
    client.leave();
    api.actor.deliver({ type: 'proposalRefused', sequence, reason: 'not_leader' });
    api.actor.advance(15_000);
    expect(api.proposals()).toEqual([]);
  });

  it('a change is not made if its client disconnected while the process was suspended', () => {
    api.actor.standStill(60_000);
    const [gone, patient] = [api.request('POST', '/v1/jobs', job), api.request('POST', '/v1/jobs', job)];
    expect(api.proposals()).toEqual([]);
    gone.leave();
    api.catchUp(0);
    api.catchUp(0);
    api.apply(api.proposal());
    expect([gone.answer, patient.answer?.status]).toEqual([null, 201]);
    api.actor.advance(1_000);
    api.request('POST', '/v1/jobs', job);
    expect(api.proposals()).toHaveLength(1);
  });

  it('a change that contains a masked secret keeps the latest stored secret', () => {
    const body = (password: string): string =>
      `{"name":"a","schedule":"@manually","executor":"http","executor_config":{"method":"GET","url":"http://u:${password}@h/"}}`;
    api.request('POST', '/v1/jobs', body('old'));
    api.apply(api.proposal());
    const client = api.change('POST', '/v1/jobs', body('new').replace('u:new', '***'));
    const late = api.proposal();
    api.request('POST', '/v1/jobs', body('new'));
    api.apply(api.proposal());
    api.apply(late);
    expect(client.answer).toBeNull();
    api.apply(api.proposal());
    expect(client.answer?.status).toBe(201);
    expect(api.state.job('a').executorConfig?.url).toBe('http://u:new@h/');
  });

  it('a change that toggles a job is repeated if another client toggled the job in the meantime', () => {
    createJob();
    const clients = [api.change('POST', '/v1/jobs/a/toggle'), api.change('POST', '/v1/jobs/a/toggle')];
    for (const proposal of api.proposals()) api.apply(proposal);
    expect(clients.map(({ answer }) => answer?.status)).toEqual([200, undefined]);
    api.apply(api.proposal());
    const disabled = clients.map(({ answer }) => answer && JSON.parse(textOf(answer)).disabled);
    expect(disabled).toEqual([true, false]);
  });

  it.each([
    ['not_leader', 503, 'no_leader'],
    ['overloaded', 503, 'overloaded'],
    ['storage_full', 507, 'storage_full'],
    ['too_large', 413, 'job_too_large'],
  ] as const)('a change that the log refuses with %s gets status %i', (reason, status, code) => {
    const client = api.request('POST', '/v1/jobs', job);
    // If there is no leader, the change is sent again for 10 seconds.
    if (reason === 'not_leader') api.actor.advance(10_001);
    api.actor.deliver({ type: 'proposalRefused', sequence: api.proposal().sequence, reason });
    expect([client.answer?.status, client.answer && header(client.answer, 'Carillon-Error')?.split(';')[0]]).toEqual([
      status,
      code,
    ]);
  });

  it('a change waits while too many other changes are in progress, and is rejected after a timeout', () => {
    const clients = Array.from({ length: writePacerLimits.minConcurrentWrites + 2 }, () =>
      api.request('POST', '/v1/jobs', job),
    );
    const proposals = api.actor.takeMessages<{ type: string; sequence: number }>().filter(isProposal);
    expect(proposals).toHaveLength(writePacerLimits.minConcurrentWrites);
    const [first] = proposals;
    api.actor.deliver({ type: 'proposalRefused', sequence: first?.sequence ?? 0, reason: 'storage_full' });
    expect(api.actor.takeMessages<{ type: string }>().filter(isProposal)).toHaveLength(1);
    api.actor.advance(writePacerLimits.pendingWriteTimeoutMs + 1_000);
    const statuses = clients.map(({ answer }) => answer?.status);
    expect([statuses[0], statuses[1], statuses.at(-2), statuses.at(-1)]).toEqual([507, undefined, undefined, 503]);
    const last = clients.at(-1)?.answer;
    expect(last && [header(last, 'Carillon-Error')?.split(';')[0], header(last, 'Retry-After')]).toEqual([
      'overloaded',
      '1',
    ]);
  });

  it('a skip is proposed at once while new jobs are rejected because too many of them wait', () => {
    api.state.setJob('a');
    const { minConcurrentWrites, maxPendingWrites } = writePacerLimits;
    for (let at = 0; at < minConcurrentWrites + maxPendingWrites; at += 1) api.request('POST', '/v1/jobs', job);
    expect(api.request('POST', '/v1/jobs', job).answer?.status).toBe(503);
    api.actor.takeMessages();
    const client = api.change('POST', '/v1/jobs/a/skip');
    expect(client.answer).toBeNull();
    expect(api.actor.takeMessages<{ type: string }>().filter(isProposal)).toHaveLength(1);
  });

  it('requests are rejected with 503 once a single turn of the API takes too long', () => {
    createJob();
    // Each reading of the clock takes a whole `requestTurnMs`. So the turn only serves its minimum number of requests,
    // and rejects the next one. No new turn begins.
    const monoNow = vi.spyOn(api.actor.context, 'monoNow');
    let nowMs = api.actor.context.monoNow();
    monoNow.mockImplementation(() => {
      nowMs = monoMs(nowMs + apiActorLimits.requestTurnMs);
      return nowMs;
    });
    const ask = (): number | undefined => api.request('GET', '/v1/jobs/a').answer?.status;
    const turns = vi.spyOn(api.actor.context, 'enter').mockImplementation((turn) => turn());
    const statuses = Array.from({ length: 2 * apiActorLimits.requestsPerTurn + 1 }, ask);
    expect([statuses.at(0), statuses.at(-2), statuses.at(-1)]).toEqual([200, 200, 503]);
    expect(api.request('GET', '/health').answer?.status).toBe(200);
    turns.mockRestore();
    expect(ask()).toBe(503);
    expect(ask()).toBe(200);
  });

  it('a restore waits for a batch that takes minutes', () => {
    const body = `--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n[${job}]\r\n--b--\r\n`;
    const client = api.request('POST', '/v1/restore', body, { contentType: 'multipart/form-data; boundary=b' });
    api.catchUp(0);
    api.actor.advance(10);
    const proposal = api.proposal();
    api.actor.advance(120_000);
    expect(client.answer).toBeNull();
    api.apply(proposal);
    api.actor.advance(10);
    expect(client.answer && textOf(client.answer)).toContain('success create a');
  });

  it("a backup that is read slowly is ended before the state has grown into the disk's reserve", () => {
    const { store } = api.state;
    const leave = (mebibytes: number): void => {
      store.room = { freeBytes: mebibytes << 20, totalBytes: 10e9 };
      api.actor.advance(1_000);
    };
    const cut = vi.fn();
    leave(500);
    api.server.handler.handle({
      request: { method: 'GET', target: '/v1/backup', headers: noHeaders, body: new Uint8Array() },
      answer: () => expect.fail('a backup is streamed'),
      stream: (head) => ({ ...gatheredStream(head, () => undefined), whenReady: () => undefined, cut }),
      upgrade: null,
      address: () => '127.0.0.1',
      isFromOwnUser: () => true,
      onAborted: () => undefined,
    });
    api.catchUp(0);
    leave(200);
    expect(cut).not.toHaveBeenCalled();
    store.reusable = 400 << 20;
    leave(120);
    leave(100);
    expect(cut).toHaveBeenCalledOnce();
  });

  it('a change gets status 504 if it is unknown whether it was applied', () => {
    const client = api.request('POST', '/v1/jobs', job);
    api.actor.advance(60_000);
    expect(client.answer?.status).toBe(504);
  });

  it('a restore creates jobs after those that they depend on, and all independent jobs in one command', () => {
    const part = '--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n';
    const jobs =
      '[{"name":"0","after":{"jobs":["b","c"]}},{"name":"a","schedule":"@manually"},{"name":"b","schedule":"@manually"},{"name":"c","parent_job":"a"}]';
    let answer: HttpAnswer | null = null;
    api.server.handler.handle({
      request: {
        method: 'POST',
        target: '/v1/restore',
        headers: { ...noHeaders, contentType: 'multipart/form-data; boundary=b' },
        body: new TextEncoder().encode(`${part}${jobs}\r\n--b--`),
      },
      answer: (given) => {
        answer = given;
      },
      stream: (head) => gatheredStream(head, () => undefined),
      upgrade: null,
      address: () => '127.0.0.1',
      isFromOwnUser: () => true,
      onAborted: () => undefined,
    });
    api.catchUp(0);
    // One command creates both jobs that don't depend on others.
    api.apply(api.proposal());
    expect(answer).toBeNull();
    api.apply(api.proposal());
    api.apply(api.proposal());
    const results = ['success create a', 'success create c', 'success create b', 'success create 0'];
    expect(answer).toMatchObject({ status: 200, body: JSON.stringify(JSON.stringify(results)) });
  });
});

describe('the API for running jobs', () => {
  beforeEach(() => {
    api.start();
    api.lead();
    createJob();
  });

  it('forwards a request for a run to the leader, and responds when the local state contains the launch', () => {
    const client = api.change('POST', '/v1/jobs/a');
    expect(api.run()).toMatchObject({ name: 'a', tags: null, origin: { node: 'n0', actor: 'api' } });
    api.ran({ type: 'launched', runStamp });
    expect(client.answer?.status).toBe(200);
  });

  it('sends a run request again to the next leader if the first leader fails', () => {
    const client = api.change('POST', '/v1/jobs/a');
    const first = api.run();
    api.actor.takeMessages();
    const leader = nodeName('n1');
    const news = { type: 'leadership', isLeader: false, readableFrom: logIndex(1), barrier: logIndex(0) } as const;
    api.actor.deliver({ ...news, term: term(1), leader: null });
    api.actor.deliver({ ...news, term: term(2), leader });
    expect(api.run()).toEqual(first);
    // The new leader refuses the run, because it has not started to lead yet.
    api.actor.deliver({ type: 'proposalRefused', sequence: first.origin.sequence, reason: 'not_leader' });
    api.actor.takeMessages();
    api.actor.advance(100);
    expect(api.run()).toEqual(first);
    api.ran({ type: 'launched', runStamp });
    expect(client.answer?.status).toBe(200);
  });

  it('rejects a request for a run after ten seconds without a leader', () => {
    const news = { type: 'leadership', isLeader: false, readableFrom: logIndex(1), barrier: logIndex(0) } as const;
    api.actor.deliver({ ...news, term: term(2), leader: null });
    const client = api.request('POST', '/v1/jobs/a');
    const retry = (): void => {
      api.ask().answer({ ok: true, reply: { type: 'refused', reason: 'not_leader' } });
      api.actor.advance(100);
    };
    for (let elapsedMs = 0; elapsedMs < 9_900; elapsedMs += 100) retry();
    expect(client.answer).toBeNull();
    retry();
    retry();
    expect(client.answer).toMatchObject({ status: 503 });
    expect(client.answer?.headers).toContainEqual(['Carillon-Error', expect.stringMatching(/^no_leader; .* since /)]);
  });

  it.each([
    [{ type: 'refused', code: 'no_targets', message: '' }, 404],
    [{ type: 'refused', code: 'limit_reached', message: '' }, 422],
  ] as const)('a run with the result %j gets a response with status %i', (result, status) => {
    const client = api.change('POST', '/v1/jobs/a?wait');
    api.ran(result);
    expect(client.answer?.status).toBe(status);
  });

  it.each([
    ['overloaded', 503],
    ['not_leader', 503],
    [null, 504],
  ] as const)('handles the response %s of the leader with status %i', (reason, status) => {
    const client = api.change('POST', '/v1/jobs/a?wait');
    // If there is no leader, the run is requested again for 10 seconds.
    if (reason === 'not_leader') api.actor.advance(10_001);
    if (reason === null) api.actor.advance(31_000);
    else api.actor.deliver({ type: 'proposalRefused', sequence: api.run().origin.sequence, reason });
    expect(client.answer?.status).toBe(status);
  });

  /** Commits a launch of the job, and responds with it to the latest request for a run. */
  function launch(): Stamp {
    const result = api.state.run('a');
    if (result.type !== 'launched') throw new Error('nothing was launched');
    api.ran(result);
    return result.runStamp;
  }
  const endAll = (): void => {
    for (const record of api.state.running('a')) api.state.finish(record, 'success');
  };

  it('waits for the end of a run, even if the end is reported before the launch', () => {
    const late = api.change('POST', '/v1/jobs/a?wait');
    const awaited = launch();
    api.changed([{ ...ended, runStamp: stamp(2n) }]);
    expect(late.answer).toBeNull();
    api.changed([{ ...ended, runStamp: awaited }]);
    expect(late.answer?.status).toBe(200);

    const early = api.change('POST', '/v1/jobs/a?wait');
    const result = api.state.run('a');
    endAll();
    api.changed(api.state.changesOf('launchEnded'));
    expect(early.answer).toBeNull();
    api.ran(result);
    expect(early.answer?.status).toBe(200);
  });

  it('waits for a run in requests of a limited length', () => {
    const runIn = ({ answer }: typeof first) => JSON.parse(Buffer.from(answer?.body ?? '').toString());
    const first = api.change('POST', '/v1/jobs/a/runs?wait=5');
    launch();
    api.actor.advance(4_999);
    expect(first.answer).toBeNull();
    api.actor.advance(1);
    const { run, state } = runIn(first);
    expect(state).toBe('running');

    const second = api.change('GET', `/v1/runs/${run}?wait`);
    api.actor.advance(30_000);
    expect(runIn(second)).toMatchObject({ run, state: 'running' });

    const third = api.change('GET', `/v1/runs/${run}?wait=600`);
    expect(third.answer).toBeNull();
    endAll();
    api.changed(api.state.changesOf('launchEnded'));
    expect(runIn(third)).toMatchObject({ run, state: 'succeeded', output: expect.any(String) });
    expect(runIn(api.change('GET', `/v1/runs/${run}?wait=600`)).state).toBe('succeeded');
    expect(api.change('GET', `/v1/runs/${run}?wait=soon`).answer?.status).toBe(400);
  });

  it('stops waiting for a run if its job is deleted or the report of its end was missed', () => {
    const waiting = [1, 2].map(() => {
      const client = api.change('POST', '/v1/jobs/a?wait');
      launch();
      return client;
    });
    api.changed([], 5, 6);
    expect(waiting.map(({ answer }) => answer)).toEqual([null, null]);
    waiting[0]?.leave();
    api.changed([{ type: 'jobDeleted', name: jobName('a') }], 6, 7);
    expect(waiting.map(({ answer }) => answer?.status)).toEqual([undefined, 200]);

    const missed = api.change('POST', '/v1/jobs/a?wait');
    launch();
    endAll();
    // Another run of the job is still active.
    api.state.run('a');
    api.actor.deliver({ type: 'following', appliedIndex: logIndex(9) });
    expect(missed.answer?.status).toBe(200);
  });

  it('responds to the request for a run even if the run ended before its launch was reported', () => {
    const client = api.change('POST', '/v1/jobs/a?wait');
    const result = api.state.run('a');
    endAll();
    api.actor.deliver({ type: 'following', appliedIndex: logIndex(9) });
    api.ran(result);
    expect(client.answer?.status).toBe(200);
  });

  it('responds to a stop request when it is committed, or with ?wait when the attempt has ended', () => {
    api.state.setJob('job1');
    api.state.run('job1');
    const [running] = api.state.running('job1');
    if (running === undefined) throw new Error('no execution is running');
    const id = `${running.stamp}-n0` as AttemptId;
    const path = `/v1/jobs/job1/executions/${id}/stop`;
    const plain = api.change('POST', path);
    api.apply(api.proposal());
    expect([plain.answer?.status, JSON.parse(textOf(plain.answer as HttpAnswer)).stop]).toEqual([202, 'request']);
    const waiting = api.change('POST', `${path}?wait`);
    api.apply(api.proposal());
    const gone = api.change('POST', `${path}?wait`);
    api.apply(api.proposal());
    gone.leave();
    const early = api.change('POST', `${path}?wait`);
    const { sequence, entry } = api.proposal();
    expect([waiting.answer, gone.answer, early.answer]).toEqual([null, null, null]);
    const result = api.state.apply(entry.command);
    api.state.finish(running, 'failed');
    api.changed([
      {
        type: 'attemptEnded',
        id,
        job: running.job,
        runStamp: running.runStamp,
        outcome: 'failed',
        hasSurplus: false,
        hasRetentionAge: false,
        node: running.node,
        attempt: 1,
        startedAtNs: running.startedAtNs,
        finishedAtNs: running.startedAtNs,
        outputBytes: 0,
        isRetried: false,
        ephemeral: null,
      },
    ]);
    expect([waiting.answer?.status, gone.answer, early.answer]).toEqual([200, null, null]);
    const { epoch: life } = entry.origin;
    api.actor.deliver({ type: 'proposalApplied', epoch: life, sequence, index: logIndex(9), result });
    expect(early.answer?.status).toBe(200);
    const late = api.change('POST', path);
    api.apply(api.proposal());
    expect(late.answer?.status).toBe(409);
  });

  it('stops waiting for a stopped attempt if its job is deleted or the report of its end was missed', () => {
    api.state.setJob('job1');
    const stopped = [1, 2].map(() => {
      api.state.run('job1');
      const running = api.state.running('job1').at(-1);
      const client = api.change('POST', `/v1/jobs/job1/executions/${running?.stamp}-n0/stop?wait`);
      api.apply(api.proposal());
      return client;
    });
    const [first] = api.state.running('job1');
    if (first !== undefined) api.state.finish(first, 'failed');
    api.changed([], 20, 21);
    expect(stopped.map(({ answer }) => answer?.status)).toEqual([200, undefined]);
    api.state.apply({ type: 'deleteJob', name: jobName('job1') });
    api.changed([{ type: 'jobDeleted', name: jobName('job1') }], 21, 22);
    expect(stopped.map(({ answer }) => answer?.status)).toEqual([200, 404]);
  });

  it('lists running attempts, oldest first', () => {
    const client = api.request('GET', '/v1/busy');
    const busy = (at: bigint) => ({
      id: `${at}-n0`,
      job: 'a',
      node: 'n0',
      runStamp: stamp(at),
      attempt: 1,
      startedAtNs: at,
      latestOutput: new Uint8Array(),
    });
    api.ask().answer({ ok: true, reply: [busy(2n), busy(1n)] });
    expect(client.answer && (JSON.parse(textOf(client.answer)) as { id: string }[]).map(({ id }) => id)).toEqual([
      '1-n0',
      '2-n0',
    ]);
  });
});

describe('the list of cluster members', () => {
  it('the list of members contains the nodes that the membership actor reports, with generated IDs', () => {
    api.start();
    api.lead();
    api.actor.deliver({ type: 'members', members: [memberOf('n0')] });
    const { answer } = api.request('GET', '/v1/members');
    expect(answer && JSON.parse(textOf(answer))).toMatchObject([
      { Name: 'n0', id: expect.stringMatching(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/), statusText: 'alive' },
    ]);
  });
});

describe('stopping the API', () => {
  it('waits for open requests before it closes the server at shutdown', async () => {
    api.start();
    const stopped = api.actor.stop();
    expect(api.server.isClosed).toBe(false);
    api.server.drained?.();
    await stopped;
    expect(api.server.isClosed).toBe(true);
  });

  it('closes the server after a timeout at shutdown, even if requests are still open', async () => {
    api.start();
    const stopped = api.actor.stop();
    api.actor.advance(2_000);
    await stopped;
    expect(api.server.isClosed).toBe(true);
  });
});

describe('the cache of jobs in the API', () => {
  it('after a change of a job, the API returns the new version immediately, even if the `state` actor has not reported it yet', () => {
    api.start();
    api.lead();
    api.state.setJob('job1', { displayname: 'old' });
    const shown = (): string => String(api.request('GET', '/v1/jobs/job1').answer?.body);
    expect(shown()).toContain('"displayname":"old"');
    const client = api.request('POST', '/v1/jobs', '{"name":"job1","displayname":"new","schedule":"@daily"}');
    expect(client.answer).toBe(null);
    api.apply(api.proposal());
    expect(client.answer?.status).toBe(201);
    expect(shown()).toContain('"displayname":"new"');
  });
});

describe('an exception in the API', () => {
  it('an exception causes status 500, and the API continues to serve requests', () => {
    api.start();
    api.state.reader.jobCount = () => {
      throw new Error('a mistake');
    };
    const client = api.request('GET', '/v1/jobs');
    expect(client.answer && [client.answer.status, header(client.answer, 'Carillon-Error')]).toEqual([
      500,
      "internal_error; Internal error: see this node's log.",
    ]);
    expect(api.actor.lines.at(-1)?.fields.error).toContain('a mistake');
    expect(api.request('GET', '/health').answer?.status).toBe(200);
  });

  it('a violated invariant stops the API actor after the response', () => {
    api.start();
    api.state.reader.jobCount = () => {
      throw new AssertionFailed('a record is not what it says');
    };
    expect(() => api.request('GET', '/v1/jobs')).toThrow(AssertionFailed);
    expect(api.actor.counters.get('http_answers_total{class="5xx"}')).toBe(1);
  });
});

describe('a read that blocks the API', () => {
  let msPerRecord = 0;
  const hasEndedRead = ({ message }: { readonly message: string }): boolean => message.startsWith('ended a request');
  const settled = (client: Client): number | undefined => {
    api.actor.advance(100);
    return client.answer?.status;
  };

  beforeEach(() => {
    msPerRecord = 0;
    for (let at = 0; at < 120; at += 1) {
      api.state.setJob(`job-${at}`);
      api.state.run(`job-${at}`);
      for (const record of api.state.running(`job-${at}`)) api.state.finish(record, 'failed', 'error');
    }
    api.openState = (onRecord) =>
      new StateReader(
        watchedStore(api.state.store, () => {
          api.actor.standStill(msPerRecord);
          onRecord();
        }),
      );
    api.start();
    api.lead();
    expect(settled(api.request('GET', '/v1/owners'))).toBe(200);
  });

  it.each([
    ['GET', '/v1/not-repeated-runs', ''],
    ['GET', '/v1/jobs', ''],
    ['POST', '/v1/reruns/plan', '{"not_repeated":true}'],
  ])('%s %s is ended with 503 after 10 s and logged, and works again later', (method, route, body) => {
    const send = (): Client => (method === 'GET' ? api.request(method, route) : api.change(method, route, body));
    msPerRecord = 500;
    const { answer } = send();
    msPerRecord = 0;
    expect(answer && [answer.status, JSON.parse(textOf(answer)).code]).toEqual([503, 'overloaded']);
    expect(api.actor.lines.filter(hasEndedRead)).toMatchObject([
      { fields: { route: `${method} ${route}`, blocked_ms: '10000' } },
    ]);
    expect(settled(send())).toBe(200);
  });

  it('is also ended in a later turn', () => {
    const client = api.request('GET', '/v1/not-repeated-runs');
    expect(client.answer).toBeNull();
    msPerRecord = 500;
    expect(settled(client)).toBe(503);
  });

  it('frees its place among the concurrent searches', () => {
    const search = (): Client => api.request('GET', '/v1/executions/matches?text=x&from=2000-01-01T00:00:00Z');
    msPerRecord = 1_000;
    for (let count = 0; count < 10; count += 1) search();
    msPerRecord = 0;
    expect(api.actor.lines.filter(hasEndedRead)).toHaveLength(10);
    expect(settled(search())).toBe(200);
  });

  it('continues after the process was suspended', () => {
    const read = api.state.store.range.bind(api.state.store);
    api.state.store.range = (options, visit) => {
      api.state.store.range = read;
      api.actor.standStill(60_000);
      read(options, visit);
    };
    expect(settled(api.request('GET', '/v1/not-repeated-runs'))).toBe(200);
  });

  it('restarts the actor if other requests share the work', () => {
    msPerRecord = 500;
    expect(() => api.request('GET', '/v1/runs/summary')).toThrow('the API must pause');
  });
});

describe('the output of an attempt in the API', () => {
  let api: Api;
  beforeEach(() => {
    api = new Api();
    api.start();
    api.lead();
    api.actor.sent.length = 0;
    api.state.setJob('job1');
    api.state.launch('job1', 10_000);
  });

  const running = () => {
    const record = api.state.running('job1').at(-1);
    if (record === undefined) throw new Error('no execution is running');
    return { record, id: attemptIdOf(record.stamp, record.node) };
  };
  const wishes = (): unknown[] => api.actor.messages<{ type: string }>('dispatcher').map(({ type }) => type);
  const tell = (part: 'live' | 'soFar' | 'last', offset: number, text: string): void => {
    const { record, id } = running();
    const bytes = new TextEncoder().encode(text);
    api.actor.deliver({
      type: 'outputArrived',
      id,
      job: record.job,
      node: record.node,
      part,
      offset,
      chunk: bytes,
      closing: new Uint8Array(0),
    });
  };

  it('clients can follow an output until its attempt has ended, even if the dispatcher restarts', () => {
    const { record, id } = running();
    const client = api.request('GET', `/v1/jobs/job1/executions/${id}/output?follow`);
    expect(wishes()).toEqual(['followOutput']);
    tell('soFar', 0, 'one ');
    api.actor.peerStarted('dispatcher');
    expect(wishes()).toEqual(['followOutput', 'followOutput']);
    tell('live', 8, 'three');
    tell('soFar', 0, 'one two three');
    tell('last', 13, '');
    expect(client.answer).toBeNull();
    api.state.finish(record, 'success', 'one two three');
    api.changed(api.state.changes.slice(-2));
    expect(client.answer === null ? null : textOf(client.answer)).toBe('one two three');
    expect(wishes().at(-1)).toBe('unfollowOutput');
  });

  it('live output is requested from the current leader, and again after a reconnect or a restart of its dispatcher', () => {
    const { id } = running();
    api.request('GET', `/v1/jobs/job1/executions/${id}/output?follow`);
    api.upgrade('/v1/events?topics=output', () => undefined);
    const wishesOf = (): unknown[] =>
      api.actor.sent
        .splice(0)
        .filter(({ to }) => to.actor === 'dispatcher')
        .map(({ to, message }) => [to.node, (message as { readonly type: string }).type]);
    expect(wishesOf()).toEqual([['n0', 'followOutput']]);
    const follow = (leader: string | null, inTerm: number): void =>
      api.actor.deliver({
        type: 'leadership',
        term: term(inTerm),
        isLeader: false,
        barrier: logIndex(0),
        readableFrom: null,
        leader: leader === null ? null : nodeName(leader),
      });
    follow(null, 2);
    expect(wishesOf()).toEqual([['n0', 'unfollowOutput']]);
    follow('n1', 2);
    follow('n1', 2);
    // The first message cancels the subscription that this server may have had before its API restarted.
    expect(wishesOf()).toEqual([
      ['n1', 'followAllOutput'],
      ['n1', 'followOutput'],
    ]);
    api.actor.deliver({ type: 'linkUp', node: nodeName('n2') });
    api.actor.peerStarted('dispatcher');
    expect(wishesOf()).toEqual([]);
    for (const type of ['linkUp', 'dispatcherRestarted'] as const) {
      api.actor.deliver({ type, node: nodeName('n1') });
      expect(wishesOf()).toEqual([['n1', 'followOutput']]);
    }
  });

  it('cancels the subscription to an output if no client follows it, for example because the API has restarted', () => {
    tell('live', 0, 'one');
    expect(api.actor.messages('dispatcher')).toMatchObject([{ type: 'unfollowOutput', id: running().id }]);
  });

  it('notifies the other servers when the dispatcher of the leader restarts, so that they request live output again', () => {
    const tags = { server: 'true' };
    const members = [memberOf('n0', { tags }), memberOf('n1', { tags }), memberOf('agent')];
    api.actor.deliver({ type: 'members', members });
    api.actor.peerStarted('dispatcher');
    expect(api.actor.sent.filter(({ to }) => to.actor === 'api')).toMatchObject([
      { to: { node: 'n1' }, message: { type: 'dispatcherRestarted', node: 'n0' } },
    ]);
  });

  it('ends the subscription to an output when the job is deleted or the client disconnects', () => {
    const { id } = running();
    const client = api.request('GET', `/v1/jobs/job1/executions/${id}/output?follow`);
    const gone = api.request('GET', `/v1/jobs/job1/executions/${id}/output?follow`);
    gone.leave();
    expect(wishes()).not.toContain('unfollowOutput');
    api.state.apply({ type: 'deleteJob', name: jobName('job1') });
    api.changed(api.state.changes.slice(-1));
    expect([client.answer?.status, gone.answer]).toEqual([200, null]);
    expect(wishes().at(-1)).toBe('unfollowOutput');
  });

  it('the subscription to all output ends a short time after the last client of output events disconnects', () => {
    const sockets: FakeSocket[] = [];
    api.upgrade('/v1/events?topics=output', (listener) => sockets.push(new FakeSocket(listener)));
    expect(api.actor.messages('dispatcher')).toMatchObject([{ type: 'followAllOutput', isWanted: true }]);
    api.actor.peerStarted('dispatcher');
    expect(api.actor.messages('dispatcher')).toHaveLength(2);
    tell('soFar', 0, 'not told');
    tell('live', 0, 'told');
    tell('last', 4, 'x'.repeat(outputLimits.liveOutputBytes + 1));
    expect(sockets[0]?.take().slice(1)).toMatchObject([
      // Output that was in transit when the dispatcher restarted is lost.
      { type: 'missed' },
      { topic: 'output', offset: 0, text: 'told' },
      { topic: 'output', offset: 5, bytes: outputLimits.liveOutputBytes },
    ]);
    sockets[0]?.leave();
    api.actor.advance(eventHubLimits.outputLingerMs - 1);
    expect(api.actor.messages('dispatcher')).toHaveLength(2);
    api.actor.advance(1);
    expect(api.actor.messages('dispatcher').at(-1)).toMatchObject({ type: 'followAllOutput', isWanted: false });
  });
});
