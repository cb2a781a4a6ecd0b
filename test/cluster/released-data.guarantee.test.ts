import { readFileSync } from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import { oldestCompatibleRelease } from '../../src/common/version.ts';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

const folder = path.resolve(import.meta.dirname, '../fixtures/format-1');
/** Written by `test/support/released-data/record.mjs`. */
const recordings = path.resolve(import.meta.dirname, '../fixtures/released-data');

interface Job {
  readonly name: string;
  readonly next: string | null;
}

/**
 * The jobs in the data of the first release: one that ran every second, with a child job, one that failed, one with a
 * queue, and others.
 */
const written: readonly Job[] = JSON.parse(readFileSync(path.join(folder, 'jobs.json'), 'utf8'));
/** Removes `next`, because it depends on the current time. */
const lasting = (jobs: readonly Job[]): readonly object[] => jobs.map(({ next, ...job }) => job);

/** The recordings contain tokens, so the API needs one. */
const ownersClient = (node: NodeProcess): DkronClient =>
  new DkronClient({ request: (request) => node.requestAsOwner(request) });

const jobsOf = async (node: NodeProcess): Promise<readonly Job[]> =>
  JSON.parse((await node.requestAsOwner({ method: 'GET', path: '/v1/jobs' })).text);

/** The results of runs that each recording contains. */
const results = { fails: ['failed'], full: ['succeeded'], large: ['succeeded'], lost: ['lost'] };

/**
 * Waits until the server has computed how the past runs of these jobs ended. Earlier releases didn't store this for all
 * runs, so the server does it after it has begun to apply the rules of this release.
 */
async function untilResultsAreKnown(
  node: NodeProcess,
  expected: Readonly<Record<string, readonly string[]>>,
): Promise<void> {
  const [job = ''] = Object.keys(expected);
  const [attempt] = await ownersClient(node).executions(job);
  const atMs = Date.parse(attempt?.started_at ?? '');
  const [from, to] = [-3_600_000, 3_600_000].map((afterMs) => new Date(atMs + afterMs).toISOString());
  const path = `/v1/runs?from=${from}&to=${to}`;
  let known: Record<string, readonly string[]> = {};
  const areKnown = async (): Promise<boolean> => {
    const { text } = await node.requestAsOwner({ method: 'GET', path });
    const runs = JSON.parse(text) as readonly { readonly job: string; readonly result: string }[];
    const resultsOf = (name: string) => [
      ...new Set(runs.filter((run) => run.job === name).map(({ result }) => result)),
    ];
    known = Object.fromEntries(Object.keys(expected).map((name) => [name, resultsOf(name)]));
    return isDeepStrictEqual(known, expected);
  };
  await waitUntil(areKnown, {
    what: 'the results of past runs are known',
    deadlineMs: 60_000,
    seen: () => `${JSON.stringify(known)}\n${node.log}`,
  });
}

it('a server can open data of the first release, and then form a cluster with two new servers', {
  timeout: 180_000,
}, async () => {
  const first = await NodeProcess.start({
    name: 'n0',
    dataArchive: path.join(folder, 'data.tar.gz'),
    flags: [acceptsNodes],
  });
  const nodes = [first];
  try {
    expect(lasting(await jobsOf(first))).toEqual(lasting(written));
    const attempts = await first.request({ method: 'GET', path: '/v1/jobs/fails/executions' });
    expect(attempts.text).toContain('exit status 3');
    await untilResultsAreKnown(first, { fails: ['failed'] });
    const flags = [fewThreads, '--bootstrap-expect=3', `--retry-join=${first.gossipAddress}`, '--retry-interval=500ms'];
    for (const name of ['n1', 'n2']) {
      const node = await NodeProcess.start({ name, flags, servesWithinMs: 60_000 });
      nodes.push(node);
      await waitUntil(async () => (await jobsOf(node)).length === written.length, {
        what: `${name} has received all jobs`,
        deadlineMs: 60_000,
        seen: () => node.log,
      });
      expect(lasting(await jobsOf(node))).toEqual(lasting(written));
    }
    await waitUntil(
      async () => {
        const { text } = await first.request({ method: 'GET', path: '/v1/servers' });
        const { servers } = JSON.parse(text) as { readonly servers: readonly { readonly voter: boolean }[] };
        return servers.filter(({ voter }) => voter).length === 3;
      },
      { what: 'all three servers are voters', deadlineMs: 60_000, seen: () => first.log },
    );
  } finally {
    await Promise.all(nodes.map((node) => node.dispose()));
  }
});

interface Cause {
  readonly acknowledged: object | null;
}

/**
 * Removes values that depend on the current time: when jobs are next due, problems that expire after a day, and the
 * token that the server has just created for itself.
 */
function lastingPart(target: string, response: unknown): unknown {
  if (target === '/v1/tokens' || target.startsWith('/v1/audit?'))
    return (response as readonly object[]).filter((item) => !Object.values(item).includes('server:n0'));
  if (target.startsWith('/v1/jobs?')) return lasting(response as readonly Job[]);
  if (target !== '/v1/problems') return response;
  return (response as { readonly causes: readonly Cause[] }).causes.filter(({ acknowledged }) => acknowledged !== null);
}

/** Returns what a recorded value has become after the upgrade. */
function upgraded(key: string, value: unknown): unknown {
  // The API says that these sentences for people may change.
  if (key === 'explanation') return expect.any(String);
  // Nobody had chosen these rules.
  if (key === 'clock_change' && value === 'wall_clock') return 'once';
  if (key === 'catchup_window' && value === 'minute') return 'half_interval';
  // The policy `skip` has no use for its window.
  if (key === 'catchup' && isDeepStrictEqual(value, { policy: 'skip', window: '60s', cap: 100 }))
    return { policy: 'skip', window: 'default', cap: 100 };
  // Former versions are converted too, because they can be restored.
  if (isDeepStrictEqual(value, { key: 'catchup.window', before: null, after: '60s' }))
    return { key: 'catchup.window', before: null, after: 'default' };
  return value;
}

it.each([
  { release: 'e4d476a', job: 'full' },
  { release: '7e5d4c4', job: 'secret' },
  { release: 'd773806', job: 'secret' },
  { release: 'c2391537', job: 'secret' },
  { release: '09219287', job: 'secret' },
  { release: '567da8ef', job: 'secret' },
  { release: '99884471', job: 'secret' },
  { release: 'c1f810b07', job: 'secret' },
  { release: 'a773620d0', job: 'secret' },
  { release: 'df5fa31c1', job: 'secret' },
  { release: '306a7a79e', job: 'secret' },
  { release: '83e6e0b91', job: 'secret' },
])('a data directory of release $release opens completely', { timeout: 120_000 }, async ({ release, job }) => {
  const recording = path.join(recordings, release);
  const recorded: Readonly<Record<string, unknown>> = JSON.parse(
    readFileSync(path.join(recording, 'responses.json'), 'utf8'),
    upgraded,
  );
  const node = await NodeProcess.start({
    dataArchive: path.join(recording, 'data.tar.gz'),
    flags: [fewThreads, `--secrets-key-file=${path.join(recordings, 'secrets.key')}`],
  });
  try {
    const settings = async () => JSON.parse((await node.requestAsOwner({ method: 'GET', path: '/v1/settings' })).text);
    await expect.poll(settings).toMatchObject({ clock_change: 'once', catchup_window: 'half_interval' });
    await expectCountedAttempts(node, recorded);
    for (const [target, response] of Object.entries(recorded).filter(([target]) => !isOfStatistics(target))) {
      const { text } = await node.requestAsOwner({ method: 'GET', path: target });
      // Newer releases may add keys.
      expect(lastingPart(target, JSON.parse(text)), target).toMatchObject(lastingPart(target, response) as object);
    }
    expect(readFileSync(path.join(node.dataDir, 'data/oldest-release'), 'utf8').trim()).toBe(oldestCompatibleRelease);
    await untilResultsAreKnown(node, results);
    // The new leader first has to record the due times that have passed since the recording.
    const jobs = async (): Promise<string> =>
      (await node.requestAsOwner({ method: 'GET', path: '/v1/jobs?health=true' })).text;
    await expect.poll(jobs).not.toContain('"verdict":"unaccounted"');
    const dkron = ownersClient(node);
    const before = await dkron.executions(job);
    await dkron.run(job, '?wait');
    const after = await dkron.executions(job);
    expect(after.map(({ output }) => output)).toEqual([...before, before[0]].map((attempt) => attempt?.output));
  } finally {
    await node.dispose();
  }
});

it.each([
  ['d773806', '2026-12-20'],
  ['c2391537', '2026-12-20'],
  ['09219287', '2026-12-23'],
  ['567da8ef', '2026-12-23'],
  ['83e6e0b91', '2027-01-02'],
])(
  'a backfill and a planned run continue after an upgrade from release %s',
  {
    timeout: 120_000,
  },
  async (release, firstDay) => {
    const days = [0, 1, 2].map((later) =>
      new Date(Date.parse(firstDay) + later * 86_400_000).toISOString().slice(0, 10),
    );
    const dataArchive = path.join(recordings, release, 'interrupted.tar.gz');
    const node = await NodeProcess.start({
      dataArchive,
      flags: [fewThreads, `--secrets-key-file=${path.join(recordings, 'secrets.key')}`],
    });
    const dkron = ownersClient(node);
    const backfill = async (): Promise<unknown> => {
      const { text } = await node.requestAsOwner({ method: 'GET', path: '/v1/jobs/daily/backfill' });
      return JSON.parse(text).under_way;
    };
    try {
      await waitUntil(async () => (await backfill()) === null, {
        what: 'the backfill has ended',
        deadlineMs: 60_000,
        seen: () => node.log,
      });
      const runs = await dkron.executions('daily');
      // The first run was in progress when the node was killed.
      expect(runs.map(({ success }) => success)).toEqual([false, true, true, true]);
      expect(runs.slice(1).map(({ output }) => output)).toEqual(days.map((day) => `${day}\n`));
      const planned = (await dkron.executions('params')).filter(({ output }) => output?.startsWith('planned'));
      expect(planned).toHaveLength(1);
    } finally {
      await node.dispose();
    }
  },
);

// The log of a release before the previous one can't be applied with its own rules.
it.each([
  ['99884471', '2026-12-24'],
  ['c1f810b07', '2026-12-26'],
  ['a773620d0', '2026-12-28'],
  ['df5fa31c1', '2026-12-29'],
  ['306a7a79e', '2026-12-30'],
])(
  'a backfill that is only in the log of a killed server of %s may have run, so it is recorded as missed',
  {
    timeout: 120_000,
  },
  async (release, day) => {
    const node = await NodeProcess.start({
      dataArchive: path.join(recordings, release, 'interrupted.tar.gz'),
      flags: [fewThreads, `--secrets-key-file=${path.join(recordings, 'secrets.key')}`],
    });
    try {
      const { text } = await node.requestAsOwner({ method: 'GET', path: '/v1/launches?job=daily' });
      expect(text).toContain(`${day}T03:00:00Z: may have run`);
      expect(text).toContain('3 more past due times were left out');
      expect(await ownersClient(node).executions('daily')).toEqual([]);
    } finally {
      await node.dispose();
    }
  },
);

const isOfStatistics = (target: string): boolean => target.startsWith('/v1/stats?');

/** The recordings have the statistics of each job and day. Their sums remain, together with those of deleted jobs. */
async function expectCountedAttempts(node: NodeProcess, recorded: Readonly<Record<string, unknown>>): Promise<void> {
  type Statistics = { readonly steps: readonly { readonly at: string; readonly succeeded: number }[] };
  const steps = Object.entries(recorded).flatMap(([target, one]) =>
    isOfStatistics(target) ? (one as Statistics).steps : [],
  );
  const { stats } = JSON.parse((await node.requestAsOwner({ method: 'GET', path: '/v1/stats?days=365' })).text);
  for (const { date, success_count: counted } of stats) {
    const sum = steps.filter(({ at }) => at === date).reduce((total, { succeeded }) => total + succeeded, 0);
    expect(counted, date).toBeGreaterThanOrEqual(sum);
  }
}
