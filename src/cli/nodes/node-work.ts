import { visible } from '../../encoding/visible-text.ts';
import { runWord } from '../../state/runs/explanations/run-words.ts';
import { formatDuration } from '../../state/schedules/local-time.ts';
import { type ApiClient, objectIn, objectsIn } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type ApiOptions, showAnswer } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { painter, renderTable } from '../show/table.ts';
import { quantity } from '../show/words.ts';

const usualText = (usualMs: number | undefined): string => (usualMs === undefined ? '' : formatDuration(usualMs));

/** Answers whether the host of a node can be rebooted now. */
export async function showNode(node: string, options: ApiOptions, host: CliHost): Promise<void> {
  const request = { path: `v1/members/${encodeURIComponent(node)}/work`, about: `the node ${visible(node)}` } as const;
  await showAnswer(request, options, host, async (response, client) => {
    const { answer, running, due, only_here: onlyHere, owed } = objectIn(response);
    const time = await timeFormatFor(client);
    const print = (
      columns: readonly string[],
      total: number,
      rows: readonly (readonly string[])[],
      none: string,
    ): void => {
      const more = total > rows.length ? `and ${total - rows.length} more\n` : '';
      host.output.out(total === 0 ? none : `\n${renderTable(columns, rows, painter(host))}${more}`);
    };
    host.output.out(answer.map((sentence) => `${visible(sentence)}\n`).join(''));
    const runningRows = running.rows.map((run) => [run.job, time(run.started_at), usualText(run.usual_ms)]);
    print(['RUNNING', 'STARTED', 'USUALLY'], running.total, runningRows, '');
    const dueRows = due.rows.map((run) => [
      run.job,
      time(run.at),
      usualText(run.usual_ms),
      run.only_here ? 'yes' : '',
      [run.note, run.again_at && `repeats from ${time(run.again_at)}`].filter((note) => note).join('; '),
    ]);
    print(
      ['DUE WITHIN 24 HOURS', 'NEXT', 'USUALLY', 'ONLY HERE', 'NOTE'],
      dueRows.length,
      dueRows,
      '\nNothing is due within 24 hours.\n',
    );
    if (due.has_more)
      host.output.out(`and more. To list all: carillon jobs list --host ${visible(node)} --sort next\n`);
    print(
      ['CAN RUN NOWHERE ELSE'],
      onlyHere.total,
      onlyHere.rows.map(({ job }) => [job]),
      '',
    );
    const owedRows = owed.rows.map((run) => [run.job, time(run.scheduled_at), runWord(run.state, run)]);
    print(['NOT DONE', 'DUE', 'STATE'], owed.total, owedRows, '\nNone of its work is listed as not done.\n');
  });
}

/** Names the jobs whose runs end if the node is removed. Empty if there are none, or if the server doesn't say. */
export async function readInterruptedText(client: ApiClient, node: string): Promise<string> {
  const answer = await client.send({ method: 'GET', path: 'v1/busy', about: 'the running jobs' });
  const running = (answer.status === 200 ? objectsIn(answer) : []).filter((one) => one.node_name === node);
  if (running.length === 0) return '';
  const jobs = [...new Set(running.map((one) => one.job_name))].join(', ');
  return `Warning: it had ${quantity(running.length, 'active run')}, which will be recorded as lost: ${visible(jobs)}. When that has happened, repeat the work with: carillon rerun --not-done\n`;
}

/** Names the jobs that lose their only node. Empty if there are none, or if the server doesn't know the node. */
export async function readStrandedText(client: ApiClient, node: string): Promise<string> {
  const path = `v1/members/${encodeURIComponent(node)}/drain` as const;
  const answer = await client.send({ method: 'GET', path, about: `the node ${visible(node)}` });
  if (answer.status !== 200) return '';
  const { total, jobs } = objectIn(answer);
  if (total === 0) return '';
  const more =
    total > jobs.length ? ` and ${total - jobs.length} more. To list them: carillon jobs list --host ${node}` : '';
  return `Warning: ${quantity(total, 'job')} can't run on any other node: ${visible(jobs.join(', ') + more)}\n`;
}

/** Names the work that a node would leave undone if it were removed. Empty if there is none. */
export async function readOwedText(client: ApiClient, node: string): Promise<string> {
  const path = `v1/members/${encodeURIComponent(node)}/work` as const;
  const answer = await client.send({ method: 'GET', path, about: `the node ${visible(node)}` });
  const owed = answer.status === 200 ? objectIn(answer).owed : undefined;
  if (owed === undefined || owed.total === 0) return '';
  const jobs = [...new Set(owed.rows.map(({ job }) => job))].join(', ');
  return `${visible(node)} has ${quantity(owed.total, 'run')} not done, in these jobs: ${visible(jobs)}. After its removal, work that no other node can do is no longer listed\n`;
}
