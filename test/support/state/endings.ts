import { goDurationMs } from '../../../src/encoding/go-text.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { explainEnding } from '../../../src/state/outputs/explain-ending.ts';
import { type Ending, plainEnding, type WayOfEnding } from '../../../src/state/runs/attempts/endings.ts';
import type { FinishItem } from '../../../src/state/runs/command-fields.ts';

const NEWLINE = 0x0a;

/** `remark`: the line that the shell executor adds if the job has exceeded a limit. */
function wayOf(error: string, remark = ''): WayOfEnding {
  const [, timeout] = /defined timeout (\S+)\. /.exec(remark) ?? [];
  if (timeout !== undefined) return { code: 'time_limit', value: String(goDurationMs(timeout)) };
  if (remark !== '') return { code: 'memory_limit', value: '' };
  const [, exitCode] = /^exit status (\d+)$/.exec(error) ?? [];
  if (exitCode !== undefined) return { code: 'exit', value: exitCode };
  const [, signal] = /^signal: (.+)$/.exec(error) ?? [];
  return signal === undefined ? { code: 'error', value: '' } : { code: 'signal', value: signal };
}

/**
 * Adds the ending that a node reports with this result, unless the test has set one. As in real results, the first line of
 * the output is the error of the executor.
 */
export function withEnding(item: FinishItem): FinishItem {
  const { job, outcome, output, droppedBytes } = item;
  if (outcome === 'success' || item.ending !== undefined) return item;
  if (outcome === 'lost') {
    const [text = ''] = new TextDecoder().decode(output).split('\n');
    return { ...item, ending: plainEnding({ code: 'lost', value: text.replace(/^attempt lost: /, '') }, text) };
  }
  return { ...item, ending: explainOutput(job, output, droppedBytes) };
}

/** The same for the output of a failed attempt. */
export const endingOfOutput = (output: string): Ending => explainOutput('', new TextEncoder().encode(output), 0);

function explainOutput(job: string, output: Uint8Array, droppedBytes: number): Ending {
  const errorBytes = droppedBytes > 0 ? 0 : output.indexOf(NEWLINE) + 1;
  const error = new TextDecoder().decode(output.subarray(0, errorBytes)).trimEnd();
  const written = output.subarray(errorBytes);
  const [remark] = /^shell: Job .* exceeding defined .*$/m.exec(new TextDecoder().decode(written)) ?? [];
  return explainEnding(wayOf(error, remark), { job, error, output: written, remark });
}

export const withEndings = (command: Command): Command =>
  command.type === 'finish' ? { ...command, items: command.items.map(withEnding) } : command;
