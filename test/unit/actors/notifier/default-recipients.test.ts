import { beforeEach, describe, expect, it } from 'vitest';
import { wallMs } from '../../../../src/common/units.ts';
import type { SubmittedJob } from '../../../../src/state/jobs/records.ts';
import { onlyInFull } from '../../../support/sample.ts';
import { NotifiedWorld } from '../../../support/state/notified-world.ts';
import type { StateHarness } from '../../../support/state/state-harness.ts';

let world: NotifiedWorld;
let state: StateHarness;

beforeEach(async () => {
  world = new NotifiedWorld();
  state = world.state;
  await world.pass(35);
});

const setDefaults = (...recipients: readonly string[]): unknown =>
  state.apply({ type: 'setDefaultRecipients', recipients });

const create = (name: string, fields: Partial<SubmittedJob> = {}): unknown =>
  state.setJob(name, { timezone: 'UTC', ...fields });

function run(name: string, error: string | null = 'disk full'): void {
  state.nowMs = wallMs(state.nowMs + 1);
  state.launch(name, 0);
  for (const record of state.running(name))
    state.finish(record, error === null ? 'success' : 'failed', `exit status 1\n${error}\n`);
}

const events = (): readonly string[] => world.requests.splice(0).map(({ body }) => JSON.parse(body).event);
const failed = 'a failed on n0: exit status 1 (disk full)';

describe('default recipients', () => {
  beforeEach(async () => {
    setDefaults('mail:ops@b.c', 'webhook:http://pager/');
    await world.pass(1);
  });

  it.each<[string, Partial<SubmittedJob>]>([
    ['without notify', {}],
    ['that names them', { notify: { on: ['failure'], to: ['default', 'mail:ops@b.c'] } }],
    ['with only an alarm', { notify: { on: ['failure'], to: [], slowAfter: '1h' } }],
  ])('get the failure and the recovery of a job %s', async (_, fields) => {
    create('a', fields);
    run('a');
    expect([await world.pass(4), events()]).toEqual([[failed], ['failure']]);
    run('a', null);
    expect([await world.pass(4), events()]).toEqual([['a succeeded again on n0'], ['recovery']]);
  });

  it.each<[string, Partial<SubmittedJob>, readonly string[]]>([
    ['notify.to', { notify: { on: ['failure'], to: ['mail:ann@b.c'] } }, ['ann@b.c']],
    ['none', { ownerEmail: 'ann@b.c', notify: { on: ['failure'], to: ['none'] } }, []],
  ])('are not notified about a job with %s', async (_, fields, notified) => {
    create('a', fields);
    run('a');
    await world.pass(4);
    expect(world.attempts).toEqual(notified);
  });

  it('get the failure of an imported line, whose own recipient only gets output', async () => {
    create('a', { notify: { on: ['failure'], to: ['default', 'output:mail:ann@b.c'] } });
    run('a', '');
    await world.pass(4);
    expect(world.attempts.toSorted()).toEqual(['http://pager/', 'ops@b.c']);
  });

  it('follow the events and the limits of the job', async () => {
    create('a', { notify: { on: ['failure', 'success'], to: [], afterFailures: 2 } });
    run('a');
    await world.pass(4);
    expect(world.attempts).toEqual([]);
    run('a');
    run('a', null);
    await world.pass(4);
    expect(events()).toEqual(['failure', 'recovery', 'success']);
  });
});

describe('a run that finds no node', () => {
  it.each([
    ['mail:ann@b.c', 1],
    ['slack:http://chat/', 1],
    ['failure:mail:ann@b.c', 0],
    ['webhook:http://pager/', 1],
    ['failure:webhook:http://pager/', 0],
  ])('is reported to %s, which gets failures, in %i messages', async (to, messages) => {
    create('a', { tags: { kind: 'web' }, notify: { on: ['failure'], to: [to] } });
    for (const _ of [1, 2]) {
      state.launch('a', 0, []);
      await world.pass(70);
    }
    expect(world.attempts).toHaveLength(messages);
  });
});

describe('new default recipients', () => {
  /** Errors that only differ in numbers are one problem. */
  const wordOf = (number: number): string =>
    String(number).replace(/\d/g, (digit) => 'ghijklmnop'[Number(digit)] ?? '');

  it.each([
    ['the same error', () => 'disk full'],
    ['different errors', (number: number) => `no table ${wordOf(number)}`],
  ])(
    'get one message about 1,000 jobs that fail with %s, and programs none',
    { ...onlyInFull, timeout: 120_000 },
    async (_, errorOf) => {
      for (let number = 0; number < 1_000; number += 1) {
        create(`job${number}`);
        run(`job${number}`, errorOf(number));
      }
      await world.pass(10);
      setDefaults('mail:ops@b.c', 'webhook:http://pager/');
      expect(await world.pass(30)).toEqual([expect.stringMatching(/^1000 jobs failed/)]);
      world.killLeader();
      expect([await world.pass(120), events()]).toEqual([[], []]);
    },
  );

  it('are not notified of trouble that was over before, even by the next leader', async () => {
    create('a');
    run('a');
    run('a', null);
    await world.pass(5);
    setDefaults('mail:ops@b.c', 'webhook:http://pager/');
    await world.pass(5);
    world.killLeader();
    await world.pass(30);
    expect(world.attempts).toEqual([]);
  });

  it('do not make an earlier one lose a message that it has not got yet', async () => {
    setDefaults('webhook:http://pager/');
    create('a');
    await world.pass(1);
    run('a');
    setDefaults('webhook:http://pager/', 'mail:ops@b.c');
    world.killLeader();
    expect([await world.pass(20), events()]).toEqual([[failed], ['failure']]);
  });
});

it('a job file that only names its recipients sends the recovery to people and to programs', async () => {
  const to = ['mail:ann@b.c', 'failure:mail:bob@b.c', 'webhook:http://pager/'];
  const notify = { on: ['failure'], to } as const;
  create('a', { notify });
  run('a');
  await world.pass(4);
  run('a', null);
  expect([await world.pass(4), events()]).toEqual([['a succeeded again on n0'], ['failure', 'recovery']]);
});
