import type { ActionName } from './actions.ts';
import type { Cell } from './cells.ts';
import type { KindName } from './kinds.ts';
import type { Fate, PartState, Phase, Situation } from './terms.ts';

/** Cells that differ from the expectation of their action, because the manual says so. */
export interface Deviation {
  readonly actions: readonly ActionName[];
  readonly kinds: readonly KindName[];
  /** By default, all phases. */
  readonly phases?: readonly Phase[];
  readonly situation?: Situation;
  /** What becomes of the parts in these states instead. */
  readonly fates?: Readonly<Partial<Record<PartState, Fate>>>;
  readonly isRefused?: true;
  /** A file in `docs`, and its words. Links are quoted without their targets. */
  readonly page: string;
  readonly quote: string;
}

const stops = ['stop', 'stop --waiting'] as const;
const pauses = ['pause', 'pause --no-hold-planned', 'pause --on-resume skip', 'stop --waiting during a pause'] as const;
const plannedRuns = ['planned runs', 'planned runs without a node', 'repeated planned runs'] as const;
const manualRuns = [
  'a manual run',
  'a queued run',
  'a queued run without a node',
  'a manual run on all nodes',
  'a manual run with per_node',
] as const;

const heldByLaterPause = {
  page: 'reference/pauses.md',
  quote: 'and is queued, or waits for its hours or its turn | It waits for the end of the pause',
};

/** The first one that names the state of a part applies. */
export const deviations: readonly Deviation[] = [
  {
    actions: ['dismiss'],
    kinds: ['repeated planned runs'],
    fates: { waiting: 'dropped', sleeping: 'dropped' },
    page: 'api/reruns.md',
    quote: 'A run is cancelled or dismissed before its turn | It counts as `cancelled`',
  },
  {
    actions: ['delete'],
    kinds: ['repeated planned runs'],
    fates: { waiting: 'listed', sleeping: 'listed' },
    page: 'api/reruns.md',
    quote: 'A step is cancelled if its job was deleted or disabled in the meantime',
  },
  {
    actions: ['stop'],
    kinds: [...plannedRuns],
    phases: ['running'],
    fates: { waiting: 'done' },
    page: 'reference/stopped-runs.md',
    quote: 'Without `--waiting`, other waiting runs and the later steps of a rerun still start',
  },
  {
    actions: ['stop'],
    kinds: ['a backfill'],
    fates: { 'later step': 'done' },
    page: 'reference/stopped-runs.md',
    quote: 'Without `--waiting`, other waiting runs and the later steps of a rerun still start',
  },
  {
    actions: stops,
    kinds: ['a delivery', ...plannedRuns],
    fates: { waiting: 'listed', running: 'listed' },
    page: 'reference/stopped-runs.md',
    quote: 'A run that you stop is listed as not done if a webhook started it, if it is a planned run',
  },
  {
    actions: ['stop --waiting during a pause'],
    kinds: ['a delivery', ...plannedRuns, 'a step of a chain'],
    fates: { upcoming: 'listed' },
    page: 'guide/stop-a-job.md',
    quote: 'Webhook deliveries, planned runs and steps of a chain that you stop are listed as not done',
  },
  {
    actions: stops,
    // The job of the backfill is daily, and uses the date of its run.
    kinds: ['a due time that counts', 'a backfill'],
    fates: { waiting: 'listed', running: 'listed' },
    page: 'reference/retries.md',
    quote: 'These runs are then listed as not done too: - runs that you have stopped',
  },
  {
    actions: ['stop --waiting during a pause'],
    kinds: ['a due time that counts'],
    fates: { upcoming: 'listed' },
    page: 'reference/retries.md',
    quote: 'These runs are then listed as not done too: - runs that you have stopped',
  },
  {
    actions: stops,
    kinds: ['a step of a chain'],
    fates: { waiting: 'listed', running: 'listed' },
    page: 'reference/stopped-runs.md',
    quote: 'or if its job runs before or after another job',
  },
  {
    actions: stops,
    kinds: ['a rollout'],
    phases: ['sleeping'],
    fates: { waiting: 'listed' },
    page: 'reference/work-that-is-not-done.md',
    quote:
      'Carillon tracks work separately for each due time, request or delivery, and for each node if the job runs on all matching nodes',
  },
  {
    actions: [...stops, 'skip'],
    kinds: ['a heartbeat'],
    fates: { upcoming: 'done', waiting: 'done', running: 'done' },
    page: 'api/jobs.md',
    quote: 'the job runs elsewhere: at each due time, Carillon expects a ping instead of starting something',
  },
  {
    actions: pauses,
    kinds: ['a rollout', 'a manual run on all nodes'],
    phases: ['running', 'sleeping'],
    fates: { waiting: 'done' },
    page: 'reference/pauses.md',
    quote: 'A run that has started | It continues',
  },
  {
    actions: pauses,
    kinds: manualRuns,
    fates: { waiting: 'held' },
    ...heldByLaterPause,
  },
  {
    actions: pauses,
    kinds: ['a backfill'],
    phases: ['waiting', 'running', 'sleeping'],
    fates: { waiting: 'held', 'later step': 'held' },
    ...heldByLaterPause,
  },
  {
    actions: pauses,
    kinds: [...manualRuns, 'a backfill'],
    fates: { upcoming: 'done', waiting: 'done', 'later step': 'done' },
    page: 'reference/pauses.md',
    quote: 'A manual run, a rerun or a backfill | It starts',
  },
  {
    actions: ['pause --no-hold-planned'],
    kinds: [...plannedRuns],
    fates: { upcoming: 'done', waiting: 'done' },
    page: 'reference/pauses.md',
    quote: 'With `--no-hold-planned` (`"hold_planned": false`), it starts',
  },
  {
    actions: [...pauses, 'skip the run after a pause'],
    kinds: ['a heartbeat'],
    fates: { upcoming: 'done', waiting: 'done' },
    page: 'reference/pings-and-webhooks.md',
    quote: 'Pings for a paused time are recorded, without an alert',
  },
  {
    actions: ['pause'],
    kinds: [...plannedRuns],
    fates: { sleeping: 'held' },
    page: 'reference/pauses.md',
    quote: 'A planned run, or its retry | It is accepted, and waits',
  },
  {
    actions: ['pause --on-resume skip'],
    kinds: [...plannedRuns],
    fates: { upcoming: 'listed', waiting: 'listed', sleeping: 'listed' },
    page: 'reference/pauses.md',
    quote: 'Only with both `--hold-planned` and `--on-resume skip`, they are listed as not done instead',
  },
  {
    actions: ['pause --on-resume skip'],
    kinds: ['a delivery'],
    fates: { upcoming: 'listed', waiting: 'listed' },
    page: 'reference/pauses.md',
    quote: 'None starts, and none is listed | They are listed as not done',
  },
  {
    actions: ['resume after failures'],
    kinds: ['a backfill'],
    isRefused: true,
    page: 'reference/parameters.md',
    quote: "Failures for earlier days don't count for `pause_after_failures`",
  },
  {
    actions: ['disable'],
    kinds: ['a rollout', 'a manual run on all nodes'],
    phases: ['running', 'sleeping'],
    fates: { waiting: 'listed' },
    page: 'reference/concurrency.md',
    quote: 'If it has already run on some of its nodes, the status of this run is `partially_failed`',
  },
  {
    actions: ['delete'],
    kinds: ['a due time that counts'],
    fates: { upcoming: 'listed' },
    page: 'reference/work-that-is-not-done.md',
    quote: 'After an undo, a job with `latest_only: false` also lists the due times and cycles in between',
  },
  {
    actions: ['disable'],
    kinds: ['a delivery', ...manualRuns],
    fates: { waiting: 'listed' },
    page: 'reference/concurrency.md',
    quote: 'Its waiting deliveries and manual runs are listed as not done',
  },
  {
    actions: ['disable'],
    kinds: [...plannedRuns],
    fates: { upcoming: 'listed', waiting: 'listed' },
    page: 'reference/planned-runs.md',
    quote: 'The job is disabled | Planned runs that become due are listed as not done',
  },
  {
    actions: ['delete', 'restore'],
    kinds: ['a heartbeat'],
    fates: { waiting: 'listed' },
    page: 'reference/pings-and-webhooks.md',
    quote: 'a ping that was already due is still expected',
  },
  {
    actions: ['repeat'],
    kinds: ['a heartbeat'],
    fates: { 'not done': 'listed' },
    page: 'api/jobs.md',
    quote: 'Carillon expects a ping instead of starting something',
  },
  {
    actions: ['rename'],
    kinds: ['per_node', 'a manual run with per_node'],
    isRefused: true,
    page: 'reference/per-node-jobs.md',
    quote: "Such a job can't be renamed",
  },
  {
    actions: ['delete'],
    kinds: [...plannedRuns],
    fates: { upcoming: 'held', waiting: 'held', sleeping: 'held' },
    page: 'reference/planned-runs.md',
    quote: 'They wait. After an undone deletion, runs that are up to an hour late start',
  },
  {
    actions: ['delete'],
    kinds: ['a backfill'],
    fates: { 'later step': 'dropped' },
    page: 'api/reruns.md',
    quote: 'A step is cancelled if its job was deleted or disabled in the meantime',
  },
  {
    actions: ['delete'],
    kinds: ['a heartbeat'],
    fates: { running: 'listed' },
    page: 'reference/pings-and-webhooks.md',
    quote: 'A start without an end is lost',
  },
  {
    actions: ['restore'],
    kinds: ['a backfill'],
    fates: { 'later step': 'dropped' },
    page: 'api/backup.md',
    quote: "A backup doesn't contain: - unfinished reruns",
  },
];

export const deviationsOf = ({ action, kind, phase, situation }: Cell): readonly Deviation[] =>
  deviations.filter(
    (one) =>
      one.actions.includes(action) &&
      one.kinds.includes(kind) &&
      (one.phases?.includes(phase) ?? true) &&
      (one.situation ?? situation) === situation,
  );
