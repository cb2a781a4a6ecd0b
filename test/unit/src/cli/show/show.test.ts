import { describe, expect, it } from 'vitest';
import type { CliHost, Terminal } from '../../../../../src/cli/program/types.ts';
import { Progress, painter, renderTable, shownDuration, shownTime } from '../../../../../src/cli/show/table.ts';
import { noPauses, noTerminal } from '../../../../support/cli/cli.ts';
import { fakeConfigHost } from '../../../../support/fakes/config-host.ts';

const tty: Terminal = { ...noTerminal, isOutputTty: true, isErrorTty: true };

function host(terminal: Terminal, environment: Readonly<Record<string, string>> = {}): CliHost & { errors: string[] } {
  const errors: string[] = [];
  const output = {
    out: () => undefined,
    outBytes: async () => undefined,
    error: (text: string) => void errors.push(text),
    protectFile: () => undefined,
  };
  const config = fakeConfigHost({ environment });
  return {
    config,
    terminal,
    input: { readAll: async () => null, pieces: async function* () {} },
    output,
    runAgent: async () => 0,
    recover: async () => undefined,
    caFile: () => null,
    cluster: () => null,
    clock: noPauses,
    errors,
  };
}

describe('coloured CLI output', () => {
  it.each<[string, Terminal, Record<string, string>, string]>([
    ['in a terminal', tty, {}, '\u001b[31mx\u001b[0m'],
    ['with an empty NO_COLOR', tty, { NO_COLOR: '' }, '\u001b[31mx\u001b[0m'],
    ['with NO_COLOR', tty, { NO_COLOR: '1' }, 'x'],
    ['in a terminal without colors', tty, { TERM: 'dumb' }, 'x'],
    ['in a pipe', noTerminal, {}, 'x'],
  ])('colours are only used where they are supported: %s', (_what, terminal, environment, expected) => {
    expect(painter(host(terminal, environment))('red', 'x')).toBe(expected);
  });
});

describe('a table in the CLI', () => {
  const paint = painter(host(tty));
  const plain = painter(host(noTerminal));

  it('the columns of a table are as wide as their widest cell, not counting colour codes', () => {
    const rows = [
      [{ text: 'a', style: 'red' } as const, { text: '1' }],
      [{ text: 'ünï' }, { text: '12345' }],
    ];
    const columns = [{ title: 'N' }, { title: 'C', align: 'right' } as const];
    expect(renderTable(columns, rows, plain)).toBe('N        C\na        1\nünï  12345\n');
    expect(renderTable(columns, rows, paint)).toBe(
      '\u001b[1mN\u001b[0m        \u001b[1mC\u001b[0m\n\u001b[31ma\u001b[0m        1\nünï  12345\n',
    );
  });

  it('a table shows control characters as ?, and empty cells as -', () => {
    const rows = [[{ text: '\u001b[2Jx\ny\u009b' }, { text: '' }]];
    expect(renderTable([{ title: 'A' }, { title: 'B' }], rows, plain)).toBe('A         B\n?[2Jx?y?  -\n');
  });
});

describe('a time in the CLI', () => {
  it.each([
    ['2026-11-21T08:05:00.123456789Z', '2026-11-21T08:05:00Z'],
    ['2026-11-21T08:05:00.5+01:00', '2026-11-21T08:05:00+01:00'],
    ['0001-01-01T00:00:00Z', ''],
    ['', ''],
  ])('the time %s is shown as %j', (time, shown) => expect(shownTime(time)).toBe(shown));

  it.each([
    ['2026-01-01T00:00:00.250000001Z', '250 ms'],
    ['2026-01-01T00:00:01.8Z', '1.8 s'],
    ['2026-01-01T00:01:05Z', '1 min 5 s'],
    ['2026-01-01T03:04:59Z', '3 h 5 min'],
    ['2025-12-31T00:00:00Z', '0 ms'],
    ['0001-01-01T00:00:00Z', ''],
  ])('the duration until %s is shown as %j', (end, shown) =>
    expect(shownDuration('2026-01-01T00:00:00Z', end)).toBe(shown),
  );
});

describe('a progress bar', () => {
  it('a progress bar is redrawn once per percent, and erased at the end', () => {
    const seen = host(tty);
    const progress = new Progress(seen, 'Work', 10_000);
    for (let step = 0; step < 10_000; step += 1) progress.advance();
    progress.end();
    expect(seen.errors).toHaveLength(102);
    expect(seen.errors[50]).toBe('\rWork [###############...............] 50% 5000/10000');
    expect(seen.errors.at(-1)).toBe('\r\u001b[K');
  });

  it('a progress bar is not shown without a terminal', () => {
    const seen = host(noTerminal);
    const progress = new Progress(seen, 'Work', 1);
    progress.advance();
    progress.end();
    expect(seen.errors).toEqual([]);
  });
});
