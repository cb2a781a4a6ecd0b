import { describe, expect, it } from 'vitest';
import { Nodes } from '../../../../../actors/dispatcher/core/nodes.ts';
import { RereadTags } from '../../../../../actors/scheduler/reread-tags.ts';
import { epoch, nodeName, wallMs } from '../../../../../src/common/units.ts';
import { jobLevel } from '../../../../../src/state/jobs/command-fields.ts';
import { isForWindows } from '../../../../../src/state/jobs/definition/shell-config.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import { oldestLevel, release013Level } from '../../../../../src/state/machine/command-levels.ts';
import { selectorOf } from '../../../../../src/state/nodes/node-selector.ts';
import { bindingOf, tagsWithName, workerOf } from '../../../../../src/state/nodes/targets.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

it.each([
  ['web or api:2', ['web', 'api'], false],
  ['except a or b', ['a', 'b'], true],
  ['big disk or ssd', ['big disk', 'ssd'], false],
  ['web OR api', ['web OR api'], false],
  ['web or ', ['web or '], false],
  ['except', ['except'], false],
  ['except ', ['except '], false],
  ['exceptional or not', ['exceptional', 'not'], false],
])('%j has the values %j', (role, values, isExclusion) => {
  expect(selectorOf({ role }).conditions).toMatchObject([{ values, isExclusion }]);
});

it('the instance for a node whose name looks like an exclusion only runs on this node', () => {
  const selector = selectorOf(bindingOf('except:a'));
  expect(['except:a', 'b'].map((name) => selector.matches(tagsWithName(name, {})))).toEqual([true, false]);
});

it('a job is only meant for Windows if each of its nodes has that system', () => {
  const systems = ['Windows:1', 'windows or linux', 'except windows'];
  expect(systems.map((os) => isForWindows({ tags: { os }, executorConfig: null }))).toEqual([true, false, false]);
});

it('only a job that names a single node keeps its slot while that node is cut off', () => {
  const state = new StateHarness();
  const kept = ['n0', 'n0:1', 'n0 or n1:1', 'n0 or n1', 'except n1'].map((node, at) => {
    state.setJob(`job${at}`, { concurrency: 'forbid', tags: { node } });
    state.launch(`job${at}`, 1_000);
    return state.running(`job${at}`).map(({ keepsSlot }) => keepsSlot === true);
  });
  expect(kept.flat()).toEqual([true, true, false, false, false]);
});

describe('while a server has the previous release', () => {
  it('jobs with the words are refused', () => {
    const state = new StateHarness();
    const levels = ['web:1', 'big disk', 'web or api', 'except web'].map((role) => {
      state.setJob('a', { tags: { role } });
      return jobLevel({ ...state.job('a'), id: '' });
    });
    expect(levels).toEqual([oldestLevel, oldestLevel, release013Level, release013Level]);
  });

  it('the leader takes the words of stored jobs literally', () => {
    const state = new StateHarness(undefined, oldestLevel);
    const nodes = new Nodes({ below: () => 0 }, state.reader);
    const workers = ['web', 'web or api', 'db'].map((role, at) => workerOf(nodeName(`n${at}`), epoch(1), { role }));
    for (const node of nodes.setWorkers(workers, [])) nodes.markReported(node);
    const chosen = () =>
      ['web or api', 'except web'].map((role) => nodes.choose({ role }, () => 0).map(({ node }) => node));
    expect(chosen()).toEqual([['n1'], []]);
    state.adoptRules();
    expect(chosen()).toEqual([
      ['n0', 'n1'],
      ['n1', 'n2'],
    ]);
  });

  it('a pause ignores alternatives, and any value of the tag `node` pins a job', () => {
    const state = new StateHarness(undefined, oldestLevel);
    state.setJob('a', { concurrency: 'forbid', tags: { role: 'web or api', node: 'n0 or n1' } });
    const selector = { ...everyJob, tags: { role: 'web' } };
    const period = { fromMs: state.nowMs, untilMs: wallMs(state.nowMs + 60_000) };
    const pause = { id: 'p', selector, reason: '', onResume: 'skip', by: '', ...period, isEnded: false } as const;
    state.apply({ type: 'pauseSchedules', pause });
    state.launch('a', 1_000);
    expect(state.running('a')).toMatchObject([{ keepsSlot: true }]);
    state.finishAll('a');
    state.adoptRules();
    state.launch('a', 2_000);
    expect(state.running('a')).toEqual([]);
  });

  it.each([
    [oldestLevel, ['job0', 'job999']],
    [release013Level, []],
  ])('a leader with the rules of level %i logs the stored jobs %j', (level, expected) => {
    const state = new StateHarness(undefined, level);
    for (let at = 0; at <= 1_000; at += 1)
      state.setJob(`job${at}`, { tags: { role: at % 999 === 0 ? 'web or api' : 'web' } });
    const logged: unknown[] = [];
    const check = new RereadTags((_, { job }) => logged.push(job), state.reader);
    check.check();
    state.adoptRules();
    while (Number.isFinite(check.nextInMs())) check.check();
    check.check();
    expect(logged).toEqual(expected);
  });
});
