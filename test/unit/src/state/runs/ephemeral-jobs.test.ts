import { describe, expect, it } from 'vitest';
import { jobName } from '../../../../../src/common/units.ts';
import { StateHarness, submitted } from '../../../../support/state/state-harness.ts';

const today = { ephemeral: true, retries: 2, schedule: '@at 2030-01-01T10:00:00Z' };
const tomorrow = { ...today, schedule: '@at 2030-01-02T10:00:00Z' };

function duringCall(): StateHarness {
  const state = new StateHarness();
  state.setJob('reminder', today);
  state.launch('reminder', 1_000);
  return state;
}

function endCall(state: StateHarness, outcome: 'success' | 'failed'): void {
  state.finish(state.running('reminder')[0] ?? expect.fail('no call is running'), outcome);
}

const exists = (state: StateHarness): boolean => state.reader.job('reminder') !== undefined;

const changes: Readonly<Record<string, (state: StateHarness) => void>> = {
  moved: (state) => state.setJob('reminder', tomorrow),
  'deleted and created again': (state) => {
    state.apply({ type: 'deleteJob', name: jobName('reminder'), running: 'kept' });
    state.setJob('reminder', today);
  },
};

describe.each(Object.entries(changes))('an ephemeral job that is %s during its call', (_, change) => {
  it('is only deleted after the run at its new time', () => {
    const state = duringCall();
    change(state);
    endCall(state, 'success');
    expect(exists(state)).toBe(true);
    state.launch('reminder', 86_400_000);
    endCall(state, 'success');
    expect(exists(state)).toBe(false);
  });

  it('does not retry that call with its new settings', () => {
    const state = duringCall();
    change(state);
    endCall(state, 'failed');
    expect([state.assignAll(), state.job('reminder').openRuns]).toEqual([0, 0]);
  });
});

it('moving an ephemeral job drops its waiting retry, but changing its text does not', () => {
  const state = duringCall();
  endCall(state, 'failed');
  state.setJob('reminder', { ...today, displayname: 'corrected' });
  expect(state.reader.list('work')).toHaveLength(1);
  state.setJob('reminder', tomorrow);
  expect([state.reader.list('work'), state.job('reminder').openRuns]).toEqual([[], 0]);
});

it('an ephemeral job that is moved away and back during its call is deleted', () => {
  const state = duringCall();
  state.setJob('reminder', tomorrow);
  state.setJob('reminder', today);
  endCall(state, 'success');
  expect(exists(state)).toBe(false);
});

it('an ordinary job that is moved keeps its retry', () => {
  const state = new StateHarness();
  state.setJob('reminder', { ...today, ephemeral: false });
  state.launch('reminder', 1_000);
  endCall(state, 'failed');
  state.setJob('reminder', { ...tomorrow, ephemeral: false });
  expect(state.assignAll()).toBe(1);
});

it("an application's ephemeral jobs take few records of the audit log, but hide no change of another job", () => {
  const state = new StateHarness();
  const by = { who: 'shop', from: '127.0.0.1', atMs: state.nowMs };
  const save = (name: string, ephemeral: boolean) =>
    state.apply({ type: 'setJob', by, nowMs: state.nowMs, job: submitted(name, { ephemeral }), next: null });
  const remove = (name: string) => state.apply({ type: 'deleteJob', by, name: jobName(name) });
  for (let at = 0; at < 30; at += 1) {
    save('reminder', true);
    remove('reminder');
  }
  save('backup', false);
  save('backup', true);
  save('backup', false);
  remove('backup');
  const recorded = state.reader.list('audit').map(({ about }) => about);
  expect(recorded).toEqual([...Array(20).fill('reminder'), ...Array(4).fill('backup')]);
  expect(state.changesOf('audited')).toHaveLength(64);
});
