import { afterEach, beforeEach, expect, it } from 'vitest';
import { jobName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { finishItem } from '../../../../support/state/state-harness.ts';

const HOUR = 3_600_000;
const at = (hour: number) => wallMs(Date.UTC(2026, 10, 21) + hour * HOUR);

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
  const { state } = api.harness;
  state.adoptRules();
  state.nowMs = at(0);
  api.create({ name: 'orders', schedule: '0 0 * * * *', params: [{ name: 'day', default: '${run.date-1d}' }] });
  api.create({ name: 'report', schedule: '', parent_job: 'orders' });
  state.nowMs = at(1);
  state.launch('orders', 0);
  for (const record of state.running('orders')) state.finish(record, 'failed');
  state.nowMs = at(2.5);
  const { scheduleRevision } = state.job('orders');
  const range = { fromMs: at(2), toMs: at(2), count: 1, reason: 'no leader' };
  state.apply({ type: 'missed', items: [{ name: jobName('orders'), scheduleRevision, ...range, next: null }] });
});
afterEach(() => api.close());

/** Returns the first line of `carillon runs`, and the status of each listed run. */
async function listRuns() {
  const [summary, table = ''] = (await api.cli(['runs'])).out.split('\n\n');
  const rows = table.trim().split('\n').slice(1);
  return [summary, ...rows.map((row) => row.replace(/^(\S+) +\S+T(..)\S+ +(\S+).*/, '$1 $2 $3')).sort()];
}

it('carillon runs distinguishes blocked runs from missed ones', async () => {
  expect(await listRuns()).toEqual([
    '1 failed, 1 missed, 2 blocked',
    'orders 01 failed',
    'orders 02 missed',
    'report 01 blocked',
    'report 02 blocked',
  ]);
});

it('carillon runs counts failed, missed and blocked runs as repeated after a rerun', async () => {
  expect((await api.cli(['rerun', '--not-done', '--run'])).exitCode).toBe(0);
  const { state } = api.harness;
  for (const job of ['orders', 'report', 'orders', 'report']) {
    state.nowMs = wallMs(state.nowMs + 1_000);
    state.assignAll();
    for (const record of state.running(job)) state.finish(record, 'success');
  }
  expect(await listRuns()).toEqual([
    expect.stringMatching(/^(?:\d succeeded, )?4 repeated$/),
    'orders 01 repeated',
    'orders 02 repeated',
    'report 01 repeated',
    'report 02 repeated',
  ]);
});

it('the list of runs that were not repeated, the plan and the progress of a rerun show the dates of parameters', async () => {
  for (const line of ['runs', 'status orders', 'rerun --not-done']) {
    const { out } = await api.cli(line.split(' '));
    expect(out, line).toContain('day=2026-11-20');
    expect(out, line).not.toContain('${');
  }
  await api.cli(['rerun', '--not-done', '--run']);
  const { steps } = JSON.parse(textOf(api.harness.send('GET', '/v1/reruns/1')));
  expect(steps[0].params).toEqual({ day: '2026-11-20' });
});

it('carillon runs names its period, and shows the latest runs of a job that has none in it', async () => {
  const { state } = api.harness;
  api.create({ name: 'invoices', schedule: '0 0 3 21 * *' });
  state.nowMs = at(3);
  state.launch('invoices', 0);
  for (const record of state.running('invoices')) state.finish(record, 'success', 'No space left');
  state.nowMs = at(100);
  const { out, error } = await api.cli(['runs', 'invoices']);
  expect(out).toMatch(
    /^No runs .* the last 24h\nLatest run, 2026-11-21T03:00:00Z: Succeeded.*\n\nLatest attempts, regardless of the period:\nID .*\n.* succeeded /,
  );
  expect(error).toBe('To look further back, add --since 30d\n');
  const search = (job: string) => api.cli(['runs', job, '--search', 'no space', '--since', '2026-11-01T00:00:00Z']);
  expect((await search('invoices')).out).toMatch(/^invoices .* No space left$/m);
  expect((await search('orders')).error).toMatch(/^No matches .* since 2026-11-01/);
  expect((await search('invoice')).exitCode).toBe(2);
});

it.each(['jobs list', 'status', 'runs'])('%s fits a terminal with 80 columns, and keeps the reason', async (line) => {
  const { state } = api.harness;
  const reason = 'FATAL: there are too many connections for the role export';
  api.create({ name: 'catalogue-search-index', schedule: '0 0 * * * *' });
  state.nowMs = at(3);
  state.launch('catalogue-search-index', 0);
  for (const record of state.running('catalogue-search-index'))
    state.finish(record, 'failed', `exit status 1\n${reason}\n`);
  state.nowMs = at(3.1);
  const { out } = await api.cli(line.split(' '), { ...noTerminal, columns: 80 });
  expect(out.split('\n').filter(({ length }) => length > 80)).toEqual([]);
  expect(out.replace(/\s+/g, ' ')).toContain(reason);
  expect(out).not.toContain('Failing');
  expect((await api.cli(line.split(' '))).out).toContain(reason);
});

/** Creates a job that stores two attempts, and runs it in each of the hours 3 to 7. */
function runBeyondRetention(): void {
  const { state } = api.harness;
  api.create({ name: 'brief', schedule: '0 0 * * * *', retention: { count: 2 } });
  for (let hour = 3; hour <= 7; hour += 1) {
    state.nowMs = at(hour);
    state.launch('brief', 0);
    for (const record of state.running('brief')) state.finish(record, 'success', `hour ${hour}`);
  }
}

it.each(['runs brief --search', 'runs --search', 'runs --json --search'])(
  '%s says if retention has deleted outputs of the period',
  async (line) => {
    runBeyondRetention();
    const search = (hour: number) =>
      api.cli([...line.split(' '), 'hour 3', '--since', new Date(at(hour)).toISOString()]);
    const { error } = await search(2);
    expect(error).toMatch(/^Incomplete\. Some outputs of brief .* retention$/m);
    expect(error).not.toContain('This covers');
    expect((await search(5.5)).error).not.toContain('Incomplete');
  },
);

it('carillon runs only calls a period incomplete if the job had runs that have expired', async () => {
  runBeyondRetention();
  const print = async (...words: string[]) => {
    const { out, error } = await api.cli(['runs', 'brief', ...words]);
    return out + error;
  };
  for (const words of [['7d'], ['30d'], ['30d', '--json']])
    expect(await print('--since', ...words)).not.toContain('Incomplete');
  api.harness.state.nowMs = at(24 * 7 + 12);
  expect(await print('--since', '30d')).toContain('Incomplete');
  expect(await print('--since', new Date(at(12) - 5).toISOString())).not.toContain('Incomplete');
});

it('carillon why shows how to add a time of day to a date', async () => {
  expect((await api.cli(['why', 'orders', '2026-11-01'])).error).toMatch(/time of day.*'2026-12-24 03:00'/);
});

it.each(['node', 'command', 'env'])('carillon run explains why --at and --%s exclude each other', async (key) => {
  const { error, exitCode } = await api.cli(['run', 'orders', '--at', '23:40', `--${key}`, 'A=1']);
  expect(error).toContain(`--at can't have its own ${key}`);
  expect(exitCode).toBe((await api.cli(['run', 'orders', '--at', 'never'])).exitCode);
});

it.each([
  ['runs', '503', 'HTTP 503 Service Unavailable'],
  ['jobs list', '503', 'HTTP 503 Service Unavailable'],
  ['runs', '204', 'HTTP 204 No Content'],
])('%s names the unexpected HTTP status %s', async (line, status, words) => {
  const { state } = api.harness;
  api.create({ name: 'call', schedule: '0 0 * * * *' });
  state.nowMs = at(3);
  state.launch('call', 0);
  const error = 'received response code does not match the expected code';
  const way =
    status === '204' ? ({ code: 'error', value: '' } as const) : ({ code: 'http_status', value: status } as const);
  const ending = { ...way, error, line: '', context: [], cause: error, key: error };
  const items = state.running('call').map((record) => ({
    ...finishItem(record, 'failed', error, state.nowMs),
    ending,
    values: { http_status: status },
  }));
  state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
  state.nowMs = at(3.1);
  expect((await api.cli(line.split(' '))).out).toMatch(new RegExp(`^call .* ${words}$`, 'm'));
});
