import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { AnswerStream, Exchange } from '../../../../../actors/api/server/http.ts';
import type { Terminal } from '../../../../../src/cli/program/types.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

let api: HttpApi;
/** Responds to requests that follow an output. */
let follow: (stream: AnswerStream, from: number, tries: number) => void;
/** Responds to requests that stop an attempt. */
let stops: (id: string, waits: boolean) => readonly [status: number, body: string, error: string];

beforeEach(async () => {
  api = await HttpApi.start();
  api.create({ name: 'a', executor_config: { command: 'echo one' } });
  let tries = 0;
  const served = api.harness.api.handle.bind(api.harness.api);
  api.harness.api.handle = (exchange: Exchange) => {
    const { target } = exchange.request;
    const from = /\/output\?follow&from=(\d+)$/.exec(target);
    const stop = /\/executions\/([^/]+)\/stop(\?wait)?$/.exec(target);
    if (from !== null) {
      tries += 1;
      follow(exchange.stream({ status: 200, headers: [] }), Number(from[1]), tries);
    } else if (stop !== null) {
      const [status, body, error] = stops(stop[1] ?? '', stop[2] !== undefined);
      exchange.answer({ status, headers: error === '' ? [] : [['Carillon-Error', error]], body });
    } else served(exchange);
  };
});
afterEach(() => api.close());

const run = (): Promise<unknown> => api.cli(['jobs', 'run', 'a']);

async function ids(): Promise<readonly string[]> {
  const { out } = await api.cli(['runs', '--attempts', 'a', '--json']);
  return JSON.parse(out).map(({ id }: { id: string }) => id);
}

/** Ends the output stream together with the attempt. */
function endWith(stream: AnswerStream, text: string): void {
  stream.write(encode(text));
  api.harness.runToEnd();
  stream.end();
}

it('carillon runs --attempts says why an attempt waits', async () => {
  const body = JSON.stringify([{ id: '1-n0', job_name: 'a', state: 'running', waiting_for: 'Unschedulable' }]);
  const served = api.harness.api.handle;
  api.harness.api.handle = (exchange) =>
    exchange.request.target.includes('/executions')
      ? exchange.answer({ status: 200, headers: [], body })
      : served(exchange);
  expect((await api.cli(['runs', '--attempts'])).out).toContain('waiting: Unschedulable');
  expect((await api.cli(['runs', '--attempts', 'a'])).out).toContain('waiting: Unschedulable');
});

describe('carillon runs --search', () => {
  it('runs --search finds a text in the outputs of all jobs', async () => {
    api.create({ name: 'b', executor_config: { command: 'echo two' } });
    await run();
    await api.cli(['jobs', 'run', 'b']);
    api.harness.runToEnd();
    const { out, error } = await api.cli(['runs', '--search', 'ONE', '--since', '1h']);
    expect(out).toMatch(/^JOB +ID +STARTED +STATUS +LINE +TEXT\na +\d+-n0 +2026-\S+ +succeeded +1 +one\n$/);
    expect(error).toBe(
      '1 match in 2 outputs (of long outputs, only the stored end is searched; logs --full shows the rest). This covers the last 1h. To look further back, change --since\n',
    );
    expect((await api.cli(['runs', '--search', 'ONE', '--match-case'])).error).toBe(
      'No matches in 2 outputs (of long outputs, only the stored end is searched; logs --full shows the rest). This covers the last 24h. To look further back, add --since 30d\n',
    );
  });

  it('runs --search rejects an invalid time', async () => {
    const { exitCode, error } = await api.cli(['runs', '--search', 'one', '--since', 'yesterday']);
    expect([exitCode, error]).toEqual([3, expect.stringContaining('from must be a time')]);
  });
});

describe('carillon runs --id', () => {
  it('runs --id prints what started a run, its result and its attempts', async () => {
    await run();
    api.harness.runToEnd();
    const [{ id, run: runId }] = JSON.parse((await api.cli(['runs', '--attempts', '--json'])).out);
    const { out } = await api.cli(['runs', '--id', runId]);
    expect(out).toMatch(
      /^a, 2026-\S+Z, manually\nSucceeded on n0 after \S+ ms\.\n\nATTEMPT +STATUS +STARTED +DURATION +ID +WHY\n/,
    );
    expect(out).toMatch(new RegExp(`\\n +1 +succeeded +2026-\\S+ +\\S+ ms +${id} +-\\n$`));
    expect((await api.cli(['logs', 'a', runId])).out).toBe('one\n');
  });

  it('runs --id reports that a run is not stored', async () => {
    const { exitCode, error } = await api.cli(['runs', '--id', 'none']);
    expect([exitCode, error]).toEqual([2, expect.stringContaining('The run does not exist, or is no longer stored')]);
  });
});

describe('carillon runs --attempts', () => {
  it('runs --attempts shows the attempts of all jobs, newest first', async () => {
    api.create({ name: 'breaks', executor_config: { command: 'false' } });
    await api.cli(['jobs', 'run', 'breaks']);
    api.harness.runToEnd();
    api.harness.state.nowMs = wallMs(api.harness.state.nowMs + 60_000);
    await run();
    api.harness.runToEnd();
    const names = (await api.cli(['runs', '--attempts'])).out.match(/^\S+/gm)?.slice(1);
    expect(names).toEqual(['a', 'breaks']);
  });

  it('runs --attempts shows the attempts that ended in a period', async () => {
    api.create({ name: 'breaks', executor_config: { command: 'false' } });
    await api.cli(['jobs', 'run', 'breaks']);
    api.harness.runToEnd();
    api.harness.state.nowMs = wallMs(api.harness.state.nowMs + 3_600_000);
    await run();
    api.harness.runToEnd();
    const jobsIn = async (...flags: string[]): Promise<string[]> => {
      const { out } = await api.cli(['runs', '--attempts', '--json', ...flags]);
      return JSON.parse(out).map(({ job_name }: { job_name: string }) => job_name);
    };
    expect(await jobsIn('--since', '30m')).toEqual(['a']);
    expect(await jobsIn('--before', '30m')).toEqual(['breaks']);
    expect(await jobsIn('--since', '2h')).toEqual(['a', 'breaks']);
    expect(await jobsIn('breaks', '--since', '2h')).toEqual(['breaks']);
    const { exitCode, error } = await api.cli(['runs', '--attempts', 'a', '--before', '30m']);
    expect([exitCode, error]).toEqual([0, 'No attempt ended in this period\n']);
  });

  it('runs --attempts shows the next attempt of a failed attempt', async () => {
    api.create({ name: 'breaks', executor_config: { command: 'false' }, retries: 2 });
    await api.cli(['jobs', 'run', 'breaks']);
    const [attempt] = api.harness.state.running('breaks');
    if (attempt === undefined) throw new Error('the job is not running');
    api.harness.state.finish(attempt, 'failed');
    expect((await api.cli(['runs', '--attempts'])).out).toMatch(/ failed; attempt 2 of 3 starts at \d\d:\d\d/);
  });

  it('runs --attempts reports that no job has run yet', async () => {
    expect(await api.cli(['runs', '--attempts'])).toMatchObject({
      exitCode: 0,
      out: '',
      error: 'No job has run yet\n',
    });
  });
});

it('carillon logs prints the exact bytes of the output, even if they are not UTF-8', async () => {
  await run();
  const output = new Uint8Array([0x66, 0xfc, 0xff, 0x00, 0x0a]);
  for (const record of api.harness.state.running('a')) api.harness.state.finish(record, 'success', output);
  const { exitCode, bytes } = await api.cli(['logs', 'a']);
  expect([exitCode, [...bytes]]).toEqual([0, [...output]]);
});

it('carillon logs prints the HTTP status to stderr, and only the body to stdout', async () => {
  await run();
  const { state } = api.harness;
  for (const record of state.running('a')) state.finish(record, 'success', 'busy\n', { http_status: '503' });
  expect(await api.cli(['logs', 'a'])).toMatchObject({ out: 'busy\n', error: 'HTTP status 503\n' });
});

it('the HTTP status begins a new line after a followed body, which stays unchanged', async () => {
  await run();
  const { state } = api.harness;
  follow = (stream) => {
    for (const record of state.running('a')) state.finish(record, 'success', '{}', { http_status: '200' });
    endWith(stream, '{}');
  };
  expect(await api.cli(['logs', '-f', 'a'])).toMatchObject({ out: '{}', error: '\nHTTP status 200\n' });
});

it('carillon jobs run --wait prints the HTTP status', async () => {
  const { state } = api.harness;
  api.intercept = ({ request }) => {
    if (!request.target.includes('?wait')) return false;
    setImmediate(() => {
      for (const record of state.running('a')) state.finish(record, 'success', '', { http_status: '204' });
      api.harness.runToEnd();
    });
    return false;
  };
  expect(await api.cli(['jobs', 'run', 'a', '--wait'])).toMatchObject({ exitCode: 0, error: 'HTTP status 204\n' });
});

describe('carillon logs for an output that was too long', () => {
  const logs = async (processors: object) => {
    api.create({ name: 'a', executor_config: { command: 'true' }, processors });
    await run();
    const { state } = api.harness;
    for (const record of state.running('a'))
      state.finish(record, 'success', 'the end\n', undefined, undefined, 9_744_000);
    return await api.cli(['logs', 'a']);
  };

  it.each([
    [{}, /too long. The whole output is in S3 storage\n$/],
    [{ config: 'none' }, /too long. S3 storage: no account\n$/],
  ])('only names the storage if it has the output, with the settings %j', async (s3, expected) => {
    expect((await logs({ s3 })).error).toMatch(expected);
  });

  it('says how much is missing, and that the node does not have it', async () => {
    const { out, error } = await logs({});
    expect(out).toBe('the end\n');
    expect(error).toMatch(
      /^The first 9,744,000 bytes of the output are missing.* The node n0 doesn't have the whole output/,
    );
  });

  it('names --full if the node has the whole output', async () => {
    api.harness.wholeOutput = encode('the beginning and the end');
    const { error } = await logs({});
    expect(error).toContain(`To get all of it: carillon logs --full a ${(await ids())[0]}\n`);
  });

  it('says if the node only has the beginning, and --full prints it and fails', async () => {
    api.harness.wholeOutput = encode('the beginning');
    api.harness.isWholeOutputPartial = true;
    expect((await logs({})).error).toContain('n0 only has the first 13 bytes. To get them: carillon logs --full a ');
    const { exitCode, out, error } = await api.cli(['logs', '--full', 'a']);
    expect([exitCode, out, error]).toEqual([
      3,
      'the beginning',
      expect.stringContaining('only has the first 13 bytes'),
    ]);
  });

  describe('if the connection of --full is closed', () => {
    const whole = Array.from({ length: 20_000 }, (_, at) => `${at}\n`).join('');

    /** Closes each connection when the client has received its first piece. */
    async function download(afterCut: () => void) {
      api.harness.wholeOutput = encode(whole);
      await logs({});
      const served = api.harness.api.handle.bind(api.harness.api);
      api.harness.api.handle = (exchange: Exchange) => {
        const from = /\/output\?full(?:&from=(\d+))?$/.exec(exchange.request.target);
        const offset = Number(from?.[1] ?? 0);
        if (from === null || offset > 80_000 || api.harness.wholeOutput === 'away') return served(exchange);
        const stream = exchange.stream({ status: 200, headers: [] });
        stream.write(encode(whole.slice(offset, offset + 1_000)));
        afterCut();
        setImmediate(() => stream.cut());
      };
      return await api.cli(['logs', '--full', 'a']);
    }

    it('it continues at the same byte, however often that happens', async () => {
      const { exitCode, out } = await download(() => undefined);
      expect([exitCode, out === whole]).toEqual([0, true]);
    });

    it('it fails with the reason if the node is away', async () => {
      const { exitCode, out, error } = await download(() => {
        api.harness.wholeOutput = 'away';
      });
      expect([exitCode, out]).toEqual([4, whole.slice(0, 1_000)]);
      expect(error).toMatch(/incomplete, and can't be continued after 1,000 bytes: .*offline/);
    });
  });

  it('says where more of the output is', async () => {
    const { error } = await logs({ files: { log_dir: '/srv/logs', forward: 'true' }, syslog: { forward: 'true' } });
    const [id] = await ids();
    expect(error).toContain(`Up to the last 4 MiB are in /srv/logs/${id}.log and in syslog on the server that was`);
  });
});

describe('carillon logs -f', () => {
  it('logs -f prints the output of the running attempt, and exits when the attempt ends', async () => {
    await run();
    follow = (stream) => endWith(stream, 'one\ntwo');
    const { exitCode, out, error } = await api.cli(['logs', '-f', 'a']);
    expect([exitCode, out, error]).toEqual([0, 'one\ntwo', '']);
  });

  it('logs -f says how much is missing if the attempt has ended before its output was requested', async () => {
    await run();
    const { state } = api.harness;
    follow = (stream) => {
      for (const record of state.running('a'))
        state.finish(record, 'success', 'the end\n', undefined, undefined, 9_744);
      stream.write(encode('the end\n'));
      stream.end();
    };
    const { out, error } = await api.cli(['logs', '-f', 'a']);
    expect([out, error]).toEqual([
      'the end\n',
      expect.stringMatching(/^9,744 bytes of the output are missing. The node n0/),
    ]);
  });

  it('logs -f exits with code 5 if the attempt fails', async () => {
    api.create({ name: 'a', executor_config: { command: 'false' } });
    await run();
    follow = (stream) => endWith(stream, '');
    const [id] = await ids();
    const { exitCode, error } = await api.cli(['logs', '-f', 'a']);
    expect([exitCode, error]).toEqual([5, `Error: attempt ${id} failed\n`]);
  });

  it('logs -f waits for the next attempt if none is running, and prints its output even if it ends immediately', async () => {
    await run();
    api.harness.runToEnd();
    follow = (stream) => endWith(stream, 'next\n');
    let lists = 0;
    api.intercept = ({ request }) => {
      if (!request.target.includes('/executions?')) return false;
      lists += 1;
      if (lists === 3) api.harness.send('POST', '/v1/jobs/a/run');
      return false;
    };
    const { exitCode, out, error } = await api.cli(['logs', '-f', 'a']);
    expect([exitCode, out]).toEqual([0, 'next\n']);
    expect(error).toBe('a is not running; waiting for the next run (Ctrl-C to exit)\n');
  });

  it('logs -f keeps waiting for the next attempt even if the connection is lost for up to a minute', async () => {
    follow = (stream) => endWith(stream, 'next\n');
    let lists = 0;
    let lost = 3;
    const served = api.harness.api.handle.bind(api.harness.api);
    api.harness.api.handle = (exchange: Exchange) => {
      if (!exchange.request.target.includes('/executions?')) {
        served(exchange);
        return;
      }
      lists += 1;
      if (lists === lost + 2) api.harness.send('POST', '/v1/jobs/a/run');
      if (lists === 1 || lists > lost + 1) served(exchange);
      else exchange.stream({ status: 200, headers: [] }).cut();
    };
    const { exitCode, out, error } = await api.cli(['logs', '-f', 'a']);
    expect([exitCode, out]).toEqual([0, 'next\n']);
    expect(error).toMatch(/^a is not running; .*\nConnection lost; reconnecting\n$/);
    [lists, lost] = [0, Number.POSITIVE_INFINITY];
    expect((await api.cli(['logs', '-f', 'a'])).exitCode).toBe(4);
    expect(lists).toBe(1 + 61);
  });

  it('logs -f continues at the same byte after a lost connection, even if the server had skipped some output before', async () => {
    await run();
    const asked: number[] = [];
    follow = (stream, from, tries) => {
      asked.push(from);
      if (tries === 1) {
        stream.write(encode('one\n[carillon: 1000 bytes were skipped]\n'));
        setImmediate(() => stream.cut());
      } else endWith(stream, 'two\n');
    };
    const { exitCode, out, error } = await api.cli(['logs', '-f', 'a']);
    expect([exitCode, out]).toEqual([0, 'one\n[carillon: 1000 bytes were skipped]\ntwo\n']);
    expect(error).toMatch(/^Connection lost; reconnecting\n1,000 bytes of the output are missing. To get all of it: /);
    expect(asked).toEqual([0, 1004]);
  });

  it('logs -f reconnects if the connection is lost before the first byte', async () => {
    await run();
    follow = (stream, from, tries) => {
      if (tries < 3) setImmediate(() => stream.cut());
      else endWith(stream, `from ${from}\n`);
    };
    const { exitCode, out, error } = await api.cli(['logs', '-f', 'a']);
    expect([exitCode, out]).toEqual([0, 'from 0\n']);
    expect(error).toBe('Connection lost; reconnecting\n');
  });

  it('logs -f reconnects if the stream ends before the attempt does', async () => {
    await run();
    follow = (stream, from, tries) => {
      if (tries < 3) stream.end();
      else endWith(stream, `from ${from}\n`);
    };
    expect(await api.cli(['logs', '-f', 'a'])).toMatchObject({ exitCode: 0, out: 'from 0\n' });
  });

  it('logs -f exits with code 130 on Ctrl-C', async () => {
    await run();
    let interrupt: () => void = () => undefined;
    const terminal: Terminal = {
      ...noTerminal,
      onInterrupt: (listener) => {
        interrupt = listener;
        return () => undefined;
      },
    };
    follow = (stream) => {
      stream.write(encode('one\n'));
      setImmediate(() => interrupt());
    };
    const { exitCode, error } = await api.cli(['logs', '-f', 'a'], terminal);
    expect([exitCode, error]).toEqual([130, '']);
  });

  it('logs -f refuses --json, unknown jobs and unknown attempts', async () => {
    follow = (stream) => stream.end();
    expect((await api.cli(['logs', '-f', 'a', '--json'])).exitCode).toBe(1);
    expect((await api.cli(['logs', '-f', 'nobody'])).exitCode).toBe(2);
    expect((await api.cli(['logs', '-f', 'a', '1-x'])).exitCode).toBe(2);
  });
});

describe('carillon stop', () => {
  beforeEach(() => {
    stops = (id, waits) => [waits ? 200 : 202, JSON.stringify({ id }), ''];
  });

  it('stop ends the only running attempt, or the given one', async () => {
    await run();
    const [id = ''] = await ids();
    expect(await api.cli(['stop', 'a'])).toMatchObject({ exitCode: 0, out: `Stopping ${id}\n` });
    const waited = await api.cli(['stop', 'a', id, '--wait']);
    expect([waited.exitCode, waited.out]).toEqual([0, `${id} was stopped\n`]);
    expect((await api.cli(['stop', 'a', id, '--json'])).out).toBe(`{"id":"${id}"}\n`);
    expect(api.requests.filter((request) => request.includes('/stop'))).toHaveLength(3);
  });

  it('carillon stop requires --all if several attempts are running', async () => {
    await run();
    await run();
    const [newer, older] = await ids();
    const unclear = await api.cli(['stop', 'a']);
    expect([unclear.exitCode, unclear.out]).toEqual([1, '']);
    expect(unclear.error).toContain(`use --all to stop all of them\n  ${newer}\n  ${older}\n`);
    const all = await api.cli(['stop', 'a', '--all']);
    expect([all.exitCode, all.out]).toEqual([0, `Stopping ${newer}\nStopping ${older}\n`]);
  });

  it('stop reports if no attempt is running', async () => {
    const none = await api.cli(['stop', 'a']);
    expect([none.exitCode, none.error]).toEqual([2, 'Error: job a has no running attempts\n']);
    stops = () => [409, '', 'execution_ended; the execution has ended'];
    const [ended] = [await api.cli(['stop', 'a', '1-n0'])];
    expect([ended.exitCode, ended.error]).toEqual([3, expect.stringContaining('the execution has ended')]);
    expect((await api.cli(['stop', 'nobody'])).exitCode).toBe(2);
    expect((await api.cli(['stop', 'a', '1-n0', '--all'])).exitCode).toBe(1);
  });
});

describe('carillon jobs run --wait', () => {
  it('jobs run --wait reports the result of the run that it has started, even if the job runs again in the meantime', async () => {
    api.create({ name: 'a', executor_config: { command: 'false' } });
    api.intercept = ({ request }) => {
      if (request.target.includes('?wait')) {
        setImmediate(() => {
          api.harness.runToEnd();
          api.create({ name: 'a', executor_config: { command: 'true' } });
          api.harness.send('POST', '/v1/jobs/a/run');
          api.harness.runToEnd();
        });
      }
      return false;
    };
    expect((await api.cli(['jobs', 'run', 'a', '--wait'])).exitCode).toBe(5);
  });

  it.each([
    ['has ended in the meantime', 100, () => api.harness.runToEnd()],
    ['is still running', 1, () => api.harness.state.assignAll()],
  ])('jobs run --wait fails if the job did not run, even if an earlier run %s', async (_, count, goOn) => {
    const { state } = api.harness;
    api.create({ name: 'a', max_executions: 1, retention: { count } });
    await run();
    api.harness.runToEnd();
    state.nowMs = wallMs(state.nowMs + 3_600_000);
    await run();
    api.intercept = ({ request }) => {
      if (request.target.includes('?wait')) {
        setImmediate(() => {
          api.harness.send('POST', '/v1/jobs/a/toggle');
          goOn();
          api.harness.endWaits();
        });
      }
      return false;
    };
    const { exitCode, error } = await api.cli(['jobs', 'run', 'a', '--wait']);
    expect([exitCode, error]).toEqual([5, expect.stringContaining('a did not run')]);
  });

  /**
   * When a client waits for a run, its attempts end with these outcomes. `meanwhile` is called before each list of
   * attempts is returned.
   */
  const endWaited = (outcomes: readonly ('success' | 'failed')[], meanwhile: () => void = () => undefined): void => {
    const { state } = api.harness;
    api.intercept = ({ request }) => {
      if (request.target.includes('/executions?')) meanwhile();
      if (!request.target.includes('?wait')) return false;
      setImmediate(() => {
        for (const outcome of outcomes) {
          for (const record of state.running('a')) state.finish(record, outcome);
          state.assignAll();
        }
        api.harness.runToEnd();
      });
      return false;
    };
  };

  it.each([
    [['failed', 'success'], 0],
    [['failed', 'failed', 'success'], 0],
    [['failed', 'failed', 'failed'], 5],
  ] as const)(
    'jobs run --wait reports the result after all retries, even if they exceed the retention: %j',
    async (outcomes, code) => {
      api.create({ name: 'a', retries: 2, retention: { count: 1 } });
      endWaited(outcomes);
      expect((await api.cli(['jobs', 'run', 'a', '--wait'])).exitCode).toBe(code);
      expect(await ids()).toHaveLength(outcomes.length);
    },
  );

  it.each([
    ['success', 0, ''],
    ['failed', 5, 'a failed'],
  ] as const)(
    'jobs run --wait reports the result even if its attempts were deleted to store newer ones: %s',
    async (outcome, code, said) => {
      api.create({ name: 'a', retention: { count: 1 } });
      endWaited([outcome], () => api.harness.send('POST', '/v1/jobs/a/run'));
      const { exitCode, error } = await api.cli(['jobs', 'run', 'a', '--wait']);
      expect([exitCode, error]).toEqual([code, expect.stringContaining(said)]);
    },
  );
});
