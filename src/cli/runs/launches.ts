import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { runWord } from '../../state/runs/explanations/run-words.ts';
import { formatDuration } from '../../state/schedules/local-time.ts';
import type { Listed } from '../client/answer-types.ts';
import { objectsIn, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import type { ApiOptions } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { type Cell, type Column, painter, renderTable, type StyleName } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { shownReason } from './attempt-requests.ts';

interface LaunchesOptions extends ApiOptions {
  readonly state: string;
  readonly count: number;
}

export const startStates = ['missed', 'skipped', 'held', 'queued', 'late', 'lost'];
const styles: Readonly<Record<string, StyleName>> = { missed: 'red', lost: 'red', held: 'yellow', queued: 'yellow' };

const columns: readonly Column[] = ['JOB', 'STATE', 'DUE', { title: 'TIMES', align: 'right' }, 'WHY'];

export async function listLaunches(
  job: string | null,
  { api, json, state, count }: LaunchesOptions,
  host: CliHost,
): Promise<void> {
  const query = new URLSearchParams({ _start: '0', _end: String(count), state });
  if (job !== null) query.set('job', job);
  await withApi(api, host, async (client) => {
    const about = job === null ? 'the runs' : `job ${visible(job)}`;
    const answer = await client.ask({ method: 'GET', path: `v1/launches?${query}`, about });
    const launches = objectsIn(answer);
    if (json) host.output.out(`${answer.text}\n`);
    else if (launches.length === 0) host.output.error('No runs in this state\n');
    else {
      const time = await timeFormatFor(client, job ?? undefined);
      const rows = launches.map((launch) => launchRow(launch, time));
      host.output.out(renderTable(columns, rows, painter(host)));
      const more = answer.total - launches.length;
      if (more > 0) host.output.error(`${more} more; use --count to show them\n`);
    }
  });
}

function launchRow(launch: Listed<'GET /v1/launches'>, time: TimeFormat): readonly Cell[] {
  const state = textOf(launch, 'state');
  return [
    textOf(launch, 'job'),
    { text: runWord(state, { blocked: 'blocked' in launch && launch.blocked }), style: styles[state] },
    time(textOf(launch, 'from') || textOf(launch, 'scheduled_at')),
    String(numberOf(launch, 'count') || 1),
    reasonOf(launch),
  ];
}

function reasonOf(launch: Listed<'GET /v1/launches'>): string {
  const attempt = textOf(launch, 'execution');
  switch (textOf(launch, 'state')) {
    case 'late':
      return `${attempt} started ${formatDuration(numberOf(launch, 'late_ms'))} late`;
    case 'lost':
      return `the node that ran ${attempt} failed`;
    default:
      return shownReason(launch);
  }
}
