import { executionId, instantOfNs, type WallMs } from '../../../src/common/units.ts';
import { listOf, oneOf, text } from '../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { jsonString } from '../../../src/encoding/json-writer.ts';
import { latenessNs, type RecentPage, type RecentQuery } from '../../../src/state/machine/reads.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { describeNoteReason } from '../../../src/state/runs/note-reasons.ts';
import type { ExecutionRecord, RunNote, UnplacedWork } from '../../../src/state/runs/records.ts';
import { resultOfNote } from '../../../src/state/runs/run-results.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { timeJson } from '../server/answers.ts';
import type { Call } from '../server/call.ts';
import { page } from '../server/query.ts';
import { route } from '../server/route.ts';
import { findJob, type Services } from '../server/services.ts';
import {
  heldLaunchSchema,
  lateLaunchSchema,
  lostLaunchSchema,
  notedLaunchSchema,
  queuedLaunchSchema,
} from './launch-schemas.ts';
import { runListLimits } from './limits.ts';
import { awaitsNode, type HeldRun } from './running.ts';
import { waitReasonOf } from './wait-reasons.ts';

const listLaunches = route('GET /v1/launches', {
  id: 'getLaunches',
  summary: 'List runs that did not start, started late, or were lost.',
  access: 'viewer of the asked job',
  isQueryStrict: true,
  query: {
    state: {
      ...oneOf(['missed', 'skipped', 'held', 'lost', 'late', 'queued']),
      description: `Only runs in this state. Default: missed, skipped and held. A page has up to ${runListLimits.executionsPerPage} entries.`,
    },
    job: { ...text, description: 'Only runs of this job.' },
    ...page,
  },
  answers: {
    200: [
      'The runs, newest first. With state=held or state=queued, they are sorted by due time.',
      listOf({
        oneOf: [notedLaunchSchema, heldLaunchSchema, lostLaunchSchema, lateLaunchSchema, queuedLaunchSchema],
      }),
    ],
  },
  errors: ['query_invalid', 'job_not_found'],
  handle({ query, call }, services: Pick<Services, 'state' | 'activeWork' | 'nowMs'>) {
    const { state: reads, activeWork, nowMs } = services;
    const { state, _start: start = 0, _end } = query;
    const job = query.job === undefined ? null : findJob(services, query.job).name;
    const asked = { job, start, end: _end ?? null };
    const answer = <One>({ total, records }: RecentPage<One>, json: (one: One) => string): void =>
      call.list(records.map(json), total);
    const pageOf = <One>(all: readonly One[]): RecentPage<One> => ({
      total: all.length,
      records: all.slice(start, _end),
    });
    return () => {
      if (state === undefined) listNotStarted(call, services, asked);
      else if (state === 'held') activeWork.unstarted(job, (held) => answer(pageOf(held), heldJson));
      else if (state === 'late') answer(reads.recentLates(asked), lateJson);
      else if (state === 'lost') answer(reads.recentLosses(asked), lossJson);
      else if (state !== 'queued') answer(reads.recentNotes(state, asked), noteJson);
      else
        activeWork.waiting(job, (work) => {
          const queued = work.filter((each) => each.waits !== null || awaitsNode(each, nowMs()));
          answer(pageOf(queued), (each) => queuedJson(each, nowMs()));
        });
    };
  },
});

/** Responds with launches that did not start, most recent first. By default, at most 100 are listed. */
function listNotStarted(
  call: Call,
  { state, activeWork }: Pick<Services, 'state' | 'activeWork'>,
  { job, start, end: given }: RecentQuery,
): void {
  const end = Math.min(given ?? start + runListLimits.executionsPerPage, runLimits.listedLaunches);
  activeWork.unstarted(job, (held) => {
    const [missed, skipped] = (['missed', 'skipped'] as const).map((kind) =>
      state.recentNotes(kind, { job, start: 0, end }),
    );
    const notes = [...(missed?.records ?? []), ...(skipped?.records ?? [])];
    const rows = [
      ...held.map((run) => ({ atMs: run.dueAtMs, text: heldJson(run) })),
      ...notes.map((note) => ({ atMs: note.toMs, text: noteJson(note) })),
    ].sort((a, b) => b.atMs - a.atMs);
    const total = held.length + (missed?.total ?? 0) + (skipped?.total ?? 0);
    call.list(
      rows.slice(start, end).map(({ text }) => text),
      total,
    );
  });
}

/** A waiting run, or one of its executions. */
function queuedJson(work: UnplacedWork, nowMs: WallMs): string {
  const { job, scheduledAtMs, dueAtMs, node, attempt, waits } = work;
  const where = node === null ? '' : `,"node":${jsonString(node)}`;
  const why = `,"since":${timeJson(waits?.sinceMs ?? dueAtMs)},"reason":${jsonString(waitReasonOf(work, nowMs))}`;
  return `{"job":${jsonString(job)},"state":"queued","scheduled_at":${timeJson(scheduledAtMs)},"attempt":${attempt},"run":"${runId(work.runStamp)}"${where}${why}}`;
}

const heldJson = ({ job, dueAtMs, reason }: HeldRun): string =>
  `{"job":${jsonString(job)},"state":"held","scheduled_at":${timeJson(dueAtMs)},"reason":${jsonString(reason)}}`;

const noteJson = (note: RunNote): string => `{"job":${jsonString(note.job)}${noteMembers(note)}}`;

/** Due times at which a job did not run, as JSON members with a comma in front of each. */
export const noteMembers = ({ kind, fromMs, toMs, count, reason }: RunNote): string =>
  `,"state":"${resultOfNote({ kind, reason })}","from":${timeJson(fromMs)},"to":${timeJson(toMs)}` +
  `,"count":${count},"reason":${jsonString(describeNoteReason(reason))}`;

const lossJson = ({ job, stamp, runStamp, node, scheduledAtMs }: ExecutionRecord): string =>
  `{"job":${jsonString(job)},"state":"lost","execution":${jsonString(executionId(stamp, node))},"run":"${runId(runStamp)}"` +
  `,"scheduled_at":${timeJson(scheduledAtMs)}}`;

const lateJson = (record: ExecutionRecord): string =>
  `{"job":${jsonString(record.job)},"state":"late","execution":${jsonString(executionId(record.stamp, record.node))}` +
  `,"run":"${runId(record.runStamp)}","scheduled_at":${timeJson(record.scheduledAtMs)},"started_at":"${formatInstant(instantOfNs(record.startedAtNs))}"` +
  `,"late_ms":${latenessNs(record) / 1_000_000n}}`;

export const launchRoutes = [listLaunches];
