import { execSync } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { afterAll, expect, it, vi } from 'vitest';
import { attemptLimits } from '../../../../../src/executors/limits.ts';
import { HostProcess } from '../../../../../src/executors/plugins/host-process.ts';
import { callPlugin, closeRunner } from '../../../../support/processes/plugin-calls.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

/** Exits when it receives a call with `die`, after it has printed something. */
const program = `
let text = '';
new (require('node:net').Socket)({ fd: 3 }).on('data', (data) => {
  text += data;
  if (!text.includes('"die":true')) return;
  process.stderr.write('password\\n', () => process.exit(3));
});
`;

it.each([
  ['its only call fails, and the result contains what the process printed', 1, 'password\n'],
  ['all of its calls fail, and their results contain no output of other calls', 2, ''],
])('if a plugin process dies, %s', async (_what, count, text) => {
  folder.write('host.cjs', program);
  const file = pathToFileURL(`${folder.path}/host.cjs`);
  const runner = new HostProcess({
    program: file,
    settings: null,
    environment: {},
    idleMs: 60_000,
    printed: 'remarks',
  });
  const calls = Array.from({ length: count }, (_, at) => callPlugin(runner, { die: at === count - 1 }));
  for (const { ended } of calls) {
    expect(await ended).toMatchObject({
      success: false,
      error: 'the process of the plugin ended: exit status 3',
      text,
    });
  }
  await closeRunner(runner);
});

it('loses no output if the executor is busy when a plugin process ends', async () => {
  const until = (file: string): string => `until [ -e ${folder.path}/${file} ]; do sleep 0.01; done`;
  const writer = `${until('go')}; echo rest; touch ${folder.path}/written`;
  folder.write(
    'ends.cjs',
    `require('node:child_process').spawn('sh', ['-c', '${writer}'], { stdio: 'inherit' }).unref()`,
  );
  const program = pathToFileURL(`${folder.path}/ends.cjs`);
  const environment = { PATH: process.env.PATH };
  const runner = new HostProcess({ program, settings: null, environment, idleMs: 60_000, printed: 'remarks' });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const { ended } = callPlugin(runner, {});
  try {
    do await new Promise(setImmediate);
    while (vi.getTimerCount() === 0);
    execSync(`touch ${folder.path}/go; ${until('written')}`);
    vi.advanceTimersByTime(attemptLimits.outputDrainMs);
  } finally {
    vi.useRealTimers();
  }
  expect((await ended).text).toBe('rest\n');
  await closeRunner(runner);
});
