import { describe, expect, it } from 'vitest';
import { OutputPrinter } from '../../../../../src/cli/outputs/output-printer.ts';
import type { CliHost } from '../../../../../src/cli/program/types.ts';

const output = '\x1b[1;31mrëd\x1b[m\t\x1b]52;c;ZXZpbA==\x07\x1b[2J\x1b[1A\x1bc\u009b6n\x07\bend\r\n';

async function printed(isOutputTty: boolean, ...pieces: readonly Uint8Array[]): Promise<string> {
  const written: Uint8Array[] = [];
  const write = (given: string | Uint8Array) => void written.push(Buffer.from(given));
  const host = {
    terminal: { isOutputTty },
    output: { out: write, outBytes: async (bytes: Uint8Array) => write(bytes) },
  };
  const printer = new OutputPrinter(host as CliHost);
  for (const piece of pieces) await printer.print(piece);
  printer.end();
  return Buffer.concat(written).toString();
}

describe('the output of a job', () => {
  const bytes = Buffer.from(output);

  it('only keeps its colours on a terminal, wherever it is split', async () => {
    for (let at = 0; at < bytes.length; at += 1)
      expect(await printed(true, bytes.subarray(0, at), bytes.subarray(at))).toBe(
        '\x1b[1;31mrëd\x1b[m\t6nend\r\n\x1b[0m',
      );
  });

  it('is unchanged in a pipe', async () => {
    expect(await printed(false, bytes)).toBe(output);
  });
});
