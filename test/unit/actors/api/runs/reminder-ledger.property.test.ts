import { beforeAll, expect, it } from 'vitest';
import type { Stamp } from '../../../../../src/common/units.ts';
import type { Change } from '../../../../../src/state/machine/changes.ts';
import { commandLevel } from '../../../../../src/state/machine/command-levels.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { planStates } from '../../../../../src/state/runs/planned/plan-state.ts';
import { limits } from '../../../../../src/state/runs/planned/sweep-plans.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { sampleOf } from '../../../../support/sample.ts';
import { PlanHistory } from '../../../../support/state/plan-history.ts';

const first = Number(process.env.SIM_SEED ?? 1);
const seeds = sampleOf(
  Array.from({ length: Number(process.env.SIM_SEEDS ?? 10) }, (_, at) => first + at),
  2,
);
const DAY_MS = 86_400_000;

beforeAll(() => {
  // So that six keys need several steps of a sweep.
  const original = { ...limits };
  Object.assign(limits, { plansPerSweep: 4 });
  return () => void Object.assign(limits, original);
});

interface Shown {
  readonly id: string;
  readonly at: string;
  readonly phase: string;
  readonly result?: string;
  readonly attempts?: number;
  readonly cursor: string;
}

/** What has happened to a key since it was last planned, as its application and the operators have seen it. */
interface Entry {
  readonly atMs: number;
  readonly running: Set<string>;
  /** The attempts of the latest run that has made any. */
  latest: { readonly runStamp: Stamp; attempts: number } | null;
  hasSuccess: boolean;
  isCancelled: boolean;
  /** A lost attempt may still succeed or fail, and then corrects its run. */
  hasLoss: boolean;
}

/** Keeps a ledger from the requests and the calls alone. */
class Witness {
  readonly entries = new Map<string, Entry>();
  readonly #runs = new Map<Stamp, Entry | undefined>();
  readonly #stopped = new Set<Stamp>();
  #isHeld = false;

  requested(command: Command, shown: readonly Shown[]): void {
    if (command.type === 'setPlannedRun') this.#planned(command.run.id, command.run.atMs, shown);
    else if (command.type === 'cancelPlannedRun') this.#cancelled((key) => key === command.id);
    else if (command.type === 'cancelPlannedRuns') this.#cancelled((key) => command.ids.includes(key));
    else if (command.type === 'cancelPrefix') this.#cancelled((key) => key.startsWith(command.prefix));
    else if (command.type === 'stopRun') this.#stopped.add(command.runStamp);
    else if (command.type === 'stopJob') for (const runStamp of this.#runs.keys()) this.#stopped.add(runStamp);
    else if (command.type === 'pauseSchedules') this.#isHeld = true;
    else if (command.type === 'resumeSchedules') this.#isHeld = false;
  }

  changed(change: Change, about: string): void {
    if (change.type === 'launchBegan') this.#runs.set(change.runStamp, this.entries.get(change.planKey ?? ''));
    if (change.type === 'attemptOpened') this.#called(change.start, about);
    if (change.type !== 'attemptEnded' && change.type !== 'attemptDropped') return;
    for (const entry of this.entries.values()) {
      const wasRunning = entry.running.delete(change.id);
      entry.hasSuccess ||= wasRunning && change.type === 'attemptEnded' && change.outcome === 'success';
      entry.hasLoss ||= wasRunning && (change.type === 'attemptDropped' || change.outcome === 'lost');
    }
  }

  #planned(key: string, atMs: number, shown: readonly Shown[]): void {
    const response = shown.find(({ id }) => id === key);
    if (response?.phase !== 'planned' || Date.parse(response.at) !== atMs) return;
    const running = new Set<string>();
    this.entries.set(key, { atMs, running, latest: null, hasSuccess: false, isCancelled: false, hasLoss: false });
  }

  #cancelled(isMeant: (key: string) => boolean): void {
    for (const [key, entry] of this.entries) entry.isCancelled ||= isMeant(key);
  }

  #called({ id, runStamp, attempt }: Extract<Change, { type: 'attemptOpened' }>['start'], about: string): void {
    const entry = this.#runs.get(runStamp);
    if (entry === undefined) return;
    const isOnFurtherNode = attempt === 1 && entry.latest?.runStamp === runStamp;
    const bans = { cancelled: entry.isCancelled, stopped: this.#stopped.has(runStamp) && !entry.hasLoss };
    expect({ ...bans, held: this.#isHeld && !isOnFurtherNode }, `a call ${about}`).toEqual({
      cancelled: false,
      stopped: false,
      held: false,
    });
    const before = entry.latest?.runStamp === runStamp ? entry.latest.attempts : 0;
    entry.latest = { runStamp, attempts: Math.max(before, attempt) };
    entry.running.add(id);
  }
}

function listAll(api: ApiHarness, job: string, phase: string): readonly Shown[] {
  const runs: Shown[] = [];
  for (let after = ''; ; ) {
    const answer = api.send('GET', `/v1/jobs/${job}/planned-runs?phase=${phase}&_end=4&after=${after}`);
    const page: readonly Shown[] = answer.status === 404 ? [] : JSON.parse(textOf(answer));
    runs.push(...page);
    const last = page[3];
    if (last === undefined) return runs;
    after = last.cursor;
  }
}

function checkEntry(entry: Entry, shown: Shown | undefined, nowMs: number, about: string): void {
  if (shown === undefined) {
    expect(nowMs - entry.atMs, `${about} has expired`).toBeGreaterThan(DAY_MS / 2);
    return;
  }
  expect(Date.parse(shown.at), `the time of ${about}`).toBe(entry.atMs);
  expect(shown.phase === 'running', `${about} is ${shown.phase}`).toBe(entry.running.size > 0);
  if (entry.hasLoss) return;
  expect(shown.attempts, `the attempts of ${about}`).toBe(entry.latest?.attempts);
  if (shown.result === 'succeeded') expect(entry.hasSuccess, `${about} is called succeeded`).toBe(true);
}

it.each(seeds)('the lists by phase agree with the requests and the calls (seed %i)', (seed) => {
  const history = new PlanHistory(seed, commandLevel);
  let api = new ApiHarness(false, history.state);
  let witness = new Witness();
  history.afterCommand = (command, result, changes) => {
    const { state, job } = history;
    // After a restore, an application sends its changes again.
    if (api.state !== state) [api, witness] = [new ApiHarness(false, state), new Witness()];
    const about = `after command ${history.entries.length} (${command.type})`;
    const all = listAll(api, job, 'all');
    if (result.type !== 'refused') witness.requested(command, all);
    for (const change of changes) witness.changed(change, about);
    if (state.reader.job(job) === undefined) return;
    for (const [key, entry] of witness.entries) {
      const shown = all.find(({ id }) => id === key);
      checkEntry(entry, shown, state.nowMs, `${key} ${about}`);
    }
    const idsOf = (runs: readonly Shown[]) => runs.map(({ id }) => id).sort();
    for (const phase of planStates)
      expect(idsOf(listAll(api, job, phase)), `${phase} ${about}`).toEqual(
        idsOf(all.filter((run) => run.phase === phase)),
      );
  };
  history.play(200).calmDown();
});
