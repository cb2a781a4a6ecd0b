import { expect, it } from 'vitest';
import { isForWindows } from '../../../../../src/state/jobs/definition/shell-config.ts';
import { selectorOf } from '../../../../../src/state/nodes/node-selector.ts';
import { bindingOf, tagsWithName } from '../../../../../src/state/nodes/targets.ts';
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
