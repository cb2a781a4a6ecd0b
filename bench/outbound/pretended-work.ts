import type { Executor, ExecutorResult } from '../../src/state/jobs/executors.ts';
import type { Prng } from '../support/prng.ts';
import type { AgentEvent, Work } from './protocol.ts';

const errors = [
  'curl: (6) Could not resolve host: repo.example.com',
  'tar: /var/backups/app.tgz: Cannot write: No space left on device',
  'E: Could not get lock /var/lib/dpkg/lock-frontend',
] as const;
const verbs = ['rotated', 'checked', 'synced', 'skipped', 'uploaded'] as const;

type Ending = Omit<ExecutorResult, 'output' | 'droppedBytes'>;

const succeeded: Ending = { success: true, error: '', exitCode: 0 };
const failed: Ending = { success: false, error: 'exit status 1', exitCode: 1 };
const terminated: Ending = { success: false, error: 'signal: terminated' };

/** Most jobs print a few lines, and some print hundreds. */
function logOf(random: Prng, maxLines: number): string {
  const count = maxLines === 0 ? 0 : Math.ceil(maxLines ** (random.below(1_000) / 1_000));
  const line = (): string =>
    `INFO ${verbs[random.below(verbs.length)]} /var/lib/app/${random.below(2 ** 30).toString(16)}.dat, ${random.below(1e6)} bytes\n`;
  return Array.from({ length: count }, line).join('');
}

/** An executor that starts nothing. The command of a job is its `Work`, as JSON. */
export const pretendingExecutor = (agent: string, random: Prng, note: (event: AgentEvent) => void): Executor => ({
  start({ jobName: job, scheduledAtMs, config }, { ended, output: printed }) {
    const { runMs, spreadMs = 0, maxLines = 0, failPercent = 0, hangs }: Work = JSON.parse(config.command ?? '');
    note({ type: 'started', agent, atMs: Date.now(), job, scheduledAtMs });
    let isOver = false;
    const end = (ending: Ending): void => {
      isOver = true;
      const error = ending === failed ? `${errors[random.below(errors.length)]}\n` : '';
      const output = Buffer.from(logOf(random, maxLines) + error);
      if (output.length > 0) printed(output);
      ended({ ...ending, output, droppedBytes: 0 });
      note({ type: 'ended', agent, atMs: Date.now(), job, success: ending.success });
    };
    const occurs = (percent: number): boolean => random.below(10_000) < percent * 100;
    let timer =
      hangs !== undefined && occurs(hangs.percent)
        ? setTimeout(end, hangs.timeoutMs, {
            ...terminated,
            way: { code: 'time_limit', value: String(hangs.timeoutMs) },
          })
        : setTimeout(end, runMs + random.below(spreadMs + 1), occurs(failPercent) ? failed : succeeded);
    return {
      stop() {
        clearTimeout(timer);
        if (!isOver) timer = setTimeout(end, 0, terminated);
      },
    };
  },
  close: (done) => done(),
});
