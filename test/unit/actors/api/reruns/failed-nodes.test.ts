import { describe, expect, it } from 'vitest';
import { jobName, nodeName, wallNsOf } from '../../../../../src/common/units.ts';
import type { AttemptRecord } from '../../../../../src/state/runs/records.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { rerunFailedNodes } from '../../../../support/api/failed-nodes.ts';

type Ends = Readonly<Record<string, 'success' | 'failed' | 'lost'>>;
type Step =
  /** Runs the job on these nodes. It doesn't start on those in `leftOut`, because its rollout is stopped. */
  | { readonly run: Ends; readonly leftOut?: readonly string[] }
  /** Reruns the job on failed nodes. Its rollout is stopped after the nodes in `ends`. */
  | { readonly rerunsOn: readonly string[]; readonly ends?: Ends }
  | { readonly rerunRefused: string }
  | { readonly waitsFor: readonly string[] }
  /** The latest run, whose page offers a rerun on these nodes. */
  | { readonly offers: readonly string[] }
  /** Stops the current rerun before it has started on further nodes. */
  | { readonly stopsAfter: Ends }
  /** Runs the job successfully on a selected node, and may replace its command. */
  | { readonly test: string; readonly command?: string }
  /** A lost attempt on this node is reported as succeeded. */
  | { readonly lateSuccess: string }
  /** A run is lost on the first node, and repeated successfully on the second one. */
  | { readonly lostThenRepeated: readonly [string, string] }
  | { readonly edit: object }
  | { readonly online: readonly string[] };

const rollout = { at_once: 2, stop_after: 1 };
const nodes = ['n1', 'n2', 'n3', 'n4'];
const firstRun = { run: { n1: 'success', n2: 'failed' }, leftOut: ['n3', 'n4'] } as const;
const firstRerun = { rerunsOn: ['n2', 'n3', 'n4'], ends: { n2: 'success', n3: 'failed' } } as const;

const cases: Readonly<Record<string, { readonly job: object; readonly steps: readonly Step[] }>> = {
  'leaves out nodes that succeeded before an earlier rerun': {
    job: { rollout },
    steps: [firstRun, firstRerun, { rerunsOn: ['n3', 'n4'] }],
  },
  'leaves out a node that was added after the run': {
    job: { rollout },
    steps: [
      firstRun,
      { online: [...nodes, 'n5'] },
      { rerunsOn: ['n2', 'n3', 'n4'], ends: { n2: 'success', n3: 'failed' } },
      { rerunsOn: ['n3', 'n4'] },
    ],
  },
  'leaves out these nodes even if their executions are no longer stored': {
    job: { rollout, retention: { count: 1 } },
    steps: [firstRun, firstRerun, { rerunsOn: ['n3', 'n4'] }],
  },
  'is possible if the run had more nodes than the retention of the job allows': {
    job: { retention: { count: 2 } },
    steps: [{ run: { n1: 'failed', n2: 'success', n3: 'success', n4: 'failed' } }, { rerunsOn: ['n1', 'n4'] }],
  },
  'is possible if only the execution of a node that succeeded before the first rerun is no longer stored': {
    job: { retention: { count: 5 } },
    steps: [
      { run: { n1: 'success', n2: 'success', n3: 'failed', n4: 'failed' } },
      { rerunsOn: ['n3', 'n4'], ends: { n3: 'success', n4: 'failed' } },
      { rerunsOn: ['n4'] },
    ],
  },
  'ignores earlier runs that were repeated on another node': {
    job: { tags: { dc: 'dc1:1' }, on_lost: 'rerun' },
    steps: [{ lostThenRepeated: ['n1', 'n2'] }, { run: { n3: 'failed' } }, { rerunsOn: ['any'] }],
  },
  'ignores earlier runs after the rollout was removed': {
    job: { rollout: { at_once: 3 } },
    steps: [
      { run: { n1: 'success', n2: 'success', n3: 'success' } },
      { edit: { rollout: null } },
      { run: { n1: 'success', n2: 'failed', n3: 'failed' } },
      { rerunsOn: ['n2', 'n3'], ends: { n2: 'failed', n3: 'failed' } },
      { rerunsOn: ['n2', 'n3'] },
    ],
  },
  'leaves out nodes that succeeded before a rollout was added': {
    job: {},
    steps: [
      { run: { n1: 'success', n2: 'failed', n3: 'failed', n4: 'failed' } },
      { edit: { rollout } },
      firstRerun,
      { rerunsOn: ['n3', 'n4'] },
    ],
  },
  'leaves out a node whose lost execution is reported as succeeded after the first rerun': {
    job: { rollout },
    steps: [
      { run: { n1: 'lost', n2: 'failed' }, leftOut: ['n3', 'n4'] },
      { online: ['n2', 'n3', 'n4'] },
      { rerunsOn: ['n1', 'n2', 'n3', 'n4'], ends: { n2: 'success', n3: 'failed' } },
      { online: nodes },
      { lateSuccess: 'n1' },
      { rerunsOn: ['n3', 'n4'] },
    ],
  },
  'includes nodes on which a rollout did not start, even if the rollout was removed since then': {
    job: { rollout },
    steps: [firstRun, { edit: { rollout: null } }, { rerunsOn: nodes.slice(1) }],
  },
  'continues after the job has succeeded on a selected node': {
    job: { rollout },
    steps: [firstRun, { test: 'n2' }, { rerunsOn: ['n3', 'n4'] }],
  },
  'includes a selected node if another command has succeeded there': {
    job: { rollout },
    steps: [firstRun, { test: 'n2', command: 'echo test' }, { rerunsOn: ['n2', 'n3', 'n4'] }],
  },
  'includes all failed nodes after the job has succeeded on a selected node without its tags': {
    job: { tags: { dc: 'dc1:3' } },
    steps: [
      { run: { n1: 'success', n2: 'failed', n3: 'failed' } },
      { online: ['n1', 'n2', 'n3', 'staging'] },
      { test: 'staging' },
      { rerunsOn: ['n2', 'n3'] },
    ],
  },
  'replaces an offline node with one on which the job has not succeeded': {
    job: { tags: { dc: 'dc1:3' } },
    steps: [
      { run: { n1: 'success', n2: 'failed', n3: 'failed' } },
      { rerunsOn: ['n2', 'n3'], ends: { n2: 'success', n3: 'lost' } },
      { online: ['n1', 'n2', 'n4'] },
      { rerunsOn: ['n4'], ends: { n4: 'success' } },
      { rerunRefused: 'is failing on no node' },
    ],
  },
  "doesn't replace an offline node if it is no longer known where the job has succeeded": {
    job: { tags: { dc: 'dc1:3' }, retention: { count: 1 } },
    steps: [
      { run: { n1: 'success', n2: 'failed', n3: 'failed' } },
      { rerunsOn: ['n2', 'n3'], ends: { n2: 'success', n3: 'lost' } },
      { online: ['n1', 'n2'] },
      { rerunsOn: ['n3'] },
    ],
  },
  'waits for a failed node that is offline, if the job needs each node': {
    job: {},
    steps: [
      { run: { n1: 'success', n2: 'failed', n3: 'failed', n4: 'success' } },
      { online: ['n1', 'n2', 'n4'] },
      { rerunsOn: ['n2', 'n3'], ends: { n2: 'success' } },
      { waitsFor: ['n3'] },
    ],
  },
  'is offered until it has succeeded on all nodes': {
    job: {},
    steps: [
      { run: { n1: 'success', n2: 'failed', n3: 'failed', n4: 'success' } },
      { offers: ['n2', 'n3'] },
      { rerunsOn: ['n2', 'n3'] },
      { offers: [] },
    ],
  },
  'is offered after a rerun has failed, but not for a test on a selected node': {
    job: {},
    steps: [
      { run: { n1: 'success', n2: 'failed', n3: 'failed', n4: 'success' } },
      { rerunsOn: ['n2', 'n3'], ends: { n2: 'failed', n3: 'success' } },
      { offers: ['n2'] },
      { test: 'n1' },
      { offers: [] },
      { rerunsOn: ['n2'], ends: { n2: 'success' } },
      { offers: [] },
    ],
  },
  'is not offered if the job runs on a single node': {
    job: { tags: { dc: 'dc1:1' } },
    steps: [{ run: { n1: 'failed' } }, { offers: [] }, { rerunsOn: ['any'] }],
  },
};

class World {
  readonly #api = new ApiHarness();
  readonly #job: object;

  constructor(job: object) {
    this.#api.state.adoptRules();
    this.#job = {
      name: 'upgrade',
      schedule: '@manually',
      executor: 'shell',
      executor_config: { command: 'x' },
      ...job,
    };
    this.#edit({});
    this.#setOnline(nodes);
  }

  take(step: Step): void {
    const { state } = this.#api;
    if ('run' in step) {
      state.run('upgrade', [...Object.keys(step.run), ...(step.leftOut ?? [])]);
      this.#end(step.run);
    } else if ('rerunsOn' in step) {
      expect(rerunFailedNodes(this.#api, 'upgrade')).toEqual(step.rerunsOn);
      if (step.ends !== undefined) this.#end(step.ends);
    } else if ('rerunRefused' in step) {
      expect(textOf(this.#rerun())).toContain(`job upgrade ${step.rerunRefused}`);
    } else if ('waitsFor' in step) {
      expect(state.reader.list('work').map(({ node }) => node)).toEqual(step.waitsFor);
    } else if ('offers' in step) {
      const [{ run }] = JSON.parse(textOf(this.#api.send('GET', '/v1/executions?job=upgrade')));
      const { failed_nodes: offered = [] } = JSON.parse(textOf(this.#api.send('GET', `/v1/runs/${run}`)));
      expect(offered).toEqual(step.offers);
    } else if ('stopsAfter' in step) {
      for (const { id, endedAtMs } of state.reader.list('reruns'))
        if (endedAtMs === null) state.apply({ type: 'stopRerun', id, nowNs: wallNsOf(state.nowMs) });
      this.#end(step.stopsAfter);
    } else if ('test' in step) {
      const { test: node, ...more } = step;
      this.#api.send('POST', '/v1/jobs/upgrade/run', { body: JSON.stringify({ node, ...more }) });
      this.#end({ [node]: 'success' });
    } else if ('lateSuccess' in step) {
      const lost = state.attemptsOfJob('upgrade').find(({ node }) => node === step.lateSuccess);
      state.finish(lost as AttemptRecord, 'success');
    } else if ('lostThenRepeated' in step) {
      const [first, second] = step.lostThenRepeated;
      state.run('upgrade', [first]);
      this.#end({ [first]: 'lost' });
      state.assignAll([second]);
      this.#end({ [second]: 'success' });
    } else if ('edit' in step) this.#edit(step.edit);
    else this.#setOnline(step.online);
  }

  #rerun = () => this.#api.send('POST', '/v1/jobs/upgrade/run-failed');

  #edit(changes: object): void {
    this.#api.send('POST', '/v1/jobs', { body: JSON.stringify({ ...this.#job, ...changes }) });
  }

  #setOnline(names: readonly string[]): void {
    this.#api.members = names.map((name) => {
      const tags = name === 'staging' ? { ...testMember.tags, dc: 'staging' } : testMember.tags;
      return { ...testMember, name: nodeName(name), tags };
    });
  }

  #end(ends: Ends): void {
    const { state } = this.#api;
    const running = state.running('upgrade');
    expect(running.map(({ node }) => node)).toEqual(Object.keys(ends));
    for (const attempt of running) state.finish(attempt, ends[attempt.node] ?? 'failed');
    // Deletes attempts that exceed the job's `retention`.
    state.apply({ type: 'prune', items: [{ job: jobName('upgrade'), endedBeforeMs: null }] });
  }
}

describe('a rerun on failed nodes', () => {
  it.each(Object.entries(cases))('%s', (_, { job, steps }) => {
    const world = new World(job);
    for (const step of steps) world.take(step);
  });
});

it('a rerun on failed nodes is offered again after it was stopped, even if it had only succeeded so far', () => {
  const world = new World({ rollout: { at_once: 1, stop_after: 1 } });
  world.take({ run: { n1: 'failed' }, leftOut: nodes.slice(1) });
  world.take({ rerunsOn: nodes });
  world.take({ stopsAfter: { n1: 'success' } });
  world.take({ offers: ['n2', 'n3', 'n4'] });
});
