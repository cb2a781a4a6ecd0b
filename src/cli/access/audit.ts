import type { Command } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { listOf, objectsIn, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type ApiOptions, addApiOptions, parseCount } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { type Column, painter, renderTable } from '../show/table.ts';

const columns: readonly Column[] = ['TIME', 'WHO', 'FROM', 'ACTION', 'ABOUT', 'RUN', 'PARAMETERS'];
const usualCount = 50;

interface AuditOptions extends ApiOptions {
  readonly count?: number;
}

export function addAuditCommand(program: Command, host: CliHost): void {
  addApiOptions(
    program
      .command('audit [words...]')
      .description('List who has changed, run or stopped what, latest first. Words select by person, job or action')
      .option('-n, --count <number>', `Maximum number of entries (default ${usualCount})`, parseCount),
  ).action((words: readonly string[], options: AuditOptions) => listAudit(words.join(' '), options, host));
}

async function listAudit(
  search: string,
  { api, json, count = usualCount }: AuditOptions,
  host: CliHost,
): Promise<void> {
  await withApi(api, host, async (client) => {
    const page = (start: number) => {
      const query = new URLSearchParams({ search, _start: String(start), _end: String(count) });
      return client.ask({ method: 'GET', path: `v1/audit?${query}`, about: 'the audit log' });
    };
    const first = await page(0);
    const entries = [...objectsIn(first)];
    while (entries.length < Math.min(count, first.total)) {
      const more = objectsIn(await page(entries.length));
      if (more.length === 0) break;
      entries.push(...more);
    }
    if (json) {
      host.output.out(`${JSON.stringify(entries)}\n`);
      return;
    }
    const time = await timeFormatFor(client);
    const rows = entries.map((entry) => [
      time(entry.at),
      entry.who,
      entry.from,
      entry.action,
      entry.jobs ?? entry.about,
      textOf(entry, 'run'),
      listOf(entry, 'params').join(' '),
    ]);
    host.output.out(renderTable(columns, rows, painter(host)));
    if (first.total > entries.length)
      host.output.error(`These are ${entries.length} of ${first.total} entries. For more, use --count\n`);
  });
}
