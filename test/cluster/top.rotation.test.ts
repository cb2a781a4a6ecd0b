import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { skipWithoutTerminal, type TerminalProcess } from '../support/cli/terminal-process.ts';
import { fewThreads } from '../support/processes/node-process.ts';
import { prompt, run, runOnTerminal } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';
import { SharedNode } from './support/shared-node.ts';

const small = { columns: 20, rows: 5 };

describe('carillon top on a terminal', () => {
  skipWithoutTerminal();
  const node = new SharedNode({ flags: [fewThreads, '--drain-timeout=0s'] });
  const dkron = new DkronClient(node);
  const top = (test: (terminal: TerminalProcess) => Promise<void>, size = { columns: 100, rows: 40 }) =>
    runOnTerminal(node.process, ['top'], { directory: node.dataDir, size }, test);

  /** Checks that the program has exited with this code, and has restored the terminal and its content. */
  const expectEnd = async (terminal: TerminalProcess, code: number): Promise<void> => {
    expect(await terminal.ended).toEqual({ code, isRestored: true });
    const { isAlternate, isCursorShown, text } = terminal.screen;
    expect([isAlternate, isCursorShown, text]).toEqual([false, true, prompt]);
  };

  beforeAll(async () => {
    const sleeps = { command: 'echo hello; sleep 600', shell: 'true' };
    await dkron.create({ name: 'long', max_executions: 1, executor_config: sleeps });
    await dkron.create({ name: 'other', executor_config: sleeps });
    await dkron.create({ name: 'bad', executor_config: { command: 'false' } });
    await dkron.run('bad', '?wait');
    await dkron.run('long');
    await dkron.run('long');
  });
  // Stops the node normally, so that it ends the running jobs. If it was killed, they would continue.
  afterAll(async () => void (await node.process.stop()));

  it('shows running, waiting and failing jobs, and updates them, until q is pressed', async () => {
    await top(async (terminal) => {
      await terminal.untilShown('3 jobs   1 running   1 waiting   1 failing');
      await terminal.untilShown(/Running, sorted by duration\n.*\n {2}long .* hello\n/);
      await terminal.untilShown(/Waiting\n.*\n {2}long .*max_executions/);
      await terminal.untilShown(/Failing\n.*\n {2}bad +failed +2.* 1\n/);
      expect([terminal.screen.isAlternate, terminal.screen.isCursorShown]).toEqual([true, false]);
      expect(terminal.screen.colours).toBeGreaterThan(0);

      await terminal.untilShown('Recent events');
      await dkron.run('other');
      await terminal.untilShown(/ 2 running .*\n {2}long .*\n {2}other .* hello\n/s);
      await terminal.untilShown(/Recent events\n.* attempt started +other /);
      terminal.type('r');
      await terminal.untilShown(/by duration, reversed\n.*\n {2}other .*\n {2}long /);
      await run(node.process, node.dataDir, ['stop', 'other', '--wait']);
      // A stopped run is not a failure.
      await terminal.untilShown(/ 1 running .* 1 failing/);

      expect(terminal.screen.scrolledLines).toBe(0);
      terminal.type('q');
      await expectEnd(terminal, 0);
    });
  });

  it.each([
    ['SIGINT', 0],
    ['SIGTERM', 143],
    ['SIGHUP', 129],
  ] as const)('restores the terminal on %s', async (signal, code) => {
    await top(async (terminal) => {
      await terminal.untilShown('q quit');
      terminal.kill(signal);
      await expectEnd(terminal, code);
    });
  });

  it('fits into 20 columns and 5 rows, and adapts to a resized terminal', async () => {
    await top(async (terminal) => {
      await terminal.untilShown(
        /^carillon top {3}http:\n3 jobs {3}[12] running\n\n(Problems|Running, sorted by d)\n\d+ more below {3}q qu$/,
      );
      terminal.type('j');
      await terminal.untilShown(/\n\n {2}(ID|JOB) .*\n\d+ more below/);
      terminal.resize({ columns: 100, rows: 40 });
      await terminal.untilShown(/ 1 waiting .*\nFailing\n.*\nRecent events\n.*\nq quit .*scroll$/s);
      terminal.resize({ columns: 1, rows: 1 });
      await terminal.until('it shows a letter', ({ text }) => text === 'c');
      terminal.resize(small);
      await terminal.untilShown(/^carillon top {3}http:\n3 jobs .*\n\n.*\n\d+ more below/);
      expect(terminal.screen.scrolledLines).toBe(0);
      terminal.type('\u0003');
      await expectEnd(terminal, 0);
    }, small);
  });

  it('shows no colours if NO_COLOR is set', async () => {
    await runOnTerminal(
      node.process,
      ['top'],
      { directory: node.dataDir, env: { NO_COLOR: '1' } },
      async (terminal) => {
        await terminal.untilShown('1 waiting');
        terminal.type('q');
        await expectEnd(terminal, 0);
        expect(terminal.screen.colours).toBe(0);
      },
    );
  });

  it('reports that the server does not respond, and still quits on q', async () => {
    await top(async (terminal) => {
      await terminal.untilShown('1 waiting');
      process.kill(node.process.pid, 'SIGSTOP');
      try {
        await terminal.untilShown("can't connect to");
        terminal.type('q');
        await expectEnd(terminal, 0);
      } finally {
        process.kill(node.process.pid, 'SIGCONT');
      }
    });
  });
});
