import { attemptIdOf, type WallMs } from '../../../src/common/units.ts';
import { either, listOf, oneOf, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import type { RecentPage, RecentQuery } from '../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { awaitsNode } from '../../../src/state/runs/launch/launch-rules.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import type { AttemptRecord, RunNote, UnplacedWork } from '../../../src/state/runs/records.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import type { HeldRun } from '../../../src/state/runs/waiting/held-runs.ts';
import { timeOf, timeOfNs } from '../server/answers.ts';
import { page } from '../server/query.ts';
import { route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';
import { latenessMs } from './attempt-texts.ts';
import {
  explainedJson,
  heldLaunchSchema,
  lateLaunchSchema,
  lostLaunchSchema,
  notedLaunchSchema,
  queuedLaunchSchema,
} from './launch-schemas.ts';
import { runListLimits } from './limits.ts';
import { waitReasonOf } from './wait-reasons.ts';

const launchSchema = either(
  notedLaunchSchema,
  heldLaunchSchema,
  lostLaunchSchema,
  lateLaunchSchema,
  queuedLaunchSchema,
);
type Launch = ValueOf<typeof launchSchema>;

const listLaunches = route('GET /v1/launches', {
  id: 'getLaunches',
  summary: 'List runs that did not start, started late, or were lost.',
  access: 'viewer of the asked job',
  query: {
    state: {
      ...oneOf(['missed', 'skipped', 'held', 'lost', 'late', 'queued']),
      description: `Only runs in this state. Default: missed, skipped and held. A page has up to ${runListLimits.attemptsPerPage} entries.`,
    },
    job: { ...text, description: 'Only runs of this job.' },
    ...page,
  },
  answers: {
    200: [
      'The runs, newest first. With state=held or state=queued, they are sorted by due time.',
      listOf(launchSchema),
    ],
  },
  errors: ['query_invalid', 'job_not_found'],
  handle({ query }, services: Pick<Services, 'state' | 'activeWork' | 'nowMs'>) {
    const { state: reads, activeWork, nowMs } = services;
    const { state, _start: start = 0, _end } = query;
    const job = query.job === undefined ? null : findJobOrInstance(services, query.job).name;
    const asked = { job, start, end: _end ?? null };
    const pageOf = <One>(all: readonly One[]): RecentPage<One> => ({
      total: all.length,
      records: all.slice(start, _end),
    });
    return (respond) => {
      const answer = <One>({ total, records }: RecentPage<One>, json: (one: One) => Launch): void =>
        respond.answer(records.map(json), { total });
      if (state === undefined) findNotStarted(services, asked, (page) => answer(page, ({ json }) => json));
      else if (state === 'held') activeWork.unstarted(job, (held) => answer(pageOf(held), heldJson));
      else if (state === 'late') answer(reads.recentLates(asked), lateJson);
      else if (state === 'lost') answer(reads.recentLosses(asked), lossJson);
      else if (state !== 'queued') answer(reads.recentNotes(state, asked), noteJson);
      else
        activeWork.waiting(job, (work) => {
          const queued = work.filter(
            (each) => each.waits !== null || each.awaits !== undefined || awaitsNode(each, nowMs()),
          );
          answer(pageOf(queued), (each) => queuedJson(reads, each, nowMs()));
        });
    };
  },
});

/** Finds launches that did not start, most recent first. By default, at most 100 are listed. */
function findNotStarted(
  { state, activeWork }: Pick<Services, 'state' | 'activeWork'>,
  { job, start, end: given }: RecentQuery,
  done: (page: RecentPage<{ readonly json: Launch }>) => void,
): void {
  const end = Math.min(given ?? start + runListLimits.attemptsPerPage, runLimits.listedLaunches);
  activeWork.unstarted(job, (held) => {
    const missed = state.recentNotes('missed', { job, start: 0, end });
    const skipped = state.recentNotes('skipped', { job, start: 0, end });
    const rows = [
      ...held.map((run) => ({ atMs: run.dueAtMs, json: heldJson(run) })),
      ...[...missed.records, ...skipped.records].map((note) => ({ atMs: note.toMs, json: noteJson(note) })),
    ].sort((a, b) => b.atMs - a.atMs);
    done({ total: held.length + missed.total + skipped.total, records: rows.slice(start, end) });
  });
}

/** A waiting run, or one of its attempts. */
const queuedJson = (state: StateReads, work: UnplacedWork, nowMs: WallMs): Launch => ({
  job: work.job,
  state: 'queued',
  scheduled_at: timeOf(work.scheduledAtMs),
  attempt: work.attempt,
  run: runId(work.runStamp),
  node: work.node ?? undefined,
  since: timeOf(work.waits?.sinceMs ?? (work.dueAtMs > nowMs ? work.scheduledAtMs : work.dueAtMs)),
  reason: waitReasonOf(state, work, nowMs),
});

const heldJson = ({ job, dueAtMs, reason }: HeldRun): Launch => ({
  job,
  state: 'held',
  scheduled_at: timeOf(dueAtMs),
  reason,
});

const noteJson = (note: RunNote): Launch => ({ job: note.job, ...notedJson(note) });

/** Due times at which a job did not run. */
export const notedJson = (note: RunNote) => ({
  state: note.result,
  from: timeOf(note.fromMs),
  to: timeOf(note.toMs),
  count: note.count,
  reason: reasonText(note.reason),
  ...explainedJson(note.reason),
});

const startedJson = ({ stamp, runStamp, node, scheduledAtMs }: AttemptRecord) => ({
  execution: attemptIdOf(stamp, node),
  run: runId(runStamp),
  scheduled_at: timeOf(scheduledAtMs),
});

const lossJson = (record: AttemptRecord): Launch => ({ job: record.job, state: 'lost', ...startedJson(record) });

const lateJson = (record: AttemptRecord): Launch => ({
  job: record.job,
  state: 'late',
  ...startedJson(record),
  started_at: timeOfNs(record.startedAtNs),
  late_ms: latenessMs(record),
});

export const launchRoutes = [listLaunches];
