import { beforeAll, describe, expect, it } from 'vitest';
import type { AnswerStream } from '../../../../../actors/api/server/http.ts';
import { limits } from '../../../../../actors/api/server/long-answers.ts';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { indentJson } from '../../../../../src/encoding/json-writer.ts';
import { jobJson } from '../../../../../src/state/jobs/definition/job-json.ts';
import { jobLimits } from '../../../../../src/state/jobs/limits.ts';
import { outputLimits } from '../../../../../src/state/outputs/limits.ts';
import { ApiHarness } from '../../../../support/api/api-harness.ts';

const SLICE = jobLimits.jobsPerListingTurn;
const names = Array.from({ length: 2 * SLICE + 1 }, (_, at) => `job${String(at).padStart(4, '0')}`);

interface Pieces {
  readonly chunks: readonly Uint8Array[];
  /** Callbacks that continue the response when the client can receive more. */
  readonly turns: (() => void)[];
  readonly hasEnded: () => boolean;
}

function askInPieces(harness: ApiHarness, target: string): Pieces {
  const chunks: Uint8Array[] = [];
  const turns: (() => void)[] = [];
  let hasEnded = false;
  const stream: AnswerStream = {
    write: (chunk) => chunks.push(chunk),
    isBehind: false,
    whenReady: (ready) => turns.push(ready),
    end: () => {
      hasEnded = true;
    },
    cut: () => expect.unreachable('there was no error'),
  };
  harness.api.handle({
    request: {
      method: 'GET',
      target,
      headers: {
        host: 'localhost',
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
      },
      body: new Uint8Array(0),
    },
    answer: () => expect.unreachable('the response is too long for a single chunk'),
    stream: () => stream,
    upgrade: null,
    address: () => '127.0.0.1',
    isFromOwnUser: () => false,
    onAborted: () => undefined,
  });
  return { chunks, turns, hasEnded: () => hasEnded };
}

describe('a list of jobs', () => {
  const harness = new ApiHarness();
  const expected = (shown: readonly string[]): string =>
    `[${shown.map((name) => jobJson(harness.state.job(jobName(name)))).join(',')}]`;
  const listed = (query: string): string => {
    const { status, headers, body } = harness.send('GET', `/v1/jobs?${query}`);
    expect([status, new Map(headers).get('X-Total-Count')]).toEqual([200, String(names.length)]);
    return Buffer.from(body).toString();
  };

  beforeAll(() => {
    for (const name of names) harness.state.setJob(name, { displayname: 'é\u{1f514}' });
  });

  it.each([0, 1, SLICE - 1, SLICE, SLICE + 1, 2 * SLICE, names.length])(
    'a list of jobs is complete with %d jobs',
    (count) => {
      const list = expected(names.slice(0, count));
      expect(listed(`_end=${count}`)).toBe(list);
      expect(listed(`_end=${count}&pretty`)).toBe(indentJson(list));
    },
  );

  it('a list of jobs is sent as fast as the client reads, without jobs that were deleted in the meantime', () => {
    const { chunks, turns, hasEnded } = askInPieces(harness, '/v1/jobs');
    expect(chunks).toHaveLength(1);
    const kept = names.filter((name) => name !== names.at(-1));
    const list = expected(kept);
    expect(harness.send('DELETE', `/v1/jobs/${names.at(-1)}`).status).toBe(200);
    for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
    expect([hasEnded(), Buffer.concat(chunks).toString()]).toEqual([true, list]);
  });
});

it('a list of large jobs is sent over several turns of the event loop', () => {
  const harness = new ApiHarness();
  const command = 'x'.repeat(limits.listingTurnCharacters / 4);
  for (const name of names.slice(0, 20)) harness.state.setJob(name, { executorConfig: { command } });
  const { chunks, turns, hasEnded } = askInPieces(harness, '/v1/jobs');
  for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
  expect(hasEnded()).toBe(true);
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(1.5 * limits.listingTurnCharacters);
  expect(JSON.parse(Buffer.concat(chunks).toString())).toHaveLength(20);
});

it('a list of attempts with large outputs is sent over several turns of the event loop', () => {
  const harness = new ApiHarness();
  harness.state.setJob('wordy');
  const output = 'x'.repeat(outputLimits.outputBytes);
  for (let run = 0; run < 10; run += 1) {
    harness.state.nowMs = wallMs(harness.state.nowMs + 1_000);
    harness.state.run('wordy');
    for (const record of harness.state.running('wordy')) harness.state.finish(record, 'success', output);
  }
  const { chunks, turns, hasEnded } = askInPieces(harness, '/v1/jobs/wordy/executions');
  for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
  expect(hasEnded()).toBe(true);
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(limits.listingTurnCharacters + output.length);
  const listed = JSON.parse(Buffer.concat(chunks).toString()) as { readonly output: string }[];
  expect(listed.map((attempt) => attempt.output === output)).toEqual(Array.from({ length: 10 }, () => true));
});
