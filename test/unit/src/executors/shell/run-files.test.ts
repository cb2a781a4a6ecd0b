import { existsSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { createShellExecutor } from '../../../../../src/executors/shell/executor.ts';
import type { ExecutorResult } from '../../../../../src/state/jobs/executors.ts';
import { needsRoot } from '../../../../support/processes/programs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

describe('the body of a webhook', () => {
  const folder = new TemporaryFolder();
  const executor = createShellExecutor({ mode: 'pool', scratchDirectory: folder.path });
  afterAll(async () => {
    await new Promise<void>((closed) => executor.close(closed));
    folder.remove();
  });

  async function read(body: string | null, su = ''): Promise<readonly string[]> {
    const command = 'echo "$CARILLON_WEBHOOK_BODY"; cat "${CARILLON_WEBHOOK_BODY:-/dev/null}"';
    const request = { executionId: '1-n0', jobName: 'a', scheduledAtMs: 0, attempt: 1, outputLimitBytes: 1_000 };
    const webhookBody = body === null ? undefined : Buffer.from(body);
    const { output } = await new Promise<ExecutorResult>((ended) => {
      executor.start(
        { ...request, config: { shell: 'true', command, su, cwd: '/' }, webhookBody },
        { output: () => undefined, ended },
      );
    });
    return Buffer.from(output).toString().split('\n');
  }

  it('is a file until the command has ended, and the next command does not get it', async () => {
    const [path = '', content] = await read('🚀 $(echo no)');
    expect([content, existsSync(path)]).toEqual(['🚀 $(echo no)', false]);
    expect(await read(null)).toEqual(['', '']);
  });

  it('can be read by a command of another user', needsRoot, async () => {
    expect((await read('text', 'nobody'))[1]).toBe('text');
  });
});
