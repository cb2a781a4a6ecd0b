import { describe, expect, it } from 'vitest';
import { accessRules, limits as authenticationLimits } from '../../../../../actors/api/access/authentication.ts';
import { LoginRefused } from '../../../../../actors/api/access/sso/provider.ts';
import { limits as sessionsLimits } from '../../../../../actors/api/access/sso/sessions.ts';
import { Router } from '../../../../../actors/api/api.ts';
import { limits as backupLimits } from '../../../../../actors/api/backups/backup.ts';
import type { ClusterMember } from '../../../../../actors/api/nodes/cluster-view.ts';
import { limits as subscriptionsLimits } from '../../../../../actors/api/outputs/followers.ts';
import { limits as outputSearchLimits } from '../../../../../actors/api/outputs/output-search.ts';
import { routes } from '../../../../../actors/api/routes.ts';
import { attemptStateNames } from '../../../../../actors/api/runs/run-schemas.ts';
import type { Route } from '../../../../../actors/api/server/route.ts';
import type { CrontabsCommand } from '../../../../../actors/crontabs/protocol.ts';
import { jobName, nodeName, wallMs, wallNs, wallNsOf } from '../../../../../src/common/units.ts';
import { httpLimits } from '../../../../../src/http/limits.ts';
import type { ReportedLine } from '../../../../../src/importers/crontab/reported-lines.ts';
import { resultToken } from '../../../../../src/security/result-tokens.ts';
import { SecretKeys } from '../../../../../src/security/secret-keys.ts';
import { crontabKey } from '../../../../../src/state/crontabs/crontab-key.ts';
import { hashKey, lineKey } from '../../../../../src/state/crontabs/crontab-switches.ts';
import { namedFields } from '../../../../../src/state/jobs/job-fields.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import { renamedFromKey, shortKeys } from '../../../../../src/state/jobs/spelling/short-keys.ts';
import { crontabsTag } from '../../../../../src/state/nodes/targets.ts';
import {
  ApiHarness,
  firstSecret,
  header,
  type SentRequest,
  secretsKey,
  testMember,
  textOf,
} from '../../../../support/api/api-harness.ts';
import { withSingleSignOn } from '../../../../support/api/login-provider.ts';
import { type DocumentedOperation, differences, errorsOf, openApi } from '../../../../support/api/openapi.ts';
import { registering } from '../../../../support/state/outbound.ts';
import { finishItem } from '../../../../support/state/state-harness.ts';

const templateOf = (pattern: string): string => pattern.replace(/:(\w+)/g, '{$1}').replace('*', '{path}');

function operationOf(method: string, pattern: string): DocumentedOperation {
  const operation = openApi.paths[templateOf(pattern)]?.[method.toLowerCase()];
  if (operation === undefined) throw new Error(`${method} ${pattern} is not documented`);
  return operation;
}

const richJob = {
  name: 'rich',
  schedule: '@manually',
  timezone: 'Europe/Berlin',
  executor: 'shell',
  executor_config: { command: 'echo x' },
  tags: { server: 'true' },
  metadata: { k: 'v' },
  processors: { log: { forward: 'true' } },
  parent_job: 'ended',
  starts_at: '2026-01-01T00:00:00+01:00',
  expires_at: '2099-01-01T00:00:00Z',
  catchup: { policy: 'once' },
  on_lost: 'rerun',
  concurrency: 'queue',
  queue_limit: 2,
  max_executions: 3,
  pool: 'disks',
  retries: 1,
  retry: { interval: '5s', backoff: 2 },
  retention: { count: 10, age: '24h' },
  params: [{ name: 'table', default: 'all', choices: ['all', 'users'], help: 'What to load', required: true }],
};

/**
 * Jobs in every state that the API can show. `ended` and its child `rich` have run, `lost` was lost, and `runs` is
 * running.
 */
function furnished(): ApiHarness {
  const api = new ApiHarness();
  api.state.adoptRules();
  for (const name of ['ended', 'runs', 'lost', 'off', 'nowhere']) {
    api.state.setJob(name, {
      schedule: '@every 10s',
      executorConfig: { command: 'echo x' },
      disabled: name === 'off',
      tags: name === 'nowhere' ? { role: 'web' } : null,
    });
  }
  api.state.launch('ended', 10_000);
  api.runToEnd();
  api.state.apply({ type: 'setPool', name: 'disks', size: 5 });
  api.send('POST', '/v1/jobs', { body: JSON.stringify(richJob) });
  api.state.launch('lost', 20_000);
  for (const record of api.state.running('lost')) {
    api.state.finish({ ...record, startedAtNs: wallNs(record.startedAtNs + 2_000_000_000n) }, 'lost');
  }
  api.state.launch('nowhere', 20_000, []);
  api.state.setJob('waits', { concurrency: 'queue' });
  api.state.setJob('waits-for-room', { maxExecutions: 1 });
  for (const name of ['waits', 'waits-for-room']) for (const at of [20_000, 30_000]) api.state.launch(name, at);
  api.state.nowMs = wallMs(api.state.nowMs + 60_000);
  api.state.launch('runs', 0);
  return api;
}

function withTwoNodes({ state }: ApiHarness): void {
  state.setJob('spread');
  state.launch('spread', 10_000, ['n1', 'n2']);
  for (const one of state.running('spread')) state.finish(one, one.node === 'n1' ? 'failed' : 'success');
}

function withUnusedSecret(api: ApiHarness): void {
  withSecret(api);
  api.send('DELETE', '/v1/jobs/dump');
}

function withSecret(api: ApiHarness): void {
  api.send('PUT', '/v1/secrets/prod-db', { body: '{"value":"hunter22"}' });
  api.state.setJob('dump', { envSecrets: { PGPASSWORD: 'prod-db' } });
}

const disable = '{"action":"disable","selector":{}}';
function withBulkChange(api: ApiHarness): void {
  api.send('POST', '/v1/bulk-changes', { body: disable });
}

function withBulkChangeInProgress({ state }: ApiHarness): void {
  const by = { who: 'local', from: '', atMs: state.nowMs };
  const change = { action: 'disable', selector: everyJob, names: [], named: 0, undoes: '', by } as const;
  state.apply({
    type: 'beginBulkChange',
    change: { id: '1de66b1e', ...change, handledTo: '', isComplete: false, changed: 0, refused: 0, refusal: '' },
  });
}

/** Starts runs by a bulk change. Such a bulk change can't be undone. */
function withStartedRuns(api: ApiHarness): void {
  api.send('POST', '/v1/bulk-changes', { body: '{"action":"run","names":["ended"]}' });
}

const pause = '{"selector":{"names":["ended"]},"until":"06:00","reason":"upgrade"}';
function withPause(api: ApiHarness): void {
  api.send('POST', '/v1/schedule-pauses', { body: pause });
}

function withVariable(api: ApiHarness): void {
  api.send('PUT', '/v1/vars/region', { body: '{"value":"eu"}' });
}

const filedJobs = '{"jobs":[{"name":"ended","disabled":false}]}';
const newName = '{"name":"renamed"}';
function withFormerName(api: ApiHarness): void {
  api.send('POST', '/v1/jobs/ended/rename', { body: newName });
}

function withDeletedJob(api: ApiHarness): void {
  const by = { who: 'ann', from: '', atMs: api.state.nowMs };
  api.state.setJob('gone');
  api.state.apply({ type: 'deleteJob', name: jobName('gone'), by, keepsFormer: true });
}

/** Creates a secret that was encrypted with a key that is not the current one. */
function withOldKey(api: ApiHarness): void {
  withSecret(api);
  const keys = `${clusterKey}\n${secretsKey}`;
  Object.assign(api.services, { secretKeys: new SecretKeys({ file: '', keys }) });
}

interface Case extends SentRequest {
  readonly ask: string;
  /** The code of the expected error. Undefined if the request succeeds. */
  readonly code?: string;
  readonly given?: (api: ApiHarness) => unknown;
  /** The request is rejected before any job is read, so the case needs no jobs. */
  readonly isRefused?: true;
  /** The request fails and changes nothing, so such cases can share their jobs. */
  readonly changesNothing?: true;
}

const body = (job: object): string => JSON.stringify(job);
const multipart = (content: string): SentRequest => ({
  headers: { contentType: 'multipart/form-data; boundary=b' },
  body: `--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n${content}\r\n--b--\r\n`,
});
const minimal = body({ name: 'new', schedule: '@manually' });
const noLeader = (api: ApiHarness): void => {
  api.leader = null;
};

const backedUp = new ApiHarness();
backedUp.state.setJob('saved');
const backup: SentRequest = { body: backedUp.send('GET', '/v1/backup').body };

const withoutKeys = ({ services }: ApiHarness) => Object.assign(services, { secretKeys: new SecretKeys(null) });
const keyFile: SentRequest = { body: JSON.stringify({ key: Buffer.alloc(16, 8).toString('base64') }) };

/** One case for each way in which a change, or a request to another part of the node, can fail. */
const failing = (ask: string, codes: readonly string[], sent: SentRequest = {}): Case[] =>
  codes.map((code) => ({
    ask,
    code,
    ...sent,
    changesNothing: true,
    given: (api) => {
      api.failNext = code;
    },
  }));
/** Adds a preparation that runs before the one of the case. */
const withSchedule =
  (schedule: string) =>
  ({ state }: ApiHarness): void =>
    void state.setJob('ended', { schedule });

function withRunAfterPause(api: ApiHarness): void {
  api.send('POST', '/v1/schedule-pauses', { body: '{"until":"1h"}' });
  api.state.launch('ended', 1_000);
}

const withGiven =
  (first: (api: ApiHarness) => void) =>
  ({ given, changesNothing: _, ...one }: Case): Case => ({
    ...one,
    given: (api) => {
      first(api);
      given?.(api);
    },
  });
const writes = ['no_leader', 'overloaded', 'storage_full', 'outcome_unknown'];
const asks = ['overloaded', 'outcome_unknown', 'no_leader'];
const clusterKey = 'AAECAwQFBgcICQoLDA0ODw==';
const webhook = '{"url":"https://chat.example","headers":["X-From: Carillon"]}';
const summary = '{"at":"07:30","to":["mail:a@b.c"]}';
const withSummary = (api: ApiHarness): void => {
  api.send('PUT', '/v1/summaries/night', { body: summary });
};
const withLongOutput = (wholeOutput: ApiHarness['wholeOutput']) => (api: ApiHarness) => {
  for (const record of api.state.running('runs')) api.state.finish(record, 'success', 'end', undefined, undefined, 9);
  api.wholeOutput = wholeOutput;
};
function withDamagedOutput({ state }: ApiHarness): void {
  const items = state
    .running('runs')
    .map((record) => ({ ...finishItem(record, 'success', 'no gzip', state.nowMs), compressedBytes: 7 }));
  state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
}
const withStoredOutputs = (api: ApiHarness): void => {
  api.state.setJob('stored', { processors: { s3: {} } });
};
function withWebhook(api: ApiHarness): void {
  api.send('PUT', '/v1/webhooks/ops', { body: webhook });
}
function withDefaultWebhook(api: ApiHarness): void {
  withWebhook(api);
  api.send('PUT', '/v1/settings', { body: '{"default_recipients":["webhook:ops"]}' });
}

/** Adds a server and an agent that are offline. */
function withFailedNodes(api: ApiHarness): void {
  const [member] = api.members;
  if (member === undefined) return;
  const failed = { ...member, status: 'failed' } as const;
  const agent = { ...failed, name: nodeName('a1'), tags: {} };
  api.members = [member, { ...failed, name: nodeName('n1'), tags: { server: 'true' } }, agent];
  const server = { id: 'c0ffee', name: 'n1', votes: true, match: null, silentMs: null };
  api.servers = { ...api.servers, servers: [...api.servers.servers, server] };
}

/** Adds the host `web1`, with a crontab line and its job `tab`. `problem`: why the agent can't read the crontabs. */
const withCrontabs =
  (problem = '', more: Partial<ClusterMember> = {}) =>
  (api: ApiHarness): void => {
    const name = nodeName('web1');
    api.members = [...api.members, { ...testMember, name, tags: { [crontabsTag]: 'on' }, ...more }];
    api.state.setJob('tab', { metadata: { [crontabKey]: 'web1:/etc/crontab', [lineKey]: 'l1', [hashKey]: 'h' } });
    const line = { source: '/etc/crontab', id: 'l1', hash: 'h' };
    const shown = { schedule: '0 6 * * *', user: 'root', command: 'report', hasPassword: false, reason: '' };
    const reported: ReportedLine = { ...line, ...shown, path: '/etc/crontab', line: 1, state: 'ready' };
    const replies = {
      reportCrontabs: { problem, lines: [reported], notes: [], jobs: '[{"name":"tab"}]', timers: [], cronJobs: [] },
      listLines: { version: '1', lines: [{ ...line, isSwitched: false }] },
      moveLines: { moved: [line], changed: 1, atMs: 0, problem: '' },
    } satisfies Record<CrontabsCommand['type'], unknown>;
    // Lines only move when cron doesn't read the crontabs, which it does at the start of each minute.
    api.state.nowMs = wallMs(api.state.nowMs - (api.state.nowMs % 60_000) + 70_000);
    api.askAgent = (_, message, done) => done({ ok: true, reply: replies[(message as CrontabsCommand).type] });
  };
const withSilentAgent = (api: ApiHarness): void => {
  withCrontabs()(api);
  api.askAgent = (_node, _message, done) => done({ ok: false, reason: 'timeout' });
};
const switched = '{"jobs":["tab"]}';

const crontabBody = (path: string): string => (path.endsWith('switch') ? switched : '');

const crontabCases: Case[] = [
  { ask: 'POST /v1/crontab-files', body: '{"text":"@daily a\\n@reboot b","node":"n0","user":"ann"}' },
  { ask: 'POST /v1/crontab-files', body: '{"text":"@daily a","node":"n0"}', code: 'crontab_invalid' },
  { ask: 'GET /v1/crontabs', given: withCrontabs() },
  { ask: 'GET /v1/crontabs?nodes=n9', code: 'host_not_found' },
  { ask: 'GET /v1/crontabs/web1/jobs', given: withCrontabs() },
  { ask: 'GET /v1/crontabs/web1/jobs', given: withCrontabs('permission denied'), code: 'crontabs_unreadable' },
  { ask: 'POST /v1/crontabs/web1/switch', body: switched, given: withCrontabs() },
  { ask: 'POST /v1/crontabs/web1/switch', body: '{"jobs":[]}', given: withCrontabs(), code: 'crontab_switch_invalid' },
  { ask: 'POST /v1/crontabs/web1/switch', body: '{"jobs":["x"]}', given: withCrontabs(), code: 'job_not_found' },
  { ask: 'POST /v1/crontabs/web1/undo', given: withCrontabs() },
  ...['GET /v1/crontabs/web1/jobs', 'POST /v1/crontabs/web1/switch', 'POST /v1/crontabs/web1/undo'].flatMap(
    (ask): Case[] => [
      { ask, body: crontabBody(ask), code: 'host_not_found' },
      { ask, body: crontabBody(ask), given: withCrontabs('', { status: 'failed' }), code: 'host_offline' },
      { ask, body: crontabBody(ask), given: withCrontabs('', { tags: {} }), code: 'crontabs_not_managed' },
      { ask, body: crontabBody(ask), given: withSilentAgent, code: 'outcome_unknown' },
    ],
  ),
  ...['switch', 'undo'].flatMap((action) =>
    failing(`POST /v1/crontabs/web1/${action}`, ['crontab_switch_running', 'servers_too_old', ...writes], {
      body: crontabBody(action),
    }).map(withGiven(withCrontabs())),
  ),
];

const nodeCases: Case[] = [
  ...crontabCases,
  { ask: 'GET /' },
  { ask: 'GET /', headers: { accept: 'application/json' }, code: 'not_acceptable' },
  { ask: 'GET /ui/jobs/1' },
  { ask: 'GET /health' },
  { ask: 'GET /health/ready' },
  { ask: 'GET /health/ready', given: noLeader, code: 'not_ready' },
  { ask: 'GET /metrics' },
  { ask: 'GET /debug/vars' },
  { ask: 'GET /v1' },
  { ask: 'GET /v1/' },
  { ask: 'GET /v1/members' },
  { ask: 'GET /v1/members/refusing' },
  ...failing('GET /v1/members/refusing', asks),
  { ask: 'DELETE /v1/members/n0', code: 'node_running' },
  { ask: 'DELETE /v1/members/n9', code: 'node_not_found' },
  ...[
    { ask: 'DELETE /v1/members/a1' },
    { ask: 'DELETE /v1/members/n1', code: 'server_needed' },
    ...failing('DELETE /v1/members/a1', asks),
  ].map(withGiven(withFailedNodes)),
  { ask: 'GET /v1/members/n0/work' },
  { ask: 'GET /v1/members/n9/work', code: 'node_not_found' },
  { ask: 'GET /v1/members/n0/drain' },
  { ask: 'GET /v1/members/n9/drain', code: 'node_not_found' },
  { ask: 'POST /v1/members/n0/drain' },
  { ask: 'POST /v1/members/n9/drain', code: 'node_not_found' },
  ...failing('POST /v1/members/n0/drain', ['server_needed', ...asks]),
  { ask: 'DELETE /v1/members/n0/drain' },
  { ask: 'DELETE /v1/members/n9/drain', code: 'node_not_found' },
  {
    ask: 'DELETE /v1/members/n1/drain',
    code: 'not_draining',
    given: (api) => {
      api.members = [...api.members, ...api.members.map((member) => ({ ...member, name: nodeName('n1') }))];
    },
  },
  ...failing('DELETE /v1/members/n0/drain', asks),
  { ask: 'POST /v1/clusters/c0/take-over' },
  ...failing('POST /v1/clusters/c0/take-over', asks),
  { ask: 'GET /v1/leader' },
  { ask: 'GET /v1/leader', given: noLeader, code: 'leader_unknown' },
  { ask: 'GET /v1/isleader' },
  { ask: 'GET /v1/isleader', given: noLeader, code: 'not_leader' },
  { ask: 'POST /v1/leave' },
  ...failing('POST /v1/leave', asks),
  { ask: 'GET /v1/servers' },
  ...failing('GET /v1/servers', asks),
  { ask: 'DELETE /v1/servers/n2' },
  { ask: 'DELETE /v1/servers/n9', code: 'server_not_found' },
  ...failing('DELETE /v1/servers/n2', ['server_needed', 'change_in_progress', ...asks]),
  { ask: 'GET /v1/keys' },
  ...failing('GET /v1/keys', [...asks, 'not_encrypted']),
  { ask: 'POST /v1/keys', body: clusterKey },
  { ask: 'POST /v1/keys', body: 'secret', code: 'key_invalid' },
  ...failing('POST /v1/keys', [...asks, 'not_encrypted'], { body: clusterKey }),
  { ask: 'POST /v1/keys/0123456789abcdef/use' },
  ...failing('POST /v1/keys/0123456789abcdef/use', [...asks, 'not_encrypted', 'key_not_found', 'key_in_use']),
  { ask: 'DELETE /v1/keys/0123456789abcdef' },
  ...failing('DELETE /v1/keys/0123456789abcdef', [...asks, 'not_encrypted', 'key_in_use']),
  { ask: 'GET /v1/notifications' },
  ...failing('GET /v1/notifications', asks),
  { ask: 'POST /v1/notifications/test', body: '{"to":"mail:a@b.c"}' },
  { ask: 'POST /v1/notifications/test', body: '{"to":"webhook"}', code: 'test_failed' },
  { ask: 'POST /v1/notifications/test', code: 'test_invalid' },
  ...failing('POST /v1/notifications/test', asks, { body: '{"to":"webhook"}' }),
  { ask: 'GET /v1/settings' },
  { ask: 'PUT /v1/settings', body: '{"untagged_jobs":"one"}' },
  { ask: 'PUT /v1/settings?version=earlier', body: '{"untagged_jobs":"one"}', code: 'entry_changed' },
  { ask: 'PUT /v1/settings', body: '{"tokens":"everywhere"}' },
  { ask: 'PUT /v1/settings', body: '{"untagged_jobs":"some"}', code: 'settings_invalid' },
  ...failing('PUT /v1/settings', ['servers_too_old', ...writes], { body: '{"untagged_jobs":"one"}' }),
  { ask: 'GET /v1/pools' },
  { ask: 'PUT /v1/pools/disks', body: '{"size":2}' },
  { ask: 'PUT /v1/pools/disks', body: '{"size":0}', code: 'pool_invalid' },
  ...failing('PUT /v1/pools/disks', ['servers_too_old', ...writes], { body: '{"size":2}' }),
  { ask: 'DELETE /v1/pools/disks' },
  { ask: 'DELETE /v1/pools/none', code: 'pool_not_found' },
  ...failing('DELETE /v1/pools/disks', ['servers_too_old', ...writes]),
  { ask: 'GET /v1/calendars' },
  { ask: 'PUT /v1/calendars/holidays', body: '{"days":["2026-12-25"]}' },
  { ask: 'PUT /v1/calendars/holidays', body: '{"days":["Christmas"]}', code: 'calendar_invalid' },
  ...failing('PUT /v1/calendars/holidays', ['limit_reached', 'servers_too_old', ...writes], {
    body: '{"days":["2026-12-25"]}',
  }),
  {
    ask: 'POST /v1/calendar-files',
    given: (api) => {
      api.readFile = { ok: true, calendar: { days: { '2026-12-25': '' }, observances: [], notes: [] } };
    },
  },
  {
    ask: 'POST /v1/calendar-files',
    code: 'calendar_file_invalid',
    given: (api) => {
      api.readFile = { ok: false, error: 'the file is empty' };
    },
  },
  { ask: 'DELETE /v1/calendars/holidays', given: withCalendar, code: 'calendar_in_use' },
  {
    ask: 'DELETE /v1/calendars/holidays',
    given: (api) => {
      withCalendar(api);
      api.send('DELETE', '/v1/jobs/closed');
    },
  },
  { ask: 'POST /v1/calendars/holidays/preview', body: '{"days":["2026-12-25"]}' },
  { ask: 'POST /v1/calendars/holidays/preview', body: '{"days":["Christmas"]}', code: 'calendar_invalid' },
  { ask: 'DELETE /v1/calendars/none', code: 'calendar_not_found' },
  ...failing('DELETE /v1/calendars/holidays', ['servers_too_old', ...writes]).map(withGiven(withCalendar)),
  { ask: 'GET /v1/bulk-changes', given: withBulkChange },
  { ask: 'POST /v1/bulk-changes', body: disable },
  { ask: 'POST /v1/bulk-changes', body: '{"action":"disable"}', code: 'bulk_change_invalid' },
  { ask: 'POST /v1/bulk-changes', body: '{"action":"disable","names":["none"]}', code: 'job_not_found' },
  { ask: 'POST /v1/bulk-changes', body: '{"action":"delete","names":["ended"]}', code: 'has_dependents' },
  ...failing('POST /v1/bulk-changes', ['limit_reached', 'servers_too_old', ...writes], { body: disable }),
  { ask: 'POST /v1/bulk-changes/preview', body: '{"selector":{},"settings":{"retries":3}}' },
  { ask: 'POST /v1/bulk-changes/preview', body: '{"selector":{}}', code: 'bulk_change_invalid' },
  {
    ask: 'POST /v1/bulk-changes/preview',
    body: '{"names":["none"],"settings":{"retries":3}}',
    code: 'job_not_found',
  },
  { ask: 'POST /v1/bulk-changes/1de66b1e/undo', given: withBulkChange },
  { ask: 'POST /v1/bulk-changes/1de66b1e/undo', given: withStartedRuns, code: 'bulk_change_invalid' },
  { ask: 'POST /v1/bulk-changes/none/undo', code: 'bulk_change_not_found' },
  { ask: 'POST /v1/bulk-changes/1de66b1e/undo', given: withBulkChangeInProgress, code: 'bulk_change_running' },
  ...failing('POST /v1/bulk-changes/1de66b1e/undo', ['limit_reached', 'servers_too_old', ...writes]).map(
    withGiven(withBulkChange),
  ),
  ...['POST', 'DELETE'].flatMap((method) => [
    { ask: `${method} /v1/jobs/ended/skip`, given: withSchedule('@daily') },
    { ask: `${method} /v1/jobs/none/skip`, code: 'job_not_found' },
    ...failing(`${method} /v1/jobs/ended/skip`, ['servers_too_old', ...writes]).map(withGiven(withSchedule('@daily'))),
  ]),
  { ask: 'POST /v1/jobs/ended/skip', given: withSchedule('@manually'), code: 'no_next_run' },
  { ask: 'DELETE /v1/jobs/ended/run-after-pause', given: withRunAfterPause },
  { ask: 'DELETE /v1/jobs/ended/run-after-pause', code: 'no_run_after_pause' },
  { ask: 'DELETE /v1/jobs/none/run-after-pause', code: 'job_not_found' },
  ...failing('DELETE /v1/jobs/ended/run-after-pause', ['servers_too_old', ...writes]).map(withGiven(withRunAfterPause)),
  { ask: 'POST /v1/jobs/ended/resume' },
  { ask: 'POST /v1/jobs/none/resume', code: 'job_not_found' },
  ...failing('POST /v1/jobs/ended/resume', ['servers_too_old', ...writes]),
  { ask: 'POST /v1/jobs/ended/rename', body: newName },
  { ask: 'POST /v1/jobs/ended/rename', body: '{"name":"A"}', code: 'job_name_invalid' },
  { ask: 'POST /v1/jobs/none/rename', body: newName, code: 'job_not_found' },
  ...failing('POST /v1/jobs/ended/rename', ['job_exists', 'backfill_running', 'servers_too_old', ...writes], {
    body: newName,
  }),
  { ask: 'POST /v1/applied-jobs', body: filedJobs },
  { ask: 'POST /v1/applied-jobs', body: '{"jobs":[{}]}', code: 'applied_jobs_invalid' },
  ...failing('POST /v1/applied-jobs', writes, { body: filedJobs }),
  { ask: 'GET /v1/orphaned-planned-runs' },
  { ask: 'GET /v1/deleted-jobs' },
  { ask: 'GET /v1/deleted-jobs/gone', given: withDeletedJob },
  { ask: 'GET /v1/deleted-jobs/none', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/planned-counts' },
  { ask: 'GET /v1/jobs/none/planned-counts', code: 'job_not_found' },
  { ask: 'GET /v1/former-names', given: withFormerName },
  { ask: 'DELETE /v1/former-names/ended', given: withFormerName },
  { ask: 'DELETE /v1/former-names/none', code: 'former_name_not_found' },
  ...failing('DELETE /v1/former-names/ended', ['servers_too_old', ...writes]).map(withGiven(withFormerName)),
  { ask: 'GET /v1/vars', given: withVariable },
  { ask: 'PUT /v1/vars/region', body: '{"value":"eu"}' },
  { ask: 'PUT /v1/vars/region', body: '{}', code: 'variable_invalid' },
  ...failing('PUT /v1/vars/region', ['limit_reached', 'servers_too_old', ...writes], { body: '{"value":"eu"}' }),
  { ask: 'DELETE /v1/vars/region', given: withVariable },
  { ask: 'DELETE /v1/vars/none', code: 'variable_not_found' },
  ...failing('DELETE /v1/vars/region', ['variable_in_use', 'servers_too_old', ...writes]).map(withGiven(withVariable)),
  { ask: 'GET /v1/schedule-pauses', given: withPause },
  { ask: 'GET /v1/schedule-pauses/1de66b1e/jobs', given: withPause },
  { ask: 'GET /v1/schedule-pauses/none/jobs', code: 'pause_not_found' },
  { ask: 'GET /v1/schedule-pauses/1de66b1e/spread', given: withPause },
  { ask: 'GET /v1/schedule-pauses/none/spread', code: 'pause_not_found' },
  { ask: 'POST /v1/schedule-pauses', body: pause },
  { ask: 'POST /v1/schedule-pauses', body: '{"until":"tomorrow"}', code: 'pause_invalid' },
  ...failing('POST /v1/schedule-pauses', ['limit_reached', 'servers_too_old', ...writes], { body: pause }),
  { ask: 'DELETE /v1/schedule-pauses/1de66b1e', given: withPause },
  { ask: 'DELETE /v1/schedule-pauses/none', code: 'pause_not_found' },
  ...failing('DELETE /v1/schedule-pauses/1de66b1e', ['servers_too_old', ...writes]).map(withGiven(withPause)),
  ...['POST', 'DELETE'].flatMap((method) => [
    { ask: `${method} /v1/members/n0/cordon` },
    { ask: `${method} /v1/members/n9/cordon`, code: 'node_not_found' },
    ...failing(`${method} /v1/members/n0/cordon`, ['servers_too_old', ...writes]),
  ]),
  ...failing('POST /v1/members/n0/cordon', ['limit_reached']),
  { ask: 'PUT /v1/members/n0/allow', body: '{"prefixes":["data-"]}' },
  { ask: 'PUT /v1/members/n0/allow', body: '{"prefixes":["data-*"]}', code: 'registration_invalid' },
  { ask: 'PUT /v1/members/n0/allow?version=earlier', body: '{"prefixes":null}', code: 'entry_changed' },
  { ask: 'PUT /v1/members/n9/allow', body: '{"prefixes":null}', code: 'node_not_found' },
  ...failing('PUT /v1/members/n0/allow', ['servers_too_old', ...writes], { body: '{"prefixes":null}' }),
  { ask: 'GET /v1/job-changes' },
  { ask: 'GET /v1/activity' },
  { ask: 'GET /v1/activity?job=ended' },
  { ask: 'GET /v1/activity?limit=0', code: 'query_invalid' },
  { ask: 'GET /v1/activity?job=none', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/chains' },
  { ask: 'GET /v1/jobs/ended/chains?timezone=Atlantis', code: 'query_invalid' },
  { ask: 'GET /v1/jobs/ended/chains?run=none', code: 'run_not_found' },
  { ask: 'GET /v1/jobs/none/chains', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/nights' },
  { ask: 'GET /v1/jobs/ended/nights?limit=0', code: 'query_invalid' },
  { ask: 'GET /v1/jobs/none/nights', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/spread/nodes', given: withTwoNodes },
  { ask: 'GET /v1/jobs/ended/nodes?no_success_since=soon', code: 'query_invalid' },
  { ask: 'GET /v1/jobs/none/nodes', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/spread/nodes/n1', given: withTwoNodes },
  { ask: 'GET /v1/jobs/ended/nodes/n1', code: 'job_node_not_found' },
  { ask: 'GET /v1/jobs/none/nodes/n1', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/spread/shared-runs', given: withTwoNodes },
  { ask: 'GET /v1/jobs/none/shared-runs', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/actions' },
  { ask: 'GET /v1/jobs/ended/actions?timezone=Atlantis', code: 'query_invalid' },
  { ask: 'GET /v1/jobs/none/actions', code: 'job_not_found' },
  { ask: 'GET /v1/recipients', given: withWebhook },
  { ask: 'GET /v1/channels', given: withWebhook },
  ...failing('GET /v1/channels', asks),
  { ask: 'GET /v1/jobs/ended/recipients' },
  { ask: 'GET /v1/jobs/none/recipients', code: 'job_not_found' },
  { ask: 'GET /v1/unheard-jobs' },
  ...failing('GET /v1/unheard-jobs', asks),
  { ask: 'PUT /v1/unheard-jobs/dismissal' },
  ...failing('PUT /v1/unheard-jobs/dismissal', ['servers_too_old', ...writes]),
  { ask: 'DELETE /v1/webhooks/ops', given: withDefaultWebhook, code: 'webhook_is_default' },
  { ask: 'GET /v1/webhooks', given: withWebhook },
  { ask: 'PUT /v1/webhooks/ops', body: webhook },
  { ask: 'PUT /v1/webhooks/ops', body: '{"url":"chat.example"}', code: 'webhook_invalid' },
  ...failing('PUT /v1/webhooks/ops', ['servers_too_old', ...writes], { body: webhook }),
  { ask: 'DELETE /v1/webhooks/ops', given: withWebhook },
  { ask: 'DELETE /v1/webhooks/ops', code: 'webhook_not_found' },
  ...failing('DELETE /v1/webhooks/ops', ['servers_too_old', ...writes]).map(withGiven(withWebhook)),
  { ask: 'GET /v1/webhook-recipes' },
  { ask: 'GET /v1/job-file-schema' },
  { ask: 'GET /v1/summaries', given: withSummary },
  { ask: 'PUT /v1/summaries/night', body: summary },
  { ask: 'PUT /v1/summaries/night', body: '{"at":"7","to":["mail:a@b.c"]}', code: 'summary_invalid' },
  ...failing('PUT /v1/summaries/night', ['servers_too_old', ...writes], { body: summary }),
  { ask: 'DELETE /v1/summaries/night', given: withSummary },
  { ask: 'DELETE /v1/summaries/night', code: 'summary_not_found' },
  ...failing('DELETE /v1/summaries/night', ['servers_too_old', ...writes]).map(withGiven(withSummary)),
  { ask: 'POST /v1/summaries/night/send', given: withSummary },
  { ask: 'POST /v1/summaries/night/send', code: 'summary_not_found' },
  ...failing('POST /v1/summaries/night/send', ['test_failed', ...asks]).map(withGiven(withSummary)),
  { ask: 'GET /v1/jobs/stored/executions/1-n0/stored-output', given: withStoredOutputs },
  { ask: 'GET /v1/jobs/none/executions/1-n0/stored-output', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/executions/1-n0/stored-output', code: 'stored_output_not_found' },
  { ask: 'GET /v1/secrets?check=true', given: withSecret },
  { ask: 'PUT /v1/secrets/prod-db', body: '{"value":"hunter22"}' },
  { ask: 'PUT /v1/secrets/prod-db', body: '{"value":"abc"}', code: 'secret_invalid' },
  {
    ask: 'PUT /v1/secrets/prod-db',
    body: '{"value":"hunter22"}',
    given: (api) => {
      api.serversWithoutKey = [nodeName('n2')];
    },
    code: 'secrets_key_missing',
  },
  ...failing('PUT /v1/secrets/prod-db', ['limit_reached', 'servers_too_old', ...writes], {
    body: '{"value":"hunter22"}',
  }),
  { ask: 'DELETE /v1/secrets/prod-db', given: withSecret, code: 'secret_in_use' },
  { ask: 'DELETE /v1/secrets/prod-db', given: withUnusedSecret },
  { ask: 'DELETE /v1/secrets/none', code: 'secret_not_found' },
  ...failing('DELETE /v1/secrets/prod-db', ['servers_too_old', ...writes]).map(withGiven(withUnusedSecret)),
  { ask: 'POST /v1/secrets/rekey', given: withSecret },
  {
    ask: 'POST /v1/secrets/rekey',
    given: (api) => {
      api.serversWithoutKey = [nodeName('n2')];
    },
    code: 'secrets_key_missing',
  },
  ...failing('POST /v1/secrets/rekey', ['servers_too_old', ...writes]).map(withGiven(withOldKey)),
  { ask: 'GET /v1/secrets-key' },
  { ask: 'GET /v1/secrets-key', code: 'secrets_key_missing', given: withoutKeys },
  { ask: 'POST /v1/secrets-key', ...keyFile },
  { ask: 'POST /v1/secrets-key', body: '{"key":"no key"}', code: 'secret_invalid' },
  {
    ask: 'POST /v1/secrets-key',
    ...keyFile,
    given: ({ services }) =>
      Object.assign(services, { addSecretsKeys: (_: unknown, done: (problem: string) => void) => done('no disk') }),
    code: 'secrets_key_missing',
  },
  ...failing('POST /v1/secrets-key', writes, keyFile),
  { ask: 'GET /v1/busy' },
  ...failing('GET /v1/busy', asks),
  { ask: 'GET /v1/pause' },
  { ask: 'POST /v1/pause' },
  { ask: 'POST /v1/unpause' },
  { ask: 'GET /v1/events?topics=job,output&job=a&from=1.2', isUpgrade: true },
  { ask: 'GET /v1/events', code: 'upgrade_required' },
  { ask: 'GET /v1/events?topics=moon', code: 'query_invalid', isUpgrade: true },
  {
    ask: 'GET /v1/events',
    code: 'overloaded',
    isUpgrade: true,
    given: (api) => {
      for (let opened = 0; opened < httpLimits.eventConnections; opened += 1)
        api.send('GET', '/v1/events', { isUpgrade: true });
    },
  },
  { ask: 'GET /v1/openapi.json' },
  { ask: 'POST /v1/restore', ...multipart(`[${minimal}]`) },
  { ask: 'GET /v1/backup' },
  { ask: 'GET /v1/backup?format=x', code: 'query_invalid' },
  {
    ask: 'GET /v1/backup',
    given: ({ services }) => {
      services.running.backups = backupLimits.maxConcurrentBackups;
    },
    code: 'overloaded',
  },
  { ask: 'POST /v1/restore', ...backup },
  { ask: 'POST /v1/restore', body: 'carillon-backup 1\n', code: 'restore_file_invalid' },
  ...failing('POST /v1/restore', ['job_too_large', 'servers_too_old', ...writes], backup),
  { ask: 'POST /v1/restore', code: 'restore_file_missing' },
  { ask: 'POST /v1/restore', ...multipart('{'), code: 'restore_file_invalid' },
];

/** All possible results of a request that creates or changes a job. Three routes accept such requests. */
const settingCases = (ask: string): Case[] => [
  { ask, body: minimal },
  { ask: `${ask}?runoncreate`, body: minimal },
  { ask, body: body({ ...richJob, name: 'new' }) },
  { ask, body: '{', code: 'payload_unreadable' },
  { ask, body: body({ name: 'new', schedule: '\u0000' }), code: 'job_invalid' },
  { ask, body: body({ name: 'new', parent_job: 'none' }), code: 'parent_not_found' },
  {
    ask,
    body: body({ name: 'new', parent_job: 'grandchild' }),
    given: (api) => {
      api.state.setJob('new');
      api.state.setJob('grandchild', { parentJob: 'new' });
    },
    code: 'parent_cycle',
  },
  {
    ask,
    body: minimal,
    given: (api) => {
      api.state.setJob('new');
      api.send('POST', '/v1/jobs/new/rename', { body: newName });
    },
    code: 'job_renamed',
  },
  {
    ask,
    body: minimal,
    given: ({ services }) => {
      services.pause.isPaused = true;
    },
    code: 'submissions_paused',
  },
  ...failing(ask, ['job_too_large', 'servers_too_old', ...writes], { body: minimal }),
];

const settingRoutes = ['POST /v1/jobs', 'PATCH /v1/jobs', 'PUT /v1/jobs/new'] as const;

const runningCases = (path: (job: string) => string): Case[] => [
  { ask: path('ended') },
  { ask: path('none'), code: 'job_not_found' },
  { ask: path('off'), code: 'job_disabled' },
  { ask: path('nowhere'), code: 'no_targets' },
  { ask: path('ended'), body: '{"params":{},"command":"true","node":"n0"}' },
  { ask: path('ended'), body: '{"params":{"day":"1"}}', code: 'run_invalid' },
  ...failing(path('ended'), ['job_is_heartbeat', 'limit_reached', 'servers_too_old', ...writes]),
  ...failing(path('ended'), ['outside_hours']),
];

const jobCases: Case[] = [
  { ask: 'GET /v1/jobs' },
  { ask: 'GET /v1/jobs?_sort=status', code: 'sort_unknown' },
  { ask: 'GET /v1/jobs?metadata=customer', code: 'query_invalid' },
  { ask: 'GET /v1/owners' },
  ...settingCases('POST /v1/jobs'),
  ...settingCases('PATCH /v1/jobs'),
  ...settingCases('PUT /v1/jobs/new'),
  ...settingRoutes.map((ask) => ({ ask: `${ask}?check`, body: minimal })),
  { ask: 'PUT /v1/jobs/old', body: minimal, code: 'job_name_mismatch' },
  { ask: 'GET /v1/jobs/ended' },
  { ask: 'GET /v1/jobs/rich' },
  { ask: 'GET /v1/jobs/none', code: 'job_not_found' },
  { ask: 'DELETE /v1/jobs/runs' },
  { ask: 'DELETE /v1/jobs/none', code: 'job_not_found' },
  { ask: 'DELETE /v1/jobs/ended', code: 'has_dependents' },
  ...failing('DELETE /v1/jobs/runs', writes),
  ...runningCases((job) => `POST /v1/jobs/${job}`),
  ...runningCases((job) => `POST /v1/jobs/${job}/run`),
  ...runningCases((job) => `POST /v1/jobs/${job}/runs`).map((one) => ({
    ...one,
    given: (api: ApiHarness) => {
      one.given?.(api);
      api.endsRuns = true;
    },
  })),
  {
    ask: 'POST /v1/jobs/ended/runs',
    code: 'run_not_found',
    given: (api) => {
      api.endsRuns = true;
      const answerAll = api.endWaits.bind(api);
      api.endWaits = () => {
        api.state.apply({ type: 'deleteExecutions', name: jobName('ended') });
        answerAll();
      };
    },
  },
  { ask: 'POST /v1/jobs/lost/run-failed/plan' },
  { ask: 'POST /v1/jobs/none/run-failed/plan', code: 'job_not_found' },
  { ask: 'POST /v1/jobs/off/run-failed/plan', code: 'run_invalid' },
  { ask: 'POST /v1/jobs/lost/run-failed' },
  { ask: 'POST /v1/jobs/none/run-failed', code: 'job_not_found' },
  { ask: 'POST /v1/jobs/off/run-failed', code: 'job_disabled' },
  { ask: 'POST /v1/jobs/lost/run-failed', body: '{"nodes":1}', code: 'run_invalid' },
  ...failing('POST /v1/jobs/lost/run-failed', [
    'rerun_overlaps',
    'job_disabled',
    'job_is_heartbeat',
    'no_targets',
    'limit_reached',
    'servers_too_old',
    ...writes,
  ]),
  { ask: 'POST /v1/jobs/off/toggle' },
  { ask: 'POST /v1/jobs/none/toggle', code: 'job_not_found' },
  ...failing('POST /v1/jobs/off/toggle', writes),
];

const by = { who: 'local', from: '', atMs: wallMs(0) };
const toggled = (api: ApiHarness): string => {
  api.signature = { by, keepsFormer: true };
  return header(api.send('POST', '/v1/jobs/ended/toggle'), 'Carillon-Change') ?? '';
};
const setting = ['parent_not_found', 'parent_cycle', 'job_renamed', 'job_too_large', 'servers_too_old', ...writes];

const causeOfNowhere = (): string => JSON.parse(String(furnished().send('GET', '/v1/problems').body)).causes.at(-1).id;
const acknowledgement = `/v1/causes/${causeOfNowhere()}/acknowledgement`;
const problem = `/v1/problems/${causeOfNowhere()}`;
const acknowledged = (api: ApiHarness): unknown => api.send('PUT', acknowledgement);

const changeCases: Case[] = [
  { ask: `PUT ${acknowledgement}`, body: body({ note: 'soon', name: 'Mira' }) },
  { ask: `PUT ${acknowledgement}`, body: '7', code: 'acknowledgement_invalid' },
  { ask: 'PUT /v1/causes/0/acknowledgement', code: 'cause_not_found' },
  ...failing(`PUT ${acknowledgement}`, writes),
  { ask: `GET ${problem}`, given: acknowledged },
  { ask: `GET ${problem}?timezone=Mars`, code: 'query_invalid' },
  { ask: 'GET /v1/problems/0', code: 'problem_not_found' },
  { ask: 'GET /v1/resolved-problems' },
  { ask: 'GET /v1/resolved-problems?timezone=Mars', code: 'query_invalid' },
  { ask: `PUT ${problem}/acknowledgement`, body: body({ note: 'soon', name: 'Mira' }) },
  { ask: `PUT ${problem}/acknowledgement`, body: '7', code: 'acknowledgement_invalid' },
  { ask: 'PUT /v1/problems/0/acknowledgement', code: 'cause_not_found' },
  ...failing(`PUT ${problem}/acknowledgement`, writes),
  { ask: `DELETE ${acknowledgement}`, given: acknowledged },
  { ask: `DELETE ${problem}/acknowledgement`, given: acknowledged },
  { ask: 'DELETE /v1/causes/0/acknowledgement', code: 'cause_not_found' },
  { ask: 'DELETE /v1/problems/0/acknowledgement', code: 'cause_not_found' },
  ...[acknowledgement, `${problem}/acknowledgement`]
    .flatMap((path) => failing(`DELETE ${path}`, ['servers_too_old', ...writes]))
    .map((one) => ({
      ...one,
      given: (api: ApiHarness) => {
        acknowledged(api);
        one.given?.(api);
      },
    })),
  { ask: 'GET /v1/jobs/ended/changes', given: toggled },
  { ask: 'GET /v1/jobs/none/changes', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/version' },
  { ask: 'POST /v1/jobs/ended/merge', body: '{"base":{},"edited":{"retries":1},"version":"earlier"}' },
  { ask: 'POST /v1/jobs/ended/merge', body: '{"base":1,"edited":{}}', code: 'job_invalid' },
  { ask: 'POST /v1/jobs/none/merge', body: '{"base":{},"edited":{}}', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/changes/0/restore', given: toggled },
  { ask: 'GET /v1/jobs/none/changes/0/restore', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/changes/77/restore', code: 'change_not_found' },
  { ask: 'POST /v1/deletion-plans', body: '{"names":["ended"]}' },
  { ask: 'POST /v1/deletion-plans', body: '{}', code: 'job_invalid' },
  { ask: 'POST /v1/schedule-pauses/plan', body: '{}' },
  { ask: 'POST /v1/schedule-pauses/plan', body: '{"selector":{"owner":"nobody"}}', code: 'pause_invalid' },
  { ask: 'GET /v1/webhooks/ops/users' },
  { ask: 'GET /v1/allowed-routes' },
  { ask: 'PUT /v1/pools/db?version=earlier', body: '{"size":1}', code: 'entry_changed' },
  { ask: 'PUT /v1/vars/region?version=earlier', body: '{"value":""}', code: 'entry_changed' },
  { ask: 'PUT /v1/secrets/token?version=earlier', body: '{"value":"long enough"}', code: 'entry_changed' },
  { ask: 'PUT /v1/calendars/closed?version=earlier', body: '{"days":[]}', code: 'entry_changed' },
  { ask: 'PUT /v1/webhooks/ops?version=earlier', body: '{"url":"https://example.com"}', code: 'entry_changed' },
  {
    ask: 'PUT /v1/summaries/night?version=earlier',
    body: '{"at":"07:30","to":["mail:ann@example.com"]}',
    code: 'entry_changed',
  },
  { ask: 'GET /v1/jobs/none/version', code: 'job_not_found' },
  ...settingRoutes.map((ask) => ({
    ask: `${ask}?version=earlier`,
    body: '{"name":"new","schedule":"@daily"}',
    code: 'job_changed',
  })),
  { ask: 'POST /v1/jobs/ended/changes/0/restore', given: toggled },
  { ask: 'POST /v1/jobs/ended/changes/latest/undo', given: toggled },
  {
    ask: `POST /v1/jobs/ended/changes/${toggled(furnished())}/undo`,
    code: 'change_overwritten',
    given: (api) => {
      toggled(api);
      toggled(api);
    },
  },
  ...['POST /v1/jobs/ended/changes/0/restore', 'POST /v1/jobs/ended/changes/latest/undo'].flatMap((ask) => [
    { ask: ask.replace('ended', 'none'), code: 'job_not_found' },
    { ask: ask.replace(/0|latest/, '7777'), code: 'change_not_found' },
    {
      ask,
      code: 'job_invalid',
      given: (api: ApiHarness) => {
        api.state.setJob('ended', { schedule: 'never' });
        api.signature = { by, keepsFormer: true };
        api.send('POST', '/v1/jobs', { body: body({ name: 'ended', schedule: '@daily', executor: 'shell' }) });
      },
    },
    {
      ask,
      code: 'submissions_paused',
      given: (api: ApiHarness) => {
        toggled(api);
        api.services.pause.isPaused = true;
      },
    },
    ...setting.map((code) => ({
      ask,
      code,
      given: (api: ApiHarness) => {
        toggled(api);
        api.failNext = code;
      },
    })),
  ]),
];

/** The jobs are due at 2024-01-15T10:20:40Z. */
const pastTimes = '{"due_times":["2024-01-15T10:20:40Z"]}';
const runsAgain = (api: ApiHarness): void => {
  api.send('POST', '/v1/jobs/ended/backfill', {
    body: '{"due_times":["2024-01-15T10:20:40Z","2024-01-15T10:20:50Z"]}',
  });
};

const backfillCases: Case[] = [
  { ask: 'GET /v1/jobs/ended/backfill?from=2024-01-15T10:20:00Z&to=2024-01-15T10:21:00Z', given: runsAgain },
  { ask: 'GET /v1/jobs/ended/why' },
  { ask: 'GET /v1/jobs/ended/why?at=noon', code: 'query_invalid' },
  { ask: 'GET /v1/jobs/none/why', code: 'job_not_found' },
  { ask: 'POST /v1/jobs/ended/later-steps', body: '{}' },
  { ask: 'POST /v1/jobs/ended/later-steps', body: '{"params":1}', code: 'run_invalid' },
  { ask: 'POST /v1/jobs/none/later-steps', body: '{}', code: 'job_not_found' },
  { ask: 'POST /v1/jobs/ended/obstacles', body: '{}' },
  { ask: 'POST /v1/jobs/ended/obstacles', body: '{"nodes":1}', code: 'run_invalid' },
  { ask: 'POST /v1/jobs/none/obstacles', body: '{}', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/obstacles' },
  { ask: 'GET /v1/jobs/none/obstacles', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/days' },
  { ask: 'GET /v1/jobs/ended/days?from=noon', code: 'query_invalid' },
  { ask: 'GET /v1/jobs/none/days', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/warnings' },
  { ask: 'GET /v1/jobs/none/warnings', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/backfill' },
  { ask: 'GET /v1/jobs/ended/backfill?from=x', code: 'query_invalid' },
  { ask: 'POST /v1/jobs/ended/backfill', body: pastTimes },
  { ask: 'POST /v1/jobs/ended/backfill', body: '{}', code: 'run_invalid' },
  { ask: 'POST /v1/jobs/ended/backfill', body: pastTimes, given: runsAgain, code: 'backfill_running' },
  { ask: 'POST /v1/jobs/off/backfill', body: pastTimes, code: 'job_disabled' },
  ...failing(
    'POST /v1/jobs/ended/backfill',
    ['per_node_conflict', 'job_is_heartbeat', 'limit_reached', 'servers_too_old', ...writes],
    {
      body: pastTimes,
    },
  ),
  { ask: 'DELETE /v1/jobs/ended/backfill', given: runsAgain },
  { ask: 'DELETE /v1/jobs/ended/backfill', code: 'backfill_not_found' },
  ...failing('DELETE /v1/jobs/ended/backfill', writes),
  ...['GET', 'POST', 'DELETE'].map((method) => ({
    ask: `${method} /v1/jobs/none/backfill`,
    code: 'job_not_found',
    ...(method === 'POST' ? { body: pastTimes } : {}),
  })),
];

const oneRun = '{"runs":[{"key":"a","at":"1h"}]}';
const later = '{"at":"22:00"}';
const withPlannedRun = (api: ApiHarness): void => {
  api.send('POST', '/v1/jobs/ended/planned-runs', { body: later });
};

function withRetryingPlan(api: ApiHarness): void {
  const { state } = api;
  state.setJob('ended', { retries: 1, retry: { interval: '1h', backoff: 1, maxInterval: '1h', elsewhere: false } });
  withStartedPlan(api);
  for (const attempt of state.running('ended')) state.finish(attempt, 'failed');
}

function withStartedPlan(api: ApiHarness): void {
  withPlannedRun(api);
  api.state.startPlans(Number.POSITIVE_INFINITY);
  api.state.assignAll();
}

const today = '{"for":"today"}';
const withStep =
  (outcome: 'failed' | null) =>
  ({ state }: ApiHarness): void => {
    state.setJob('step', { schedule: '@manually' });
    state.run('step');
    for (const attempt of state.running('step')) if (outcome !== null) state.finish(attempt, outcome);
  };

const plannedCases: Case[] = [
  { ask: 'GET /v1/planned-runs', given: withPlannedRun },
  { ask: 'GET /v1/jobs/ended/planned-runs', given: withPlannedRun },
  { ask: 'GET /v1/jobs/none/planned-runs', code: 'job_not_found' },
  { ask: 'POST /v1/jobs/ended/planned-runs', body: later },
  { ask: 'POST /v1/jobs/ended/planned-runs', body: '{}', code: 'run_invalid' },
  { ask: 'POST /v1/jobs/none/planned-runs', body: later, code: 'job_not_found' },
  { ask: 'POST /v1/jobs/off/planned-runs', body: later, code: 'job_disabled' },
  ...failing('POST /v1/jobs/ended/planned-runs', ['job_is_heartbeat', 'limit_reached', 'servers_too_old', ...writes], {
    body: later,
  }),
  { ask: 'DELETE /v1/jobs/ended/planned-runs/3630439294d5d3a1', given: withPlannedRun },
  { ask: 'PUT /v1/jobs/ended/planned-runs/3630439294d5d3a1', body: later, given: withPlannedRun },
  { ask: 'PUT /v1/jobs/ended/planned-runs/3630439294d5d3a1', body: '{}', code: 'run_invalid' },
  { ask: 'PUT /v1/jobs/ended/planned-runs/none', body: later, code: 'planned_run_not_found' },
  { ask: 'PUT /v1/jobs/none/planned-runs/none', body: later, code: 'job_not_found' },
  ...failing(
    'PUT /v1/jobs/ended/planned-runs/3630439294d5d3a1',
    ['job_disabled', 'job_is_heartbeat', 'planned_run_started', 'servers_too_old', ...writes],
    { body: later },
  ).map(withGiven(withPlannedRun)),
  { ask: 'PUT /v1/jobs/ended/planned-runs?create', body: oneRun },
  { ask: 'PUT /v1/jobs/ended/planned-runs', body: oneRun },
  { ask: 'PUT /v1/jobs/ended/planned-runs', body: '{}', code: 'run_invalid' },
  { ask: 'PUT /v1/jobs/none/planned-runs', body: oneRun, code: 'job_not_found' },
  ...failing('PUT /v1/jobs/ended/planned-runs?create', ['servers_too_old', ...writes], { body: oneRun }),

  { ask: 'GET /v1/planned-runs?from=x', code: 'query_invalid' },
  { ask: 'GET /v1/jobs/ended/planned-runs?from=x', code: 'query_invalid' },
  { ask: 'GET /v1/jobs/ended/planned-runs/3630439294d5d3a1', given: withStartedPlan },
  { ask: 'GET /v1/jobs/ended/planned-runs/none', code: 'planned_run_not_found' },
  { ask: 'GET /v1/jobs/ended/planned-runs/3630439294d5d3a1/work', given: withStartedPlan },
  { ask: 'GET /v1/jobs/ended/planned-runs/none/work', code: 'planned_run_not_found' },
  { ask: 'GET /v1/jobs/none/planned-runs/none/work', code: 'job_not_found' },
  { ask: 'DELETE /v1/jobs/ended/planned-runs/3630439294d5d3a1', given: withStartedPlan, code: 'planned_run_started' },
  { ask: 'DELETE /v1/jobs/ended/planned-runs?prefix=3', given: withPlannedRun },
  { ask: 'DELETE /v1/jobs/ended/planned-runs', code: 'query_invalid' },
  { ask: 'POST /v1/jobs/ended/planned-retries', body: '{}' },
  { ask: 'POST /v1/jobs/ended/planned-retries', body: '{"key":1}', code: 'run_invalid' },
  { ask: 'POST /v1/jobs/ended/planned-retries', body: '{"key":"none"}', code: 'planned_run_not_found' },
  { ask: 'POST /v1/jobs/off/planned-retries', body: '{}', code: 'job_disabled' },
  { ask: 'POST /v1/jobs/none/planned-retries', body: '{}', code: 'job_not_found' },
  ...failing('POST /v1/jobs/ended/planned-retries', ['servers_too_old', ...writes], { body: '{}' }).map(
    withGiven(withRetryingPlan),
  ),
  { ask: 'DELETE /v1/jobs/none/planned-runs?prefix=3', code: 'job_not_found' },
  ...failing('DELETE /v1/jobs/ended/planned-runs?prefix=3', ['limit_reached', 'servers_too_old', ...writes]).map(
    withGiven(withPlannedRun),
  ),
  { ask: 'DELETE /v1/jobs/ended/planned-runs/none', code: 'planned_run_not_found' },
  { ask: 'DELETE /v1/jobs/ended/planned-runs/none', given: withFormerName, code: 'job_not_found' },
  ...failing('DELETE /v1/jobs/ended/planned-runs/3630439294d5d3a1', ['servers_too_old', ...writes]).map(
    withGiven(withPlannedRun),
  ),
];

const night = { from: '2026-11-21T00:00:00Z' };
/** The ID of the plan that was started, or otherwise of the current plan. */
const planOf = (api: ApiHarness): string =>
  api.state.reader.list('reruns')[0]?.plan ??
  JSON.parse(textOf(api.send('POST', '/v1/reruns/plan', { body: body(night) }))).id;
const repeated = (api: ApiHarness): void => {
  api.send('POST', '/v1/reruns', { body: body({ ...night, plan: planOf(api) }) });
};
const planned = { body: body({ ...night, plan: 'PLAN' }) };

const rerunCases: Case[] = [
  { ask: 'POST /v1/reruns/plan', body: body({ ...night, states: ['lost', 'skipped'] }) },
  { ask: 'POST /v1/reruns/plan', body: '{}', code: 'rerun_invalid' },
  { ask: 'GET /v1/reruns', given: repeated },
  ...['POST /v1/reruns/plan', 'POST /v1/reruns'].flatMap((ask): Case[] => [
    { ask, body: body({ step: { job: 'none', for: 'today' }, plan: 'x' }), code: 'step_not_found' },
    {
      ask,
      body: body({ step: { job: 'step', for: 'today' }, plan: 'x' }),
      code: 'step_conflict',
      given: withStep(null),
    },
  ]),
  { ask: 'POST /v1/jobs/step/done', body: today, given: withStep('failed') },
  { ask: 'POST /v1/jobs/step/done', body: today, given: withStep(null), code: 'step_conflict' },
  { ask: 'POST /v1/jobs/step/done', body: body({ for: '2020-01-01' }), given: withStep(null), code: 'step_not_found' },
  { ask: 'POST /v1/jobs/step/done', body: '{}', code: 'run_invalid' },
  { ask: 'POST /v1/jobs/none/done', body: today, code: 'job_not_found' },
  ...failing('POST /v1/jobs/step/done', ['servers_too_old', ...writes], { body: today }).map(
    withGiven(withStep('failed')),
  ),
  { ask: 'POST /v1/reruns/plan', body: body({ problem: '0' }), code: 'problem_not_found' },
  { ask: 'POST /v1/reruns', body: body({ problem: '0', plan: 'x' }), code: 'problem_not_found' },
  { ask: 'GET /v1/not-repeated-runs' },
  { ask: 'POST /v1/not-repeated-runs/dismiss', body: body({ selector: {} }) },
  { ask: 'POST /v1/not-repeated-runs/dismiss', body: '{}', code: 'rerun_invalid' },
  { ask: 'POST /v1/not-repeated-runs/dismiss', body: body({ problem: '0' }), code: 'problem_not_found' },
  { ask: 'POST /v1/not-repeated-runs/dismiss', body: body({ selector: {}, expected: 99 }), code: 'plan_changed' },
  ...failing('POST /v1/not-repeated-runs/dismiss', ['servers_too_old', ...writes], { body: body({ selector: {} }) }),
  { ask: 'GET /v1/not-repeated-runs?limit=x', code: 'query_invalid' },
  { ask: 'GET /v1/not-repeated-runs?problem=0', code: 'problem_not_found' },
  { ask: 'POST /v1/reruns', ...planned },
  { ask: 'POST /v1/reruns', body: body({ ...night, plan: 'PLAN' }), given: repeated },
  { ask: 'POST /v1/reruns', body: '{}', code: 'rerun_invalid' },
  { ask: 'POST /v1/reruns', body: body({ ...night, plan: 'other' }), code: 'plan_changed' },
  ...failing('POST /v1/reruns', ['rerun_overlaps', 'limit_reached', 'servers_too_old', ...writes], planned),
  { ask: 'GET /v1/reruns/1', given: repeated },
  { ask: 'GET /v1/reruns/1', code: 'rerun_not_found' },
  { ask: 'GET /v1/reruns/1?steps=some', code: 'query_invalid' },
  { ask: 'POST /v1/reruns?steps=some', body: '{}', code: 'query_invalid' },
  { ask: 'GET /v1/queues' },
  { ask: 'DELETE /v1/reruns/1', given: repeated },
  { ask: 'DELETE /v1/reruns/1', code: 'rerun_not_found' },
  ...failing('DELETE /v1/reruns/1', writes).map(withGiven(repeated)),
];

const attemptCases: Case[] = [
  { ask: 'GET /v1/runs/STAMP' },
  { ask: 'GET /v1/runs/STAMP?wait=soon', code: 'query_invalid' },
  { ask: 'GET /v1/runs/none', code: 'run_not_found' },
  { ask: 'GET /v1/runs/STAMP/chain' },
  { ask: 'GET /v1/runs/STAMP/chain?timezone=Atlantis', code: 'query_invalid' },
  { ask: 'GET /v1/runs/none/chain', code: 'run_not_found' },
  { ask: 'GET /v1/jobs/ended/executions?run' },
  { ask: 'GET /v1/jobs/ended/executions/ENDED?run' },
  { ask: 'GET /v1/jobs/ended/executions' },
  { ask: 'GET /v1/jobs/runs/executions?output_size_limit=1' },
  { ask: 'GET /v1/jobs/none/executions', code: 'job_not_found' },
  { ask: 'DELETE /v1/jobs/ended/executions' },
  { ask: 'DELETE /v1/jobs/none/executions', code: 'job_not_found' },
  ...failing('DELETE /v1/jobs/ended/executions', writes),
  { ask: 'GET /v1/jobs/ended/executions/ENDED' },
  { ask: 'GET /v1/jobs/runs/executions/RUNS' },
  { ask: 'GET /v1/jobs/none/executions/1-n0', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/executions/1-n0', code: 'execution_not_found' },
  { ask: 'GET /v1/jobs/ended/executions/ENDED/comparison?with=ENDED' },
  { ask: 'GET /v1/jobs/ended/executions/ENDED/comparison', code: 'execution_not_found' },
  { ask: 'GET /v1/jobs/none/executions/1-n0/comparison', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/executions/ENDED/output' },
  { ask: 'GET /v1/jobs/runs/executions/RUNS/output', code: 'output_not_stored' },
  { ask: 'GET /v1/jobs/runs/executions/RUNS/output', given: withDamagedOutput, code: 'output_damaged' },
  { ask: 'GET /v1/jobs/ended/executions/ENDED/output?follow&from=1' },
  { ask: 'GET /v1/jobs/ended/executions/ENDED/output?follow&from=x', code: 'query_invalid' },
  {
    ask: 'GET /v1/jobs/runs/executions/RUNS/output?follow',
    code: 'overloaded',
    given: (api) => {
      const path = `/v1/jobs/runs/executions/${api.state.attemptsOfJob('runs').at(-1)?.stamp}-n0/output?follow`;
      for (let followers = 0; followers < subscriptionsLimits.outputFollowers; followers += 1) api.request('GET', path);
    },
  },
  { ask: 'GET /v1/jobs/runs/executions/RUNS/output?full', given: withLongOutput(null), code: 'whole_output_gone' },
  { ask: 'GET /v1/jobs/runs/executions/RUNS/output?full', given: withLongOutput('away'), code: 'output_node_away' },
  { ask: 'GET /v1/jobs/runs/executions/RUNS/whole-output', given: withLongOutput(null) },
  { ask: 'GET /v1/jobs/ended/executions/ENDED/whole-output' },
  { ask: 'GET /v1/jobs/runs/executions/RUNS/whole-output', code: 'output_not_stored' },
  { ask: 'GET /v1/jobs/none/executions/1-n0/whole-output', code: 'job_not_found' },
  { ask: 'GET /v1/jobs/ended/executions/1-n0/whole-output', code: 'execution_not_found' },
  { ask: 'GET /v1/jobs/none/executions/1-n0/output', code: 'job_not_found' },
  ...['lines?', 'matches?errors&'].flatMap((part) => [
    { ask: `GET /v1/jobs/ended/executions/ENDED/${part}` },
    { ask: `GET /v1/jobs/runs/executions/RUNS/${part}`, code: 'output_not_stored' },
    { ask: `GET /v1/jobs/none/executions/1-n0/${part}`, code: 'job_not_found' },
    { ask: `GET /v1/jobs/ended/executions/1-n0/${part}`, code: 'execution_not_found' },
    { ask: `GET /v1/jobs/ended/executions/ENDED/${part}before=x`, code: 'query_invalid' },
  ]),
  { ask: 'GET /v1/jobs/ended/executions/1-n0/output', code: 'execution_not_found' },
  { ask: 'GET /v1/executions/matches?text=e' },
  { ask: 'GET /v1/executions/matches', code: 'query_invalid' },
  {
    ask: 'GET /v1/executions/matches?text=e',
    given: ({ services }) => {
      services.running.searches = outputSearchLimits.maxOutputSearches;
    },
    code: 'overloaded',
  },
  { ask: 'POST /v1/jobs/runs/stop', body: '{"all":true}' },
  { ask: 'POST /v1/jobs/runs/stop?wait=%', body: '{}', code: 'query_invalid' },
  { ask: 'POST /v1/jobs/runs/stop', body: '{"waiting":true}', code: 'run_invalid' },
  { ask: 'POST /v1/jobs/none/stop', body: '{}', code: 'job_not_found' },
  { ask: 'POST /v1/jobs/runs/stop', body: '{}', given: (api) => api.state.run('runs'), code: 'several_runs' },
  ...failing('POST /v1/jobs/runs/stop', ['servers_too_old', ...writes]).map((one) => ({
    ...one,
    body: '{"all":true}',
  })),
  { ask: 'POST /v1/jobs/runs/executions/RUNS/stop' },
  {
    ask: 'POST /v1/jobs/ended/executions/ENDED/stop?wait',
    // The attempt has failed, and the job waits for its retry.
    given: (api) => {
      api.state.setJob('ended', { retries: 1 });
      api.state.launch('ended', 70_000);
      for (const record of api.state.running('ended')) api.state.finish(record, 'failed');
    },
  },
  { ask: 'POST /v1/jobs/waits/executions/WAITS/stop' },
  ...failing('POST /v1/jobs/waits/executions/WAITS/stop', ['servers_too_old']),
  { ask: 'POST /v1/jobs/runs/executions/RUNS/stop?wait=%', code: 'query_invalid' },
  { ask: 'POST /v1/jobs/none/executions/1-n0/stop', code: 'job_not_found' },
  { ask: 'POST /v1/jobs/ended/executions/1-n0/stop', code: 'execution_not_found' },
  { ask: 'POST /v1/jobs/ended/executions/ENDED/stop', code: 'execution_ended' },
  ...failing('POST /v1/jobs/runs/executions/RUNS/stop', writes),
  { ask: 'GET /v1/schedule/preview?spec=@daily' },
  { ask: 'GET /v1/schedule/preview?spec=@daily&n=0', code: 'query_invalid' },
  { ask: 'GET /v1/schedule/preview?spec=x', code: 'schedule_invalid' },
  { ask: 'POST /v1/rehearsals', body: '{"name":"ended","schedule":"* * 6 * * *"}' },
  { ask: 'POST /v1/rehearsals', body: '{"name":"new","schedule":"x"}', code: 'schedule_invalid' },
  { ask: 'POST /v1/rehearsals', body: '{', code: 'payload_unreadable' },
  {
    ask: 'POST /v1/job-checks',
    body: '{"jobs":[{"job":{"name":"new","schedule":"@daily","command":"true"}},{"job":{"name":"a b"}}],"deleted":["ended"]}',
  },
  { ask: 'POST /v1/job-checks', body: '{"jobs":[],"settings":{"timezone":"Mars"}}', code: 'job_check_invalid' },
  { ask: 'POST /v1/job-batches', body: '{"groups":[[{"method":"DELETE","path":"/v1/jobs/unknown"}]]}' },
  { ask: 'POST /v1/job-batches', body: '{"groups":[[]]}', code: 'job_batch_invalid' },
  { ask: 'GET /v1/launches?state=skipped' },
  { ask: 'GET /v1/launches?state=lost' },
  { ask: 'GET /v1/launches?state=queued' },
  { ask: 'GET /v1/launches?state=held' },
  { ask: 'GET /v1/launches' },
  { ask: 'GET /v1/launches?state=late' },
  { ask: 'GET /v1/jobs?runs=5' },
  { ask: 'GET /v1/runs' },
  { ask: 'GET /v1/runs?status=good', code: 'query_invalid' },
  { ask: 'GET /v1/runs/summary' },
  { ask: 'GET /v1/runs/summary?job=none', code: 'job_not_found' },
  { ask: 'GET /v1/runs?job=none', code: 'job_not_found' },
  { ask: 'GET /v1/runs/summary?from=now', code: 'query_invalid' },
  { ask: 'GET /v1/jobs?attention=true' },
  { ask: 'GET /v1/attention' },
  { ask: 'GET /v1/attention?limit=x', code: 'query_invalid' },
  { ask: 'GET /v1/problems' },
  { ask: 'GET /v1/problems?_end=x', code: 'query_invalid' },
  { ask: 'GET /v1/load' },
  { ask: 'GET /v1/nodes?recent' },
  { ask: 'GET /v1/nodes?_end=x', code: 'query_invalid' },
  { ask: 'POST /v1/nodes/match', body: '{"tags":[{}],"names":1}' },
  { ask: 'POST /v1/nodes/match', body: '{"tags":{}}', code: 'node_match_invalid' },
  { ask: 'GET /v1/forecast' },
  { ask: 'GET /v1/forecast/load' },
  { ask: 'GET /v1/forecast/load?from=soon', code: 'query_invalid' },
  { ask: 'GET /v1/forecast/jobs' },
  { ask: 'GET /v1/forecast/jobs?to=1999-01-01T00:00:00Z', code: 'query_invalid' },
  { ask: 'POST /v1/forecast/plan', body: '{"jobs":["ended"],"move_minutes":30}' },
  { ask: 'POST /v1/forecast/plan', body: '{"jobs":[]}', code: 'load_plan_invalid' },
  { ask: 'GET /v1/agenda' },
  { ask: 'GET /v1/agenda?from=soon', code: 'query_invalid' },
  { ask: 'GET /v1/due' },
  { ask: 'GET /v1/due?at=soon', code: 'query_invalid' },
  { ask: 'GET /v1/executions' },
  ...attemptStateNames.map((state) => ({ ask: `GET /v1/executions?state=${state}` })),
  { ask: 'GET /v1/executions?node=n0', code: 'query_invalid' },
  { ask: 'GET /v1/executions?job=none', code: 'job_not_found' },
  { ask: 'GET /v1/stats' },
  { ask: 'GET /v1/launches?state=x', code: 'query_invalid' },
  { ask: 'GET /v1/launches?state=lost&job=none', code: 'job_not_found' },
];

const router = new Router(true);

const shared = furnished();
const refusing = new ApiHarness();

/** Creating jobs for each request would take too long, so requests that change nothing share them. */
function apiFor({ ask, given, code, isRefused, changesNothing }: Case): ApiHarness {
  // Unknown tokens are counted.
  if (isRefused) return code === 'token_needed' || code === 'not_allowed' ? refusing : new ApiHarness();
  return changesNothing || (ask.startsWith('GET ') && given === undefined) ? shared : furnished();
}

/** Sends the request of a case. Returns the response and its documentation. */
function answered(one: Case) {
  const { ask, given, body: sent = '', headers = {}, isUpgrade = false } = one;
  const api = apiFor(one);
  given?.(api);
  const id = (name: string): string => `${api.state.attemptsOfJob(name).at(-1)?.stamp}-n0`;
  const [method = '', target = ''] = ask
    .replaceAll('ENDED', id('ended'))
    .replace('STAMP', id('ended').replace(/-.*/, ''))
    .replace('RUNS', id('runs'))
    .replace('WAITS', String(api.state.reader.waitingWork(jobName('waits'))[0]?.runStamp))
    .split(' ');
  const match = router.match(method, target.split('?')[0] ?? '');
  if (match.type !== 'route') throw new Error(`there is no route for ${ask}`);
  const { pattern } = match.route;
  const filled = typeof sent === 'string' && sent.includes('PLAN') ? sent.replace('PLAN', planOf(api)) : sent;
  const answer = api.send(method, target, { body: filled, headers, isUpgrade });
  return { answer, name: `${method} ${pattern}`, operation: operationOf(method, pattern) };
}

const tokens = '/v1/tokens';
const ci = body({ name: 'ci', role: 'viewer' });
const withToken = (api: ApiHarness): void => {
  api.send('POST', tokens, { body: ci });
};
/** Creates a calendar, and a job that uses it. */
function withCalendar(api: ApiHarness): void {
  api.send('PUT', '/v1/calendars/holidays', { body: '{"days":["2026-12-25"]}' });
  const calendars = { except: ['holidays'] };
  api.send('POST', '/v1/jobs', { body: body({ name: 'closed', schedule: '@daily', executor: 'shell', calendars }) });
}

function withWrongTries(api: ApiHarness): void {
  for (let tries = 0; tries < authenticationLimits.maxInvalidTokenAttempts; tries += 1)
    api.send('POST', '/v1/login', { body: '{"token":"x"}' });
}
/** Cases with single sign-on, without it, and with each error of the login provider. */
function loginCases(ask: string, sent: SentRequest, codes: readonly string[]): Case[] {
  const failure = (code: string) => (api: ApiHarness) => {
    const provider = withSingleSignOn(api);
    if (code === 'login_refused') provider.error = new LoginRefused('no');
    else if (code === 'provider_unavailable') provider.error = new Error('no');
    else if (code === 'no_login_group') provider.login = { ...provider.login, groups: [] };
    else if (ask.endsWith('/token') || ask.includes('callback')) api.failNext = code;
    else {
      provider.isSilent = true;
      for (let count = 0; count < sessionsLimits.providerRequests; count += 1) api.request('POST', '/v1/login/device');
    }
  };
  return [
    { ask, ...sent, given: withSingleSignOn },
    { ask, ...sent, code: 'sso_not_configured' },
    ...codes.map((code) => ({ ask, ...sent, code, given: failure(code) })),
  ];
}
const loginErrors = ['login_refused', 'no_login_group', 'provider_unavailable', 'servers_too_old', ...writes];
const groups = body([{ group: 'staff', role: 'viewer', jobs: 'a-' }] as never);

const accessCases: Case[] = [
  ...loginCases('GET /v1/login/sso?page=jobs', {}, ['provider_unavailable', 'overloaded']),
  ...loginCases('GET /v1/login/callback?code=c', { headers: { cookie: 'carillon_attempt=a.jobs' } }, loginErrors),
  ...loginCases('POST /v1/login/device', {}, ['login_refused', 'provider_unavailable', 'overloaded']),
  ...loginCases('POST /v1/login/device/token', { body: '{"device_code":"d"}' }, loginErrors),
  {
    ask: 'POST /v1/login/device/token',
    body: '{"device_code":"d"}',
    given: (api) => {
      withSingleSignOn(api).pending = 'pending';
    },
  },
  { ask: 'GET /v1/login/groups', given: withSingleSignOn },
  { ask: 'PUT /v1/login/groups', body: groups },
  { ask: 'PUT /v1/login/groups?version=earlier', body: groups, code: 'entry_changed' },
  { ask: 'PUT /v1/login/groups', body: '[{"group":"staff"}]', code: 'login_groups_invalid' },
  ...failing('PUT /v1/login/groups', ['servers_too_old', ...writes], { body: groups }),
  { ask: 'GET /v1/audit?_start=1&_end=2' },
  { ask: 'GET /v1/whoami' },
  {
    ask: 'PUT /v1/whoami',
    body: '{"jobs":"a-"}',
    headers: { forwardedUser: 'ann', forwardedGroups: 'staff' },
    given: (api) => {
      withSingleSignOn(api);
      api.trustedProxy = '127.0.0.1';
    },
  },
  { ask: 'PUT /v1/whoami', body: '{"jobs":"a-"}', code: 'jobs_invalid' },
  { ask: 'POST /v1/login', body: `{"token":"${firstSecret}"}`, given: withToken },
  { ask: 'POST /v1/login', body: '{"token":"other"}', given: withToken, code: 'token_unknown' },
  { ask: 'POST /v1/login', body: '{"token":"other"}', given: withWrongTries, code: 'too_many_tries' },
  { ask: 'POST /v1/logout' },
  { ask: `GET ${tokens}`, given: withToken },
  { ask: `POST ${tokens}`, body: ci },
  { ask: `POST ${tokens}`, body: ci, given: withToken, code: 'token_invalid' },
  ...failing(`POST ${tokens}`, ['servers_too_old', ...writes], { body: ci }),
  { ask: `DELETE ${tokens}/ci`, given: withToken },
  { ask: `DELETE ${tokens}/none`, code: 'token_not_found' },
  ...['servers_too_old', ...writes].map((code) => ({
    ask: `DELETE ${tokens}/ci`,
    code,
    given: (api: ApiHarness) => {
      withToken(api);
      api.failNext = code;
    },
  })),
  ...routes.flatMap(refusedCases),
];

/** Requests that are rejected: without a token, with an unknown one, and with one that has the fewest permissions. */
function refusedCases({ method, pattern, access }: Route): Case[] {
  const { role, jobs } = accessRules[access];
  if (role === null) return [];
  const ask = `${method} ${pattern.replace(/:\w+/g, 'x')}`;
  const given = (api: ApiHarness): void => {
    api.send('POST', tokens, { body: body({ name: 'ci', role: 'viewer', jobs: 'other-' }) });
    api.asksForTokens = true;
  };
  const ofToken = (token: string): SentRequest => ({ headers: { authorization: `Bearer ${token}` } });
  const isForAnybody = role === 'viewer' && (jobs === 'none' || jobs === 'theirs');
  const refused: readonly Case[] = [
    { ask, given, code: 'token_needed' },
    { ask, given, code: 'token_unknown', ...ofToken('other') },
    {
      ask,
      code: 'too_many_tries',
      ...ofToken('other'),
      given: (api) => {
        given(api);
        withWrongTries(api);
      },
    },
    ...(isForAnybody
      ? []
      : [
          { ask: jobs === 'askedOrTheirs' ? `${ask}?job=x` : ask, given, code: 'not_allowed', ...ofToken(firstSecret) },
        ]),
  ];
  return refused.map((one) => ({ ...one, isRefused: true }));
}

const registrations = '/v1/registration-tokens';
const [newHost, newTags] = ['{"name":"db1"}', '{"tags":{"kind":"db"}}'];
const identity = 'c'.repeat(64);
const connecting = { ask: `GET /connect?cluster=${identity}`, isUpgrade: true };

function withOutboundAgent({ state, services }: ApiHarness): void {
  const sealed = services.secretKeys.seal('', '')!;
  state.apply({ type: 'setClusterIdentity', identity: { fingerprint: identity, certificate: '', sealed } });
  for (const command of registering(state.nowMs)) state.apply(command);
}

const outboundCases: readonly Case[] = (
  [
    { ask: `GET ${registrations}` },
    { ask: `POST ${registrations}`, body: newHost },
    { ask: `POST ${registrations}`, body: '{"name":"web1"}', code: 'registration_invalid' },
    { ask: `POST ${registrations}`, body: newHost, code: 'secrets_key_missing', given: withoutKeys },
    {
      ask: `POST ${registrations}`,
      body: newHost,
      code: 'server_unreachable',
      given: ({ services }) => Object.assign(services.node, { inboundUrl: '' }),
    },
    {
      ask: `POST ${registrations}`,
      body: newHost,
      code: 'not_encrypted',
      given: (api) => Object.assign(api, { members: [testMember, { ...testMember, name: 'n1' }] }),
    },
    ...failing(`POST ${registrations}`, ['limit_reached', 'servers_too_old', ...writes], { body: newHost }),
    { ask: `DELETE ${registrations}/aaaaaaaaaa` },
    { ask: `DELETE ${registrations}/none`, code: 'registration_token_not_found' },
    ...failing(`DELETE ${registrations}/aaaaaaaaaa`, writes),
    { ask: 'PUT /v1/members/web1/tags', body: newTags },
    { ask: 'PUT /v1/members/n0/tags', body: newTags, code: 'node_not_found' },
    { ask: 'PUT /v1/members/web1/tags', body: '{"tags":{"server":"true"}}', code: 'registration_invalid' },
    ...failing('PUT /v1/members/web1/tags', writes, { body: newTags }),
    { ask: 'DELETE /v1/members/web1' },
    ...failing('DELETE /v1/members/web1', writes),
    connecting,
    { ask: 'GET /connect', code: 'agents_only' },
    { ask: 'GET /connect?cluster=other', isUpgrade: true, code: 'other_cluster' },
    { ...connecting, code: 'no_leader', given: noLeader },
    { ...connecting, code: 'secrets_key_missing', given: withoutKeys },
    {
      ...connecting,
      code: 'not_ready',
      given: ({ services }) => Object.assign(services.agentSockets, { accept: () => null }),
    },
  ] satisfies readonly Case[]
).map(withGiven(withOutboundAgent));

const uuid = '5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278';
const withUrl =
  (job: object) =>
  (api: ApiHarness): void => {
    withSecret(api);
    api.send('POST', '/v1/jobs', { body: body({ name: 'far', schedule: '@daily', ...job }) });
    api.send('POST', '/v1/jobs/far/url', { body: body({ uuid }) });
  };
const withHeartbeat = withUrl({ heartbeat: {} });
const withTrigger = (trigger: object) => withUrl({ executor: 'shell', trigger });
const resultPath = `/ping/${resultToken(Buffer.alloc(24), { job: 'far', id: '1-n0' })}`;

const forSenders = writes.map((code) => (code === 'storage_full' ? 'not_stored' : code));

const pingCases = (method: string, suffix: string): Case[] => {
  const ask = `${method} /ping/${uuid}${suffix}`;
  // Which of these the state returns is tested in the folder `inbound`.
  const ofState = ['execution_not_found', 'execution_ended', 'too_many_requests', ...forSenders];
  return [
    { ask, given: withHeartbeat },
    { ask, code: 'url_not_found', isRefused: true },
    { ask: `${ask}?rid=1`, given: withHeartbeat, code: 'ping_invalid' },
    ...(method === 'POST' ? [] : [{ ask, given: withUrl({ heartbeat: { post_only: true } }), code: 'post_only' }]),
    {
      ask: `${method} ${resultPath}${suffix}`,
      given: withUrl({ executor: 'http', executor_config: { sign: 'none' } }),
      code: 'secret_unavailable',
    },
    ...failing(ask, ofState).map(withGiven(withHeartbeat)),
  ];
};

const hook = `POST /hooks/${uuid}`;
const inboundCases: readonly Case[] = [
  ...['POST', 'GET', 'HEAD'].flatMap((method) => ['', '/fail'].flatMap((suffix) => pingCases(method, suffix))),
  { ask: hook, given: withTrigger({}) },
  { ask: hook, code: 'url_not_found', isRefused: true },
  { ask: hook, given: withTrigger({ from: 'token', secret: 'prod-db' }), code: 'signature_invalid' },
  { ask: hook, given: withTrigger({ from: 'token', secret: 'none' }), code: 'secret_unavailable' },
  { ask: hook, given: withTrigger({}), body: 'x'.repeat((4 << 20) + 1), code: 'body_too_large' },
  ...failing(hook, ['run_invalid', 'too_many_requests', ...forSenders]).map(withGiven(withTrigger({}))),
  ...['POST /v1/jobs/%/url', 'GET /v1/jobs/%/inbound'].flatMap((ask) => [
    { ask: ask.replace('%', 'far'), given: withHeartbeat },
    { ask: ask.replace('%', 'none'), code: 'job_not_found' },
    { ask: ask.replace('%', 'ended'), code: 'job_has_no_url' },
  ]),
  { ask: 'POST /v1/jobs/far/url', body: '{"uuid":"1"}', given: withHeartbeat, code: 'url_invalid' },
  ...failing('POST /v1/jobs/far/url', ['url_in_use', 'servers_too_old', ...writes], { body: '{"replace":true}' }).map(
    withGiven(withHeartbeat),
  ),
];

const cases = [
  ...inboundCases,
  ...nodeCases,
  ...outboundCases,
  ...jobCases,
  ...changeCases,
  ...backfillCases,
  ...plannedCases,
  ...rerunCases,
  ...attemptCases,
  ...accessCases,
];

describe('GET /v1/openapi.json', () => {
  /** The result of each case, such as `GET /v1/jobs/:job 404 job_not_found`. */
  const seen = new Map<Case, string>();
  const ask = (one: Case): ReturnType<typeof answered> => {
    const asked = answered(one);
    seen.set(one, `${asked.name} ${asked.answer.status} ${one.code ?? ''}`);
    return asked;
  };

  it('documents exactly the routes that exist', () => {
    const documented = Object.entries(openApi.paths).flatMap(([path, operations]) =>
      Object.keys(operations).map((method) => `${method.toUpperCase()} ${path}`),
    );
    const existing = routes.map(({ method, pattern }) => `${method} ${templateOf(pattern)}`);
    expect(documented.toSorted()).toEqual(existing.toSorted());
    expect(openApi.openapi).toBe('3.1.0');
  });

  it.each(cases.map((one) => [one.code ?? 'as asked', one.ask, one] as const))('documents %s for %s', (_, __, one) => {
    const { answer, operation } = ask(one);
    expect(differences(operation, answer)).toEqual([]);
    expect(header(answer, 'Carillon-Error')?.split(';')[0]).toBe(one.code);
  });

  it('documents only responses that these tests produce', () => {
    for (const one of cases) if (!seen.has(one)) ask(one);
    const promised = routes.flatMap(({ method, pattern }) =>
      Object.entries(operationOf(method, pattern).responses).flatMap(([status, response]) =>
        (response['x-error-codes'] ?? ['']).map((code) => `${method} ${pattern} ${status} ${code}`),
      ),
    );
    expect(promised.toSorted()).toEqual([...new Set(seen.values())].toSorted());
  }, 120_000);

  it('the responses in this test contain lists that are not empty, so that the schemas of their items are checked', () => {
    for (const ask of [
      'GET /v1/jobs',
      'GET /v1/busy',
      'GET /v1/pools',
      'GET /v1/executions',
      ...['running', 'waiting', 'succeeded', 'lost', 'missed'].map((state) => `GET /v1/executions?state=${state}`),
      'GET /v1/launches?state=missed',
      'GET /v1/launches?state=lost',
      'GET /v1/launches?state=queued',
      'GET /v1/launches?state=late',
    ]) {
      expect(Number(header(answered({ ask }).answer, 'X-Total-Count')), ask).toBeGreaterThan(0);
    }
  });

  it('documents every path parameter', () => {
    for (const { method, pattern } of routes) {
      const { parameters = [] } = operationOf(method, pattern);
      const names = parameters.filter((parameter) => parameter.in === 'path').map(({ name }) => `{${name}}`);
      expect(names, pattern).toEqual(templateOf(pattern).match(/\{\w+\}/g) ?? []);
      for (const parameter of parameters) expect(() => errorsOf(parameter.schema, '')).not.toThrow();
    }
  });

  it('gives each integer a format, because generated Go clients would use 32 bits otherwise', () => {
    const integers =
      JSON.stringify(openApi).match(/\{[^{}]*"type":(?:"integer"|\[[^\]]*"integer"[^\]]*\])[^{}]*\}/g) ?? [];
    expect(integers.length).toBeGreaterThan(20);
    expect(integers.filter((schema) => !schema.includes('"format":'))).toEqual([]);
  });

  it('documents every key of a job', () => {
    const { Job, SubmittedJob } = openApi.components.schemas;
    expect(Object.keys(SubmittedJob?.properties ?? {})).toEqual([
      ...namedFields.map(({ key }) => key),
      ...Object.keys(shortKeys).filter((key) => key !== renamedFromKey),
    ]);
    const {
      waits_for: awaited,
      paused_after_failures: failures,
      skips_next: skips,
      waiting_deliveries: held,
      next_until: lastNext,
      paused_nodes: pausedNodes,
      ...kept
    } = Job?.properties ?? {};
    expect(kept).toEqual(Object.fromEntries(namedFields.map(({ key }) => [key, SubmittedJob?.properties?.[key]])));
    expect([awaited, failures, skips, held, lastNext, pausedNodes]).not.toContain(undefined);
    expect(errorsOf(SubmittedJob ?? {}, richJob)).toEqual([]);
    expect(errorsOf(SubmittedJob ?? {}, { ...richJob, name: 1, retries: -1 })).toHaveLength(2);
  });
});

it("each API operation has a unique ID, which for Dkron's operations is the one in Dkron", () => {
  const all = Object.values(openApi.paths).flatMap((methods) => Object.values(methods));
  const ids = all.map(({ operationId }) => operationId);
  expect([ids.includes(undefined), new Set(ids).size]).toEqual([false, all.length]);
  const dkron = ['getJobs', 'createOrUpdateJob', 'createOrUpdateJobPatch', 'showJobByName', 'runJob', 'deleteJob'];
  const others = ['status', 'toggleJob', 'restore', 'getMember', 'getLeader', 'getIsLeader', 'leave', 'busy'];
  const more = ['listExecutionsByJob', 'showExecutionByID', 'pauseStatus', 'pause', 'unpause'];
  expect(ids).toEqual(expect.arrayContaining([...dkron, ...others, ...more]));
});
