import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Terminal } from '../../../../../src/cli/program/types.ts';
import {
  afterKey,
  bodyLines,
  cutLine,
  type Frame,
  firstView,
  pageLines,
  plainLines,
  type RunningRow,
  screenLines,
  snapshotJson,
  type View,
} from '../../../../../src/cli/runs/top.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const nowMs = Date.parse('2026-11-21T12:30:00Z');
const row = (job: string, startedAt: string, node = 'n0'): RunningRow => ({
  job,
  execution: `17-${node}`,
  node,
  attempt: 1,
  started_at: `2026-11-21T12:${startedAt}Z`,
  output: 'line',
});

const picture: Frame = {
  api: 'http://x/',
  nowMs,
  problem: null,
  recent: ['  yesterday'],
  snapshot: {
    leader: 'n0',
    leaderlessSince: '',
    timezone: 'UTC',
    jobs: 12,
    running: [row('b', '29:50', 'n2'), row('a', '29:00', 'n1'), row('c', '29:59', 'n0')],
    waiting: [{ job: 'w', scheduled_at: '2026-11-21T12:29:00Z', reason: 'queue' }],
    failing: [{ job: 'f', status: 'failed', last_error: '2026-11-21T12:00:00Z', error_count: 7 }],
    totals: { running: 3, waiting: 1, failing: 1 },
    problems: null,
    queues: [],
  },
};
const bare = (_style: string, text: string): string => text;
const jobsIn = (view: View): readonly string[] =>
  bodyLines(picture, view, bare)
    .slice(2, 5)
    .map((line) => line.trim()[0] ?? '');

describe('the screen of carillon top', () => {
  it('shows a header, running, waiting and failing jobs, recent events, and the keys', () => {
    const size = { columns: 100, rows: 24 };
    const lines = screenLines(picture, firstView, size, bare);
    expect(lines).toHaveLength(24);
    expect(lines.slice(0, 19).map((line) => line.trimEnd())).toEqual([
      'carillon top   http://x/   leader n0   2026-11-21T12:30:00Z',
      '12 jobs   3 running   1 waiting   1 failing',
      '',
      'Running, sorted by duration',
      '  JOB    FOR  NODE  ATTEMPT  ID     WRITES',
      '  a    1 min  n1          1  17-n1  line',
      '  b     10 s  n2          1  17-n2  line',
      '  c      1 s  n0          1  17-n0  line',
      '',
      'Waiting',
      '  JOB  DUE                   REASON',
      '  w    2026-11-21T12:29:00Z  queue',
      '',
      'Failing',
      '  JOB  STATUS  LAST ERROR            ERRORS',
      '  f    failed  2026-11-21T12:00:00Z       7',
      '',
      'Recent events',
      '  yesterday',
    ]);
    expect(lines[23]).toMatch(/^q quit /);
  });

  it('the screen fits any terminal size', () => {
    const running = Array.from({ length: 600 }, (_, index) => row(`job-${index}`, '29:50'));
    const full = {
      ...picture,
      snapshot: { ...picture.snapshot, running, totals: { running: 600, waiting: 1, failing: 1 } },
    };
    for (const size of [
      { columns: 1, rows: 1 },
      { columns: 20, rows: 5 },
      { columns: 80, rows: 24 },
      { columns: 300, rows: 90 },
    ]) {
      const lines = screenLines(full, firstView, size, bare);
      expect(lines.length).toBe(Math.max(5, size.rows));
      expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(size.columns);
    }
    expect(bodyLines(full, firstView, bare)).toContain('  and 100 more');
    expect(screenLines(full, firstView, { columns: 80, rows: 24 }, bare).at(-1)).toMatch(/^\d{3} more below {3}q quit/);
  });

  it('shows why its data is outdated and since when there is no leader, and omits missing values', () => {
    const snapshot = {
      ...picture.snapshot,
      leader: null,
      leaderlessSince: '2026-11-21T07:05:00Z',
      waiting: null,
      running: [],
      failing: [],
      totals: { running: 0, waiting: 0, failing: 0 },
    };
    const text = plainLines({ ...picture, snapshot, problem: 'no answer', recent: null }, firstView, bare).join('\n');
    expect(text).toContain('no leader since 2026-11-21T07:05:00Z');
    expect(text).toContain('\nno answer\n');
    expect(text).not.toMatch(/Waiting|Recent events|quit/);
    expect(text.match(/ {2}nothing/g)).toHaveLength(2);
  });

  it('replaces control characters in the output of jobs', () => {
    const running = [{ ...row('a', '29:50'), output: 'x\u001b[2Jy\u0007' }];
    const text = plainLines({ ...picture, snapshot: { ...picture.snapshot, running } }, firstView, bare).join('\n');
    expect(text).toContain('x?[2Jy?');
  });
});

describe('keys in carillon top', () => {
  const page = { pageLines: 5, bodyLines: 12 };
  const press = (view: View, ...keys: string[]): View => keys.reduce((at, key) => afterKey(at, key, page), view);

  it('the running attempts can be sorted with keys', () => {
    expect(jobsIn(firstView)).toEqual(['a', 'b', 'c']);
    expect(jobsIn(press(firstView, 'r'))).toEqual(['c', 'b', 'a']);
    expect(jobsIn(press(firstView, 's', 's'))).toEqual(['c', 'a', 'b']);
    expect(press(firstView, 's', 's', 's').sort).toBe('duration');
  });

  it('keys scroll no further than the end of the content', () => {
    expect(press(firstView, '\u001b[B', 'j').offset).toBe(2);
    expect(press(firstView, 'j', '\u001b[A', 'k', 'k').offset).toBe(0);
    expect(press(firstView, ' ', '\u001b[6~', '\u001b[6~').offset).toBe(7);
    expect(press(firstView, ' ', '\u001b[5~').offset).toBe(0);
    expect(press(firstView, ' ', 'g').offset).toBe(0);
    expect(press(firstView, 'x')).toEqual(firstView);
    expect(pageLines({ columns: 80, rows: 24 })).toBe(20);
  });

  it.each(['q', '\u0003'])('the key %j quits carillon top', (key) => expect(press(firstView, key).isOver).toBe(true));
});

describe('a line in carillon top', () => {
  it.each([
    ['abc', 2, 'ab'],
    ['abc', 3, 'abc'],
    ['\u001b[31mabc\u001b[0md', 2, '\u001b[31mab\u001b[0m'],
    ['\u001b[31mab\u001b[0mcd', 3, '\u001b[31mab\u001b[0mc'],
    ['日本', 3, '日'],
    ['e\u0301x', 1, 'e\u0301'],
  ])('a line is truncated to the width of the screen: %j to %d columns', (line, columns, cut) =>
    expect(cutLine(line, columns)).toBe(cut),
  );
});

describe('carillon top', () => {
  let api: HttpApi;
  beforeEach(async () => {
    api = await HttpApi.start();
    api.create({ name: 'runs', executor_config: { command: 'echo one' } });
    api.create({ name: 'fails', executor_config: { command: 'false' } });
    api.harness.send('POST', '/v1/jobs/fails/run');
    api.harness.runToEnd();
    api.harness.send('POST', '/v1/jobs/runs/run');
  });
  afterEach(() => api.close());

  it.each([[[]], [['--once']]])('prints one snapshot without a terminal or with --once: %j', async (args) => {
    const { exitCode, out, error } = await api.cli(['top', ...args]);
    expect([exitCode, error]).toEqual([0, '']);
    expect(out).toMatch(/^carillon top {3}http:.* leader .*\n2 jobs .*1 failing\n/);
    expect(out).toMatch(/\nFailing\n.*\n {2}fails +failed +2026-/);
    expect(out).not.toContain('\u001b');
  });

  it('shows waiting runs if the server reports them', async () => {
    const served = api.harness.api.handle.bind(api.harness.api);
    const waiting = { job: 'w', state: 'queued', scheduled_at: '2026-11-21T12:29:00Z', attempt: 1, reason: 'queue' };
    api.harness.api.handle = (exchange) => {
      if (!exchange.request.target.startsWith('/v1/launches?state=queued')) served(exchange);
      else exchange.answer({ status: 200, headers: [], body: JSON.stringify([waiting]) });
    };
    expect((await api.cli(['top'])).out).toMatch(/1 waiting.*\nWaiting\n.*\n {2}w +2026-11-21T12:29:00Z +queue\n/s);
  });

  it('lists no stopped runs as failures, and shows when a failed run is repeated', async () => {
    const { state } = api.harness;
    const [stopped] = state.running('runs');
    api.harness.send('POST', `/v1/jobs/runs/executions/${stopped?.stamp}-n0/stop`);
    if (stopped !== undefined) state.finish(stopped, 'failed');
    api.create({ name: 'again', retries: 2 });
    api.harness.send('POST', '/v1/jobs/again/run');
    for (const attempt of state.running('again')) state.finish(attempt, 'failed');

    const { failing, waiting } = JSON.parse((await api.cli(['top', '--json'])).out);
    expect(state.job('runs').status).toBe('');
    expect(failing.map(({ job }: { job: string }) => job)).toEqual(['fails']);
    expect(waiting).toEqual([
      {
        job: 'again',
        scheduled_at: expect.stringMatching(/^2026-/),
        reason: expect.stringMatching(/^failed; attempt 2 of 3 starts at /),
      },
    ]);
  });

  it('prints JSON with the field names of the API with --json', async () => {
    const { out } = await api.cli(['top', '--json']);
    const [running] = JSON.parse(api.harness.send('GET', '/v1/busy').body as string);
    expect(JSON.parse(out)).toEqual({
      leader: expect.any(String),
      totals: { running: 1, waiting: 0, failing: 1 },
      queues: [],
      jobs: 2,
      running: [
        {
          job: 'runs',
          execution: running.id,
          node: 'n0',
          attempt: 1,
          started_at: running.started_at,
          output: expect.any(String),
        },
      ],
      waiting: [],
      failing: [{ job: 'fails', status: 'failed', last_error: expect.stringMatching(/^2026-/), error_count: 1 }],
    });
  });

  it('uses the field names of the API for waiting runs in JSON', () => {
    expect(JSON.parse(snapshotJson(picture.snapshot)).waiting).toEqual([
      { job: 'w', scheduled_at: '2026-11-21T12:29:00Z', reason: 'queue' },
    ]);
    expect(JSON.parse(snapshotJson({ ...picture.snapshot, waiting: null })).waiting).toBeNull();
    for (const key of snapshotJson(picture.snapshot).match(/"\w+":/g) ?? []) expect(key).toBe(key.toLowerCase());
  });

  it('redraws the screen until q is pressed, even if the server becomes unreachable', async () => {
    const drawn: (readonly string[])[] = [];
    let press: (key: string) => void = () => undefined;
    let isClosed = false;
    const terminal: Terminal = {
      ...noTerminal,
      isOutputTty: true,
      openScreen: () => ({
        size: () => ({ columns: 40, rows: 12 }),
        draw: (lines) => void drawn.push(lines),
        onKey: (listener) => {
          press = listener;
        },
        onResize: () => undefined,
        close: () => {
          isClosed = true;
        },
      }),
    };
    const ended = api.cli(['top'], terminal);
    await waitUntil(() => drawn.length > 2, { what: 'the screen is redrawn several times' });
    press('s');
    expect(drawn.at(-1)?.join('\n')).toContain('by job');
    api.close();
    await waitUntil(() => drawn.at(-1)?.[1]?.includes("can't connect"), { what: 'a connection error is shown' });
    press('q');
    expect((await ended).exitCode).toBe(0);
    expect(isClosed).toBe(true);
  });

  it('exits with code 4 if the server is unreachable at the start', async () => {
    expect((await cli(['top', '--api', 'http://127.0.0.1:9'])).exitCode).toBe(4);
  });
});
