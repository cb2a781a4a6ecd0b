import { execFileSync } from 'node:child_process';
import { wallMs } from '../../src/common/units.ts';
import { commandLevel } from '../../src/state/machine/command-levels.ts';
import type { Command } from '../../src/state/machine/commands.ts';
import { carillon } from '../support/node-process.ts';
import { jobOfJson, StateWriter } from '../support/state-writer.ts';
import { jobCalling, reminderText, timeText, withinMonthMs } from './reminder.ts';

const PLANS_PER_WRITE = 5_000;

export const storedKey = (index: number): string => `order-${String(index).padStart(7, '0')}`;

/**
 * Writes the data directory of a single server whose runs are planned for the next 30 days. It applies the commands
 * that the API would propose, without the log and the audit log.
 */
export async function writePlans(dataDirectory: string, applicationUrl: string, count: number): Promise<void> {
  const nowMs = wallMs(Date.now());
  const job = jobOfJson(jobCalling(applicationUrl));
  const commandOf = (index: number): Command => {
    const id = storedKey(index);
    const atMs = wallMs(withinMonthMs(nowMs, index / count));
    const run = { id, job: job.name, atMs, input: { params: { key: id, text: reminderText } }, by: '', failure: '' };
    return { type: 'planRun', run, hasKey: true, timeText: timeText(atMs) };
  };
  const writer = new StateWriter(dataDirectory);
  try {
    writer.apply([{ type: 'adoptRules', level: commandLevel }]);
    writer.apply([{ type: 'setJob', nowMs, job, next: writer.rules.next(job, nowMs, nowMs) }]);
    for (let first = 0; first < count; first += PLANS_PER_WRITE) {
      const length = Math.min(PLANS_PER_WRITE, count - first);
      writer.apply(Array.from({ length }, (_, at) => commandOf(first + at)));
      await writer.makeDurable();
    }
  } finally {
    await writer.close();
  }
  const [program = '', ...args] = [
    ...carillon.command,
    'recover',
    `--data-dir=${dataDirectory}`,
    '--rebuild-log',
    '--yes',
  ];
  execFileSync(program, args, { env: { PATH: process.env.PATH }, stdio: 'pipe' });
}
