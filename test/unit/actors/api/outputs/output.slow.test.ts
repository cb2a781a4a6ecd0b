import { beforeEach, describe, expect, it } from 'vitest';
import { limits } from '../../../../../actors/api/runs/attempts.ts';
import { wallMs, wallNs } from '../../../../../src/common/units.ts';
import type { Measurements } from '../../../../../src/state/runs/attempts/attempt-result.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  api.state.setJob('a');
});

/** Starts a run, and returns the path of its output. */
function launched(): string {
  api.state.nowMs = wallMs(api.state.nowMs + 10_000);
  api.state.launch('a', 0);
  const [running] = api.state.running('a');
  return `/v1/jobs/a/executions/${running?.stamp}-n0/output`;
}

function finish(
  output: Uint8Array,
  outcome: 'success' | 'failed' | 'lost' = 'success',
  measured: Measurements = {},
): void {
  for (const { job, stamp, node, startedAtNs } of api.state.running('a')) {
    api.state.apply({
      type: 'finish',
      nowNs: startedAtNs,
      items: [
        {
          job,
          stamp,
          node,
          startedAtNs,
          finishedAtNs: wallNs(startedAtNs + 1n),
          outcome,
          output,
          droppedBytes: 0,
          retryAtMs: api.state.nowMs,
          measured,
        },
      ],
    });
  }
}

describe('the output of an attempt', () => {
  it("is returned byte for byte, as plain text that browsers don't render", () => {
    const path = launched();
    const written = Uint8Array.of(0x3c, 0x68, 0x31, 0x3e, 0x00, 0xff, 0xc3, 0xa9, 0x0a);
    finish(written, 'failed');
    const answer = api.send('GET', `${path}?pretty`);
    expect([answer.status, header(answer, 'Content-Type'), header(answer, 'X-Content-Type-Options')]).toEqual([
      200,
      'text/plain; charset=utf-8',
      'nosniff',
    ]);
    expect(header(answer, 'Content-Disposition')).toBeNull();
    expect(answer.body).toEqual(written);
  });

  it('the output of an attempt is empty if nothing was written', () => {
    const path = launched();
    finish(new Uint8Array(0), 'lost');
    const answer = api.send('GET', path);
    expect([answer.status, textOf(answer)]).toEqual([200, '']);
  });

  const refusal = (path: string): [status: number, code: string, keys: string[]] => {
    const answer = api.send('GET', path);
    const body = JSON.parse(textOf(answer)) as Record<string, string>;
    expect(header(answer, 'Carillon-Error')).toBe(`${body.code}; ${body.message}`);
    return [answer.status, body.code ?? '', Object.keys(body)];
  };

  it('the complete output is not available while the attempt runs', () => {
    expect(refusal(launched())).toEqual([404, 'output_not_stored', ['code', 'message']]);
  });

  it.each([
    ['/v1/jobs/b/executions/1-n0/output', 'job_not_found'],
    ['/v1/jobs/A/executions/1-n0/output', 'job_not_found'],
    ['/v1/jobs//executions/1-n0/output', 'job_not_found'],
    ['/v1/jobs/a/executions/1-n0/output', 'execution_not_found'],
    ['/v1/jobs/a/executions//output', 'execution_not_found'],
    [`/v1/jobs/a/executions/1-${'x'.repeat(300)}/output`, 'execution_not_found'],
    ['/v1/jobs/a/executions/__proto__/output', 'execution_not_found'],
  ])('the output is not found at %s: %s', (path, code) => {
    expect(refusal(path)).toEqual([404, code, ['code', 'message']]);
  });

  it('the output of an attempt is deleted with its attempt', () => {
    const path = launched();
    finish(Uint8Array.of(0x41));
    api.send('DELETE', '/v1/jobs/a/executions');
    expect(refusal(path)[1]).toBe('execution_not_found');
  });
});

describe('the outputs in a list of attempts', () => {
  it('outputs in a list are truncated or omitted once their total size exceeds the limit', () => {
    const bytes = limits.listedOutputBytes / 4;
    const paths = Array.from({ length: 6 }, () => {
      const path = launched();
      finish(new Uint8Array(bytes + 1).fill(0x61));
      return path;
    });
    const shown = (query: string): [number, boolean][] =>
      JSON.parse(textOf(api.send('GET', `/v1/jobs/a/executions${query}`))).map(
        ({ output = '', output_truncated }: { output?: string; output_truncated: boolean }) => [
          output.length,
          output_truncated,
        ],
      );
    const whole = [bytes + 1, false];
    expect(shown('')).toEqual([whole, whole, whole, [bytes - 3, true], [0, true], [0, true]]);
    expect(shown('?_order=ASC')).toEqual(shown(''));
    expect(shown('?output_size_limit=2')).toEqual(Array(6).fill([2, true]));
    expect(api.send('GET', paths[0] ?? '').body).toHaveLength(bytes + 1);
  });
});

it('an output that was too long is marked as truncated everywhere, with the number of missing bytes', () => {
  const path = launched();
  const [record] = api.state.running('a');
  if (record === undefined) throw new Error('no execution is running');
  api.state.finish(record, 'success', 'the end\n', undefined, undefined, 1_000);
  const get = (of: string) => JSON.parse(textOf(api.send('GET', of)));
  expect(get('/v1/jobs/a/executions')).toMatchObject([{ output_truncated: true }]);
  expect(get(path.replace('/output', ''))).toMatchObject({ output: 'the end\n', dropped_bytes: 1_000 });
  expect(get(path.replace('output', 'lines'))).toMatchObject({ written_bytes: 1_008, stored_bytes: 8 });
  expect(api.send('GET', path).headers).toContainEqual(['Carillon-Dropped-Bytes', '1000']);
});

describe('the lines of an output', () => {
  const get = (path: string) => {
    const answer = api.send('GET', path);
    return { status: answer.status, body: JSON.parse(textOf(answer)) };
  };

  it('lines are numbered from the first line that the job wrote, not from the error message above it', () => {
    const path = launched().replace('output', 'lines');
    finish(Buffer.from('exit status 1\none\nerror: two\nthree\n'), 'failed');
    const at = expect.any(String);
    expect(get(`${path}?from=1&limit=2`).body).toEqual({
      first_line: 1,
      last_line: 3,
      dropped_lines: 0,
      written_bytes: 21,
      stored_bytes: 21,
      lines: [
        { line: 1, text: 'one', at },
        { line: 2, text: 'error: two', at, is_error: true },
      ],
    });
    expect(get(`${path}?before=3&limit=1`).body.lines).toMatchObject([{ line: 2 }]);
    expect(get(`${path}?limit=1`).body.lines).toMatchObject([{ line: 3 }]);
    expect(get(`${path}?from=x`).status).toBe(400);
  });

  it('the lines of an HTTP job begin with the request and the headers of the response', () => {
    const path = launched().replace('output', '');
    const exchange = '> GET / HTTP/1.1\n\n< HTTP/1.1 404 Not Found\n\n';
    finish(Buffer.from('unexpected status\nbody\n'), 'failed', { exchange });
    const { lines } = get(`${path}lines`).body;
    expect(lines.map(({ text }: { readonly text: string }) => text)).toEqual([
      ...exchange.split('\n').slice(0, -1),
      'body',
    ]);
    expect(get(`${path}matches?errors&after=0`).body.match.line).toBe(3);
  });

  it('single lines can be read and searched while the attempt runs', () => {
    const path = launched().replace('output', '');
    expect(get(`${path}lines`).body.code).toBe('output_not_stored');
    api.writtenSoFar = { offset: 1_000, chunk: Buffer.from('rest\nDeadlock\n'), linesBefore: 137 };
    expect(get(`${path}lines`).body).toMatchObject({ first_line: 138, last_line: 139, dropped_lines: 137 });
    expect(get(`${path}matches?text=deadlock&after=1`).body).toEqual({
      total: 1,
      marks: [50],
      match: { line: 139, place: 0, index: 1 },
    });
    // The node isn't asked for a new output each time.
    api.state.nowMs = wallMs(api.state.nowMs + 10_000);
    expect(get(`${path}matches?errors`).body.total).toBe(0);
    // An agent of an older release doesn't count lines.
    api.state.nowMs = wallMs(api.state.nowMs + 10_000);
    api.writtenSoFar = { offset: 1_000, chunk: Buffer.from('rest\n') };
    expect(get(`${path}lines`).body).toMatchObject({ first_line: 1, last_line: 1, dropped_lines: null });
    for (const query of ['', '?text=a&errors', '?text=a&after=x', `?text=${'a'.repeat(501)}`]) {
      expect(get(`${path}matches${query}`).status).toBe(400);
    }
  });
});
