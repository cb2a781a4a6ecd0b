import { describe, expect, it } from 'vitest';
import { Prng } from '../../../../bench/support/prng.ts';
import type { SubmittedJob } from '../../../../src/state/jobs/records.ts';
import { openProblems } from '../../../../src/state/problems/problem-reads.ts';
import { isSample } from '../../../support/sample.ts';
import { type ErrorOn, hostName, hostNames, matchNodes, runInstances } from '../../../support/state/fleet-jobs.ts';
import { NotifiedWorld } from '../../../support/state/notified-world.ts';

const PERIOD_SECONDS = 300;
const BROKEN = 'Permission denied';
const OUTAGE = 'Could not resolve host: vault.internal';

class Fleet {
  readonly world = new NotifiedWorld();
  readonly hosts: readonly string[];
  readonly #random = new Prng(1);

  constructor(hosts: number, fields: Partial<SubmittedJob> = {}) {
    this.hosts = hostNames(hosts);
    const notify = { on: ['failure', 'recovery'], to: ['slack:https://hooks.slack.com/ops'] } as const;
    this.world.state.setJob('backup', { perNode: true, schedule: '0 */5 * * * *', timezone: 'UTC', notify, ...fields });
    matchNodes(this.world.state, 'backup', { matched: this.hosts });
  }

  readonly noise: ErrorOn = () => (this.#random.below(100) < 2 ? 'Could not get lock /run/backup.lock' : null);

  /** Returns the chat messages of this time. */
  async pass(seconds: number): Promise<readonly string[]> {
    const before = this.world.chats.length;
    await this.world.pass(seconds);
    return this.world.chats.slice(before);
  }

  run(errorOn: ErrorOn, hosts = this.hosts, gapMs = PERIOD_SECONDS * 1_000): void {
    runInstances(this.world.state, 'backup', hosts, gapMs, errorOn);
  }
}

describe('a job that runs every five minutes on 1,000 hosts, of which 2 % fail at random', () => {
  it('sends at most 15 chat messages a day', { timeout: 900_000 }, async () => {
    const fleet = new Fleet(1_000);
    const periods = isSample ? 12 : 288;
    await fleet.pass(60);
    for (let period = 0; period < periods; period += 1) {
      fleet.run(fleet.noise);
      await fleet.pass(PERIOD_SECONDS);
    }
    expect(fleet.world.state.job('backup').errorCount).toBeGreaterThan(periods * 10);
    expect(fleet.world.chats.length).toBeLessThanOrEqual(Math.ceil((15 * periods) / 288) + Number(periods < 288));
  });

  it('reports the first broken host after its third failure, and an outage when it is wide', {
    timeout: 300_000,
  }, async () => {
    const fleet = new Fleet(1_000);
    const withBroken: ErrorOn = (node) => (node === hostName(999) ? BROKEN : fleet.noise(node));
    await fleet.pass(60);
    for (const _ of [1, 2]) {
      fleet.run(withBroken);
      expect(await fleet.pass(PERIOD_SECONDS)).toEqual([]);
    }
    fleet.run(withBroken);
    expect(await fleet.pass(60)).toEqual([expect.stringContaining(BROKEN)]);
    const failing = (): number => fleet.world.state.reader.get('nodeTotals', 'backup')?.failing ?? 0;
    let next = 0;
    const failNext = (): void => {
      fleet.run(() => OUTAGE, [hostName(next)]);
      next += 1;
    };
    while (failing() < 52) failNext();
    expect(await fleet.pass(20)).toEqual([]);
    while (failing() < 53) failNext();
    expect(await fleet.pass(60)).toEqual([expect.stringMatching(/53 of 1000 nodes.*vault.internal/s)]);
    for (const _ of [1, 2]) fleet.run(() => null);
    expect(await fleet.pass(60)).toEqual([expect.stringMatching(/Resolved|succeeded again/)]);
  });
});

it('the first failure of a daily job counts, because its node is not due again soon', async () => {
  const fleet = new Fleet(20);
  await fleet.pass(60);
  fleet.run((node) => (node === hostName(3) ? BROKEN : null), fleet.hosts, 86_400_000);
  expect(await fleet.pass(10)).toEqual([expect.stringMatching(/backup.* failed on h-0003/)]);
  expect(fleet.world.chats.join()).not.toContain('backup@');
});

it('hosts that have not succeeded for too long are one alarm of the job, which ends with the last of them', async () => {
  const notify = { on: ['failure'], to: ['slack:https://hooks.slack.com/ops'], overdueAfter: '10m' } as const;
  const fleet = new Fleet(20, { notify });
  const messages: string[] = [];
  for (let period = 0; period < 5; period += 1) {
    fleet.run(() => null, fleet.hosts.slice(2));
    messages.push(...(await fleet.pass(PERIOD_SECONDS)));
  }
  expect(messages).toEqual([expect.stringMatching(/has not succeeded .* for 10m: on h-000/)]);
  fleet.run(() => null, fleet.hosts.slice(1));
  expect(openProblems(fleet.world.state.reader)).toHaveLength(1);
  fleet.run(() => null);
  expect(openProblems(fleet.world.state.reader)).toEqual([]);
}, 120_000);
