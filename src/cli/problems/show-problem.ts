import { visible } from '../../encoding/visible-text.ts';
import type { Answer } from '../client/answer-types.ts';
import { objectIn } from '../client/api-client.ts';
import { type ApiOptions, showAnswer } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { groupsTable } from '../runs/job-nodes.ts';
import { notDoneText } from '../runs/not-done.ts';
import { wordOf } from '../show/shell-words.ts';
import { painter, renderTable } from '../show/table.ts';
import { type TimeFormat, timesIn } from '../show/time-zone.ts';
import { problemStateWords } from '../show/words.ts';
import { acknowledgementText } from './incident.ts';

type Account = Answer<'GET /v1/problems/{problem}'>;

export async function showProblem(id: string, options: ApiOptions, host: CliHost): Promise<void> {
  const request = { path: `v1/problems/${encodeURIComponent(id)}`, about: `problem ${visible(id)}` } as const;
  await showAnswer(request, options, host, (answer) => host.output.out(accountText(objectIn(answer), host)));
}

const paragraph = (lines: readonly string[]): string => lines.map((line) => `${visible(line)}\n`).join('');

function accountText(problem: Account, host: CliHost): string {
  const { id, title, timezone, resolved_at: resolved, acknowledged, runs, log, jobs, blocked, actions } = problem;
  const time = timesIn(timezone);
  const table = (titles: readonly string[], rows: readonly (readonly string[])[]): string =>
    rows.length === 0 ? '' : renderTable(titles, rows, painter(host));
  const work =
    acknowledged === null
      ? `Not acknowledged. To take over: carillon problems acknowledge ${id}`
      : acknowledgementText(acknowledged, time);
  const parts = [
    paragraph([
      title,
      statusOf(problem, time),
      `Jobs: ${problem.job_count}. Runs: ${runs.failed} failed, ${runs.missed} missed, ${runs.late} late`,
      ...(resolved === null ? [work] : []),
      ...problem.runbooks.map(
        ({ runbook, jobs: names }, _, all) => `Runbook${all.length === 1 ? '' : ` of ${names.join(', ')}`}: ${runbook}`,
      ),
    ]),
    log === null
      ? ''
      : paragraph([
          `Error of ${log.job}${log.node ? ` on ${log.node}` : ''}:`,
          ...log.lines.map((line) => `  ${line}`),
          `To print the whole output: carillon logs ${log.job} ${wordOf(log.execution)}`,
        ]),
    ...(problem.node_errors ?? []).map(
      ({ job, nodes, groups }) =>
        paragraph([`Errors of ${job}, which has ${nodes} nodes:`]) + groupsTable(groups, time, host),
    ),
    table(
      ['JOB', 'OWNER', 'SINCE', 'STATE'],
      jobs.map((one) => [one.problem.job, one.owner, time(one.problem.since ?? ''), stateOf(one, time)]),
    ),
    problem.job_count > jobs.length ? paragraph([`${problem.job_count - jobs.length} more jobs are not listed.`]) : '',
    table(
      ['BLOCKED JOB', 'WAITS FOR'],
      blocked.map(({ job, after }) => [job, after]),
    ),
    paragraph(
      [...new Set(blocked.flatMap(({ run }) => run ?? []))].map((run) => `To see the chain: carillon chain ${run}`),
    ),
    notDoneText(problem.not_repeated ?? { total: 0, runs: [] }, `--problem ${id}`, time, host).trimStart(),
    table(
      ['RECIPIENT', 'LAST MESSAGE', 'NOT DELIVERED'],
      (problem.notified ?? []).map(({ to, at, undelivered = '' }) => [
        to,
        at === null ? 'none' : time(at),
        undelivered,
      ]),
    ),
    problem.notified?.length === 0 ? paragraph(['Nobody was notified.']) : '',
    table(
      ['TIME', 'BY', 'JOB', 'WHAT HAPPENED'],
      actions.map(({ at, by, job = '', text }) => [time(at), by, job, text]),
    ),
  ];
  return parts.filter((part) => part !== '').join('\n');
}

function statusOf(
  { opened_at: opened, reopened_at: reopened, resolved_at: resolved }: Account,
  time: TimeFormat,
): string {
  const since = time(reopened ?? opened);
  const [again, first] = reopened === undefined ? ['', ''] : [' again', `. It first occurred at ${time(opened)}`];
  if (resolved === null) return `Open${again} since ${since}${first}`;
  return `Resolved: it ${reopened === undefined ? 'lasted' : 'was open again'} from ${since} to ${time(resolved)}${first}`;
}

function stateOf({ problem, end }: Account['jobs'][number], time: TimeFormat): string {
  const { state, running, alarm } = problem;
  if (end !== null) return `${end.how === 'cleared' ? 'resolved' : end.how} at ${time(end.at)}`;
  return [
    problemStateWords(state, problem),
    ...(running === true ? ['running now'] : []),
    ...(alarm === undefined ? [] : [alarm]),
  ].join(', ');
}
