import { count, later, listOf, oneOf, record, type Static, sortedStringMap, text } from '../../encoding/shapes.ts';
import { job, wallMs, wallNs } from '../machine/command-fields.ts';
import { runInput } from '../runs/records.ts';
import { furtherLists, plannedStep, rerunRequest } from './records.ts';

export const backfillFields = record({
  nowNs: wallNs,
  name: job,
  /** Due times in the past, in the order in which they will run. */
  dueTimes: listOf(wallMs),
  /** Maximum number of concurrent runs. */
  atOnce: count(),
  input: later(runInput),
  /** Parameters of each run that differ from `input`, in the order of `dueTimes`. */
  ownParams: later(listOf(sortedStringMap)),
  /** For each due time, the time until the job is due again. */
  gapsMs: later(listOf(count())),
  /** The same for the time since it was due before. */
  gapsBeforeMs: later(listOf(count())),
});
export type StartBackfill = Static<typeof backfillFields>;

export const startRerunFields = record({
  nowNs: wallNs,
  plan: text(),
  who: text(),
  request: rerunRequest,
  /** Maximum number of concurrent steps. */
  atOnce: count(),
  steps: listOf(plannedStep),
  /** Set if earlier commands have stored the first steps: their number, and the jobs of all steps for the audit log. */
  draft: later(record({ steps: count(), jobs: text() })),
  /** Undefined for the kind `rerun`. */
  kind: later(oneOf('failed_nodes')),
  further: later(furtherLists),
  permission: later(oneOf('anyway')),
  /** See `Rerun`. A server of the previous release ignores it, as all do until the cluster has adopted the rules for turns. */
  cyclesAtOnce: later(count()),
});
export type StartRerun = Static<typeof startRerunFields>;

/** `first`: the position of the first of these steps in the plan. */
export const draftRerunFields = record({ plan: text(), first: count(), steps: listOf(plannedStep) });
export type DraftRerun = Static<typeof draftRerunFields>;

export const stopRerunFields = record({ nowNs: wallNs, id: count() });
export type StopRerun = Static<typeof stopRerunFields>;
