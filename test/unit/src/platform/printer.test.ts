import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { limits, Printer } from '../../../../src/platform/printer.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const formatLostLines = (lines: number, code: string | null): string => `(${lines} lost: ${code})\n`;

/** A named pipe whose reader can be closed and opened again. */
class Pipe {
  readonly writer: number;
  readonly path: string;
  #reader: number;

  constructor(path: string) {
    execFileSync('mkfifo', [path]);
    this.path = path;
    this.#reader = this.#open();
    this.writer = openSync(path, constants.O_WRONLY);
  }

  close(): void {
    closeSync(this.#reader);
  }

  reopen(): void {
    this.#reader = this.#open();
  }

  /** Returns the content of the pipe. It is empty if nothing was written. */
  read(): string {
    const bytes = Buffer.alloc(1 << 16);
    try {
      return bytes.toString('utf8', 0, readSync(this.#reader, bytes));
    } catch (error) {
      expect(error).toMatchObject({ code: 'EAGAIN' });
      return '';
    }
  }

  #open(): number {
    return openSync(this.path, constants.O_RDONLY | constants.O_NONBLOCK);
  }
}

describe('the log printer', () => {
  let folder: TemporaryFolder;
  let pipe: Pipe;
  let nowMs: number;
  /** How many times the printer has read the clock. It also does so when a write fails. */
  let looks: number;
  let printer: Printer;
  const print = (text: string) => printer.print(Buffer.from(text));
  const untilRead = async (end: string): Promise<string> => {
    let text = '';
    const readOn = (): boolean => {
      text += pipe.read();
      return text.endsWith(end);
    };
    await waitUntil(readOn, { what: `${end} is printed`, seen: () => text });
    return text;
  };
  const untilFailed = async (): Promise<void> => {
    const before = looks;
    await waitUntil(() => looks > before, { what: 'a write fails' });
  };

  beforeEach(() => {
    folder = new TemporaryFolder();
    pipe = new Pipe(join(folder.path, 'pipe'));
    nowMs = 0;
    looks = 0;
    const monoNowMs = (): number => {
      looks += 1;
      return nowMs;
    };
    printer = new Printer(pipe.writer, { formatLostLines, monoNowMs });
  });
  // The writer isn't closed. Pending writes could otherwise go to another file that gets the same descriptor.
  afterEach(() => {
    pipe.close();
    folder.remove();
  });

  it('drops lines while nothing can be written, and reports their number afterwards', async () => {
    print('a\n');
    expect(await untilRead('a\n')).toBe('a\n');
    pipe.close();
    print('b\n');
    print('c\nd\n');
    await untilFailed();
    pipe.reopen();
    print('e\n');
    nowMs += limits.printRetryMs;
    print('f\n');
    print('g\n');
    expect(await untilRead('g\n')).toBe('(4 lost: EPIPE)\nf\ng\n');
    print('h\n');
    expect(await untilRead('h\n')).toBe('h\n');
  });

  it('keeps counting dropped lines if the next attempt fails', async () => {
    pipe.close();
    print('a\n');
    await untilFailed();
    nowMs += limits.printRetryMs;
    print('b\n');
    await untilFailed();
    pipe.reopen();
    nowMs += limits.printRetryMs;
    print('c\n');
    expect(await untilRead('c\n')).toBe('(2 lost: EPIPE)\nc\n');
  });

  it('buffers lines for a slow reader, up to a limit', async () => {
    const line = `${'x'.repeat((1 << 20) - 1)}\n`;
    const fitting = limits.maxPendingLogBytes / line.length;
    // The first line is already being written, so it doesn't count towards the limit.
    for (let count = 0; count < 1 + fitting + 3; count += 1) print(line);
    let characters = 0;
    const readOn = (): boolean => {
      characters += pipe.read().length;
      return characters === (1 + fitting) * line.length;
    };
    await waitUntil(readOn, { what: 'all buffered lines are read', intervalMs: 0 });
    // The printer may not know yet that its last write has ended. It also drops the lines that are printed until then.
    let told = '';
    const printOn = (): boolean => {
      print('on\n');
      told = pipe.read();
      return told !== '';
    };
    await waitUntil(printOn, { what: 'the printer writes again' });
    expect(told).toMatch(/^\([3-9]\d* lost: null\)\n/);
  });

  it('waits if a non-blocking pipe is full', async () => {
    const busy = openSync(pipe.path, constants.O_WRONLY | constants.O_NONBLOCK);
    const line = `${'x'.repeat(200_000)}\n`;
    new Printer(busy, { formatLostLines }).print(Buffer.from(line));
    expect((await untilRead('\n')).length).toBe(line.length);
    closeSync(busy);
  });

  it('a flush writes all buffered lines before it returns', async () => {
    print('a\n');
    print('b\n');
    printer.flush();
    const text = pipe.read();
    expect(text).toContain('b\n');
    if (!text.includes('a')) await untilRead('a\n');
  });

  it('a flush returns even if writing is impossible', async () => {
    pipe.close();
    print('a\n');
    print('b\n');
    printer.flush();
    await untilFailed();
    pipe.reopen();
    nowMs += limits.printRetryMs;
    print('c\n');
    expect(await untilRead('c\n')).toBe('(2 lost: EPIPE)\nc\n');
  });

  it('starts a new line after one that was cut off', async () => {
    print('half');
    expect(await untilRead('half')).toBe('half');
    pipe.close();
    print(' a line\n');
    await untilFailed();
    pipe.reopen();
    nowMs += limits.printRetryMs;
    print('next\n');
    expect(await untilRead('next\n')).toBe('\n(1 lost: EPIPE)\nnext\n');
  });
});
