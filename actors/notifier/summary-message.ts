import { attemptIdOf, type JobName, type WallMs, wallMsOf } from '../../src/common/units.ts';
import { pageOfProblem } from '../../src/notifications/problem-titles.ts';
import type { GroupedJob, JobGroup } from '../../src/notifications/reported-problems.ts';
import type { RunSummaryMessage } from '../../src/notifications/run-summary.ts';
import { onNodeOf } from '../../src/state/inbound/records.ts';
import type { AttemptRecord } from '../../src/state/runs/records.ts';
import type { Period } from '../../src/state/runs/report/due-times.ts';
import type { RunReport, StepTotals } from '../../src/state/runs/report/report.ts';
import type { HeldRun } from '../../src/state/runs/waiting/held-runs.ts';
import { formatDuration, type LocalTimes } from '../../src/state/schedules/local-time.ts';

export interface OpenProblem {
  readonly id: string;
  readonly title: string;
  readonly sinceMs: WallMs;
  readonly jobs: readonly JobName[];
  /** Number of these jobs that `pause_after_failures` has paused. */
  readonly paused: number;
  readonly acknowledgedBy: string | null;
}

export interface SummaryFacts extends Period {
  readonly owner: string;
  readonly problems: readonly OpenProblem[];
  readonly report: Pick<RunReport, 'jobs' | 'steps' | 'notDone'> & { readonly groups: readonly JobGroup[] };
  /** The runs that are running now, longest first. */
  readonly running: readonly AttemptRecord[];
  /** The runs that are due but have not started. */
  readonly held: readonly HeldRun[];
  readonly nowMs: WallMs;
  readonly times: LocalTimes;
}

type Line = RunSummaryMessage['lines'][number];

/** Maximum number of jobs in each part of the message. */
const LISTED_JOBS = 50;
/** The jobs of a problem are only counted if there are more. */
const NAMED_JOBS = 3;

const counted = (count: number, one: string, many = `${one}s`): string =>
  `${count.toLocaleString('en')} ${count === 1 ? one : many}`;

const pageOf = (job: JobName, attempt: string | null): string =>
  `ui/jobs/${encodeURIComponent(job)}${attempt === null ? '' : `/runs/${attempt}`}`;

function problemLine({ id, title, sinceMs, jobs, paused, acknowledgedBy }: OpenProblem, times: LocalTimes): Line {
  const details = [
    ...(jobs.length === 0 ? [] : [jobs.length > NAMED_JOBS ? counted(jobs.length, 'job') : jobs.join(', ')]),
    `since ${times.at(sinceMs)}`,
    ...(paused === 0
      ? []
      : [
          `${jobs.length === 1 ? 'its schedule is' : counted(paused, 'schedule is', 'schedules are')} paused after failures`,
        ]),
    ...(acknowledgedBy === null ? [] : [`acknowledged by ${acknowledgedBy}`]),
  ];
  return { text: `- ${title} (${details.join('; ')})`, page: pageOfProblem(id) };
}

/** Writes the message. What needs attention comes first, because chats only show the beginning. */
export function writeSummary(facts: SummaryFacts): RunSummaryMessage {
  const { fromMs, toMs, owner, problems: open, report, running, held, nowMs, times } = facts;
  const { notDone } = report;
  const sum = (kind: keyof StepTotals): number => report.steps.reduce((total, step) => total + step[kind], 0);
  const countJobs = (status: JobGroup['status']): number => report.jobs.filter((job) => job.status === status).length;
  const [failed, missed, succeeded] = [countJobs('failed'), countJobs('missed'), sum('succeeded')];
  const hasProblems = open.length + failed + missed + held.length + notDone.total > 0;
  const stopped = sum('stopped');
  const problems = [
    ...(open.length === 0 ? [] : [counted(open.length, 'open problem')]),
    ...(failed === 0 ? [] : [`${counted(failed, 'job')} failed`]),
    ...(missed === 0 ? [] : [`${counted(missed, 'job')} did not run`]),
    ...(notDone.total === 0 ? [] : [`${counted(notDone.total, 'run')} not done`]),
    ...(stopped === 0 ? [] : [`${counted(stopped, 'run')} stopped`]),
    ...(held.length === 0 ? [] : [`${counted(held.length, 'run')} late`]),
    ...(running.length === 0 ? [] : [`${counted(running.length, 'run')} still running`]),
  ];
  const successes =
    succeeded === 0
      ? []
      : [
          `${hasProblems || countJobs('recovered') + stopped > 0 ? '' : 'all '}${counted(succeeded, 'run')} succeeded`.replace(
            'all 1 ',
            '1 ',
          ),
        ];
  const result = [...problems, ...successes].join(', ') || 'no runs';
  const jobLine = ({ error, problem }: JobGroup, { job, lastMs, recoveredMs, runs, attemptId }: GroupedJob): Line => {
    const count = runs === 1 ? '' : `${counted(runs, 'run')}, last `;
    const end = recoveredMs === null ? '' : `, succeeded at ${times.at(recoveredMs)}`;
    const reason = error === null || error === 'Failed' ? '' : `: ${error}`;
    const page = problem === null ? pageOf(job, attemptId) : pageOfProblem(problem);
    return { text: `- ${job} (${count}due at ${times.at(lastMs)}${end})${reason}`, page };
  };
  const part = (title: string, lines: readonly Line[], total = lines.length): readonly Line[] => {
    const rest = total - Math.min(lines.length, LISTED_JOBS);
    const more = rest === 0 ? [] : [{ text: `- and ${rest.toLocaleString('en')} more`, page: '' }];
    return total === 0 ? [] : [{ text: `\n${title}:`, page: '' }, ...lines.slice(0, LISTED_JOBS), ...more];
  };
  const jobsWith = (status: JobGroup['status']): readonly Line[] =>
    report.groups
      .filter((group) => group.status === status)
      .flatMap((group) => group.jobs.map((job) => jobLine(group, job)));
  const parts = [
    part(
      'Open problems',
      open.map((one) => problemLine(one, times)),
    ),
    part('Failed', jobsWith('failed'), failed),
    part('Did not run', jobsWith('missed'), missed),
    part(
      'Not done',
      notDone.named.map(({ job, runs, latestMs }) => ({
        text: `- ${job} (${runs === 1 ? '' : `${counted(runs, 'run')}, last `}due at ${times.at(latestMs)})`,
        page: pageOf(job, null),
      })),
      notDone.jobs,
    ),
    part(
      'Late',
      held.map(({ job, dueAtMs, reason }) => ({
        text: `- ${job} (due at ${times.at(dueAtMs)}): ${reason}`,
        page: pageOf(job, null),
      })),
    ),
    part(
      'Still running',
      running.map(({ job, stamp, node, startedAtNs }) => ({
        text: `- ${job}${onNodeOf({ node })} (for ${formatDuration(nowMs - wallMsOf(startedAtNs))})`,
        page: pageOf(job, attemptIdOf(stamp, node)),
      })),
    ),
    part('Failed, but succeeded later', jobsWith('recovered'), countJobs('recovered')),
  ];
  const skipped = sum('skipped');
  const period = `Runs from ${times.at(fromMs)} to ${times.at(toMs)} (${times.zone.name})${owner === '' ? '' : ` of ${owner}`}`;
  const others = skipped === 0 ? '' : `. ${counted(skipped, 'run was', 'runs were')} skipped`;
  const range = [fromMs, toMs].map((atMs) => new Date(atMs).toISOString()).join('/');
  return {
    title: `${owner === '' ? 'Carillon' : owner}:`,
    headline: result,
    hasProblems,
    lines: [{ text: `${period}${others}`, page: '' }, ...parts.flat()],
    page: `ui/runs?${new URLSearchParams({ range, owner })}`,
  };
}
