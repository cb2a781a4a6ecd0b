import { epoch, jobName, nodeName, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { everyJob } from '../../../src/state/jobs/job-selector.ts';
import { oldestLevel } from '../../../src/state/machine/command-levels.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../src/state/machine/log-entries.ts';
import { stepOfListed } from '../../../src/state/reruns/listed-step.ts';
import { notDoneRuns } from '../../../src/state/runs/not-done/not-done-reads.ts';
import { finishItem, StateHarness, submitted, T0 } from '../../support/state/state-harness.ts';
import type { Entries } from './replica.ts';

/** More are due than a job can open, so that the last ones wait in their own records. */
const DUE_RUNS = 1_010;
const HOUR_MS = 3_600_000;
export const remind = jobName('remind');

/** The keys that are still to be sent, and those that are not done. With a short retention, only the last retry stays open. */
export const unsentKeys = [
  'later',
  'asleep-1',
  'asleep-2',
  'asleep-3',
  ...Array.from({ length: DUE_RUNS }, (_, at) => `due-${at}`),
];
export const undoneKeys = ['failed-1', 'failed-2'];
/** A rerun is calling the first one, and hasn't reached the second. */
export const repeatedKeys = ['again-1', 'again-2'];

/** Returns a log of the previous release after which a job has planned runs in each state, also one that is running. */
export function logWithPlansInEachState(): Entries {
  const state = new StateHarness(undefined, oldestLevel);
  const node = nodeName('n0');
  const entries: Uint8Array[] = [];
  const apply = (command: Command): void => {
    entries.push(encodeEntry({ node, actor: 'api', epoch: 1, sequence: entries.length + 1 }, command));
    state.apply(command);
    state.nowMs = wallMs(state.nowMs + 1);
  };
  const save = (retries: number): void => {
    const job = submitted(remind, { schedule: '@manually', retries, retention: { count: 1, age: null } });
    apply({ type: 'setJob', nowMs: state.nowMs, job, next: null });
  };
  const plan = (id: string, inMs = 0) => {
    const ref = { job: remind, id, atMs: wallMs(state.nowMs + inMs) };
    apply({ type: 'planRun', run: { ...ref, input: null, by: '', failure: '' }, hasKey: true });
    return ref;
  };
  const open = (ids: readonly string[]): void => {
    const runs = ids.map((id) => plan(id));
    apply({ type: 'startPlannedRuns', nowNs: wallNsOf(state.nowMs), runs });
  };
  const start = (id: string): void => {
    open([id]);
    assign();
  };
  const assign = (): void => {
    const due = state.reader.list('work').filter(({ attempt }) => attempt === 1);
    const items = due.map(({ job, stamp }) => ({ job, stamp, targets: [{ node, epoch: epoch(1) }] }));
    apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
  };
  const send = (id: string, outcome: 'success' | 'failed'): void => {
    start(id);
    const retryAtMs = wallMs(state.nowMs + HOUR_MS);
    const items = state
      .running(remind)
      .map((attempt) => ({ ...finishItem(attempt, outcome, '', state.nowMs), retryAtMs }));
    apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
  };
  apply({ type: 'adoptRules', level: oldestLevel });
  save(0);
  send('sent', 'success');
  for (const id of [...undoneKeys, ...repeatedKeys]) send(id, 'failed');
  save(1);
  for (const id of unsentKeys.filter((key) => key.startsWith('asleep'))) send(id, 'failed');
  start('running');
  const repeated = notDoneRuns(state.reader, remind).filter(({ purpose }) => purpose.key?.startsWith('again'));
  const steps = repeated.map((listed) => ({ ...stepOfListed(listed), after: [] }));
  const request = { fromMs: T0, toMs: T0, causes: [], selector: everyJob, skipsRecovered: false };
  apply({ type: 'startRerun', nowNs: wallNsOf(state.nowMs), plan: 'x', who: 'ann', request, atOnce: 1, steps });
  assign();
  plan('later', HOUR_MS);
  apply({ type: 'cancelPlannedRun', ...plan('cancelled', HOUR_MS) });
  open(unsentKeys.filter((key) => key.startsWith('due')));
  return entries;
}
