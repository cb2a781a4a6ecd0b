import fc from 'fast-check';
import { expect, it } from 'vitest';
import { epoch, type JobName, jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { instanceName } from '../../../../../src/state/jobs/instances/names.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { hashedRanges } from '../../../../../src/state/machine/keys.ts';
import { RecordSum, type StateHash } from '../../../../../src/state/machine/state-hash.ts';
import { notDoneRuns } from '../../../../../src/state/runs/not-done/not-done-reads.ts';
import { launchEach, matchNodes } from '../../../../support/state/fleet-jobs.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const GAP_MS = 300_000;
const nodes = ['a', 'b', 'c'];
const steps = ['dump', 'upload'];

type NameOf = (job: string, node: string) => JobName;

const settings = fc.record({
  concurrency: fc.constantFrom('allow', 'forbid', 'replace', 'queue'),
  retries: fc.nat(1),
  onLost: fc.constantFrom(null, 'rerun' as const),
  latestOnly: fc.constantFrom(null, true, false),
  pauseAfterFailures: fc.constantFrom(null, 2),
  retention: fc.constant({ count: 5, age: null }),
}) satisfies fc.Arbitrary<Partial<SubmittedJob>>;

const node = fc.constantFrom(...nodes);
const event = fc.oneof(
  { weight: 3, arbitrary: fc.record({ type: fc.constant('due'), absent: fc.subarray(nodes, { maxLength: 1 }) }) },
  // An attempt that no event ends hangs.
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant('end'),
      node,
      outcome: fc.constantFrom('success', 'success', 'failed', 'lost'),
    }),
  },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('assign'), absent: fc.subarray(nodes, { maxLength: 1 }) }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constantFrom('pause', 'resume', 'new leader', 'edit') }) },
);
type Event = typeof event extends fc.Arbitrary<infer Value> ? Value : never;

/** A cluster in which the jobs either have `per_node`, or are written for each node. */
class Cluster {
  readonly state = new StateHarness();
  readonly nameOf: NameOf;
  readonly #isPerNode: boolean;

  constructor(isPerNode: boolean, fields: Partial<SubmittedJob>) {
    this.#isPerNode = isPerNode;
    this.nameOf = isPerNode ? instanceName : (job, on) => jobName(`${job}-${on}`);
    this.#save(fields);
    if (isPerNode) matchNodes(this.state, 'dump', { matched: nodes });
  }

  #save(fields: Partial<SubmittedJob>): void {
    const child = { ...fields, schedule: '', placement: 'parent' } as const;
    if (this.#isPerNode) {
      this.state.setJob('dump', { ...fields, perNode: true, tags: { role: 'db' } });
      this.state.setJob('upload', { ...child, perNode: true, parentJob: 'dump' });
      return;
    }
    for (const on of nodes) {
      const own = { latestOnly: fields.latestOnly ?? true, tags: { role: 'db', node: on } };
      this.state.setJob(this.nameOf('dump', on), { ...fields, ...own });
      this.state.setJob(this.nameOf('upload', on), { ...child, ...own, parentJob: this.nameOf('dump', on) });
    }
  }

  play(next: Event, edited: Partial<SubmittedJob>): void {
    const { state } = this;
    state.nowMs = wallMs(state.nowMs + (next.type === 'due' ? GAP_MS : 1_000));
    const [nowMs, nowNs] = [state.nowMs, wallNsOf(state.nowMs)];
    if (next.type === 'due') this.#due(next.absent);
    else if (next.type === 'assign') this.#assign(next.absent);
    else if (next.type === 'end')
      for (const attempt of steps.flatMap((job) => state.running(this.nameOf(job, next.node)).slice(0, 1)))
        state.finish(attempt, next.outcome, 'output');
    else if (next.type === 'edit') this.#save(edited);
    else if (next.type === 'new leader') state.restart();
    else if (next.type === 'resume') state.apply({ type: 'resumeSchedules', id: 'p', nowNs, jobs: 100 });
    else if (state.reader.get('schedulePauses', 'p') === undefined) {
      const period = { fromMs: nowMs, untilMs: wallMs(nowMs + 100 * GAP_MS), isEnded: false };
      const pause = { id: 'p', selector: { ...everyJob, jobs: 'dump' }, reason: '', by: '', ...period };
      state.apply({ type: 'pauseSchedules', pause: { ...pause, onResume: 'run-once' } });
    }
  }

  #due(absent: readonly string[]): void {
    const { state } = this;
    const present = nodes.filter((on) => !absent.includes(on));
    launchEach(
      state,
      present.map((on) => [this.nameOf('dump', on), on]),
      GAP_MS,
    );
    for (const on of absent) state.launch(this.nameOf('dump', on), 0, []);
  }

  #assign(absent: readonly string[]): void {
    const items = nodes.flatMap((on) => {
      const targets = absent.includes(on) ? [] : [{ node: nodeName(on), epoch: epoch(1) }];
      const work = steps.flatMap((job) => this.state.reader.waitingWork(this.nameOf(job, on)));
      return work.map(({ job, stamp }) => ({ job, stamp, targets }));
    });
    this.state.apply({ type: 'assign', nowNs: wallNsOf(this.state.nowMs), items });
  }

  hash(): StateHash {
    const sum = new RecordSum();
    for (const range of hashedRanges)
      this.state.store.range(range, (key, value) => {
        sum.add(RecordSum.of(key, value));
        return true;
      });
    return sum.hash;
  }

  /** Returns the runs, results and owed work of each job on each node, without names and IDs. */
  decisions() {
    const { reader } = this.state;
    return nodes.flatMap((on) =>
      steps.map((job) => {
        const name = this.nameOf(job, on);
        const { status, failuresInRow, openRuns } = this.state.job(name);
        return {
          health: [job, on, status, failuresInRow, openRuns],
          runs: reader
            .runs(name)
            .slice(-2)
            .map(({ scheduledAtMs, result, allAttempts }) => [scheduledAtMs, result, allAttempts.at(-1)?.attempt]),
          absences: reader.notes(name).map(({ fromMs, result, reason }) => [fromMs, result, reason.code]),
          owed: notDoneRuns(reader, name).map(({ purpose, state }) => [purpose.forMs, state]),
          waiting: reader.waitingWork(name).map(({ reason, dueAtMs }) => [reason, dueAtMs]),
        };
      }),
    );
  }
}

it('a job with per_node and handwritten jobs for each node get the same runs, results and owed work', () => {
  const seen = new Set<unknown>();
  fc.assert(
    fc.property(settings, settings, fc.array(event, { minLength: 15, maxLength: 40 }), (first, edited, events) => {
      const [perNode, handwritten] = [new Cluster(true, first), new Cluster(false, first)];
      // Servers cache different records, and one whose state differs from the leader's stops.
      const uncached = new Cluster(true, first);
      for (const next of events) {
        uncached.state.restart();
        uncached.play(next, edited);
        perNode.play(next, edited);
        handwritten.play(next, edited);
        expect(perNode.decisions()).toEqual(handwritten.decisions());
      }
      expect(perNode.hash()).toEqual(uncached.hash());
      for (const { owed } of perNode.decisions()) for (const [, state] of owed) seen.add(state);
      expect(perNode.state.reader.list('affectedJobs').filter(({ job }) => job.includes('@'))).toEqual([]);
    }),
    { numRuns: 60 },
  );
  expect([...seen]).toEqual(expect.arrayContaining(['failed', 'missed', 'blocked']));
}, 120_000);
