import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createFilesProcessor, createLogProcessor, createSyslogProcessor } from '../../../../actors/processor/logs.ts';
import { createPluginProcessor } from '../../../../actors/processor/plugin.ts';
import { createProcessors } from '../../../../actors/processor/processors.ts';
import type { ProcessedAttempt } from '../../../../actors/processor/protocol.ts';
import type { Processor } from '../../../../actors/processor/types.ts';
import { type AttemptId, jobName, nodeName, stamp, wallMs, wallNs } from '../../../../src/common/units.ts';
import type { PluginRunner } from '../../../../src/executors/plugins/types.ts';
import { processorNames } from '../../../../src/state/jobs/executors.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { sendingOptions } from '../../../support/fakes/sending.ts';

const bytes = (content: string): Uint8Array => Buffer.from(content);
const text = (content: Uint8Array): string => Buffer.from(content).toString();

const attempt = (changes: Partial<ProcessedAttempt> = {}): ProcessedAttempt => ({
  id: '1795244843641123576-n0' as AttemptId,
  job: jobName('job1'),
  success: true,
  output: bytes('hi\n'),
  node: nodeName('n0'),
  runStamp: stamp(1n),
  attempt: 1,
  scheduledAtMs: wallMs(0),
  startedAtNs: wallNs(1n),
  finishedAtNs: wallNs(2n),
  ...changes,
});

const run = (processor: Processor, config: Record<string, string>, changes: Partial<ProcessedAttempt> = {}) =>
  new Promise<string>((resolve) => {
    processor.process(attempt(changes), { ...config, reporting_node: 'n0' }, (output) =>
      resolve(text(output ?? expect.fail('it has failed'))),
    );
  });

let harness: ActorHarness<never>;
let folder: string;

beforeEach(() => {
  harness = new ActorHarness<never>();
  folder = mkdtempSync(join(tmpdir(), 'carillon-processors-'));
});

afterEach(() => rmSync(folder, { recursive: true }));

const levels = (): string[] => harness.lines.map(({ level }) => level);

it('the output processors have the same names as in Dkron', () => {
  const write = (): void => undefined;
  const names = [...createProcessors({ ...sendingOptions(harness.context.log), stdout: write, stderr: write }).keys()];
  expect(names).toEqual([...processorNames]);
});

describe('the log processor', () => {
  let printed: { stdout: string; stderr: string };
  const processor = (): Processor => {
    printed = { stdout: '', stderr: '' };
    return createLogProcessor({
      log: harness.context.log,
      stdout: (block) => {
        printed.stdout += text(block);
      },
      stderr: (block) => {
        printed.stderr += text(block);
      },
    });
  };
  const block = '----- BEGIN OUTPUT job=job1 execution=1795244843641123576-n0 -----\nhi\n\n----- END OUTPUT -----\n';

  it('prints the output of a successful run on stdout', async () => {
    expect(await run(processor(), { forward: 'true' })).toBe('hi\n');
    expect(printed).toEqual({ stdout: block, stderr: '' });
    expect(levels()).toEqual([]);
  });

  it('prints the output of a failed run on stderr', async () => {
    expect(await run(processor(), { forward: 'false' }, { success: false })).toBe('Output in dkron log');
    expect(printed).toEqual({ stdout: '', stderr: block });
    expect(levels()).toEqual([]);
  });

  it.each([{}, { forward: 'yes' }, { forward: '' }])(
    'returns only a note and logs a warning if `forward` is missing or invalid: %j',
    async (config) => {
      expect(await run(processor(), config)).toBe('Output in dkron log');
      expect(levels()).toEqual(['warn']);
    },
  );
});

describe('the files processor', () => {
  const processor = (): Processor => createFilesProcessor(harness.context.log);

  it('the files processor creates its folder, and names the file after the attempt', async () => {
    const logs = join(folder, 'a', 'b');
    const path = `${logs}/1795244843641123576-n0.log`;
    expect(await run(processor(), { log_dir: logs, forward: 'false' })).toBe(path);
    expect(readFileSync(path, 'utf8')).toBe('hi\n');
    expect(statSync(path).mode & 0o777).toBe(0o640 & ~process.umask());
  });

  it('the files processor returns the output itself if `forward` is true', async () => {
    expect(await run(processor(), { log_dir: folder, forward: 'true' })).toBe('hi\n');
    expect(readFileSync(join(folder, '1795244843641123576-n0.log'), 'utf8')).toBe('hi\n');
  });

  it('the files processor keeps the output if the file cannot be written', async () => {
    const file = join(folder, 'file');
    writeFileSync(file, '');
    expect(await run(processor(), { log_dir: join(file, 'sub') })).toBe('hi\n');
    expect(levels()).toEqual(['error']);
  });

  it('if the beginning of an output is missing, the first line of its file says so', async () => {
    expect(await run(processor(), { log_dir: folder, forward: 'true' }, { droppedBytes: 7 })).toBe('hi\n');
    expect(readFileSync(join(folder, '1795244843641123576-n0.log'), 'utf8')).toBe(
      '[carillon: the first 7 bytes of the output are missing]\nhi\n',
    );
  });

  it('the files processor writes to its folder, even if the attempt ID contains slashes', async () => {
    const path = `${folder}/1-.._.._x.log`;
    expect(await run(processor(), { log_dir: folder, forward: '0' }, { id: '1-../../x' as AttemptId })).toBe(path);
    expect(readFileSync(path, 'utf8')).toBe('hi\n');
  });
});

describe('the syslog processor', () => {
  /** Replaces the system's `logger`, which needs a system log. */
  const program = (script: string): string => {
    const path = join(folder, 'logger');
    writeFileSync(path, `#!/bin/sh\n${script}\n`);
    chmodSync(path, 0o755);
    return path;
  };
  const processor = (path: string, socket: string | null = null): Processor =>
    createSyslogProcessor({ log: harness.context.log, program: path, socket });

  it('the syslog processor keeps the output if there is no system log, even if `logger` reports success', async () => {
    const nobody = join(folder, 'log');
    expect(await run(processor(program('cat > /dev/null'), nobody), { forward: 'false' })).toBe('hi\n');
    expect(levels()).toEqual(['error']);
  });

  it('the syslog processor keeps the output if `logger` cannot deliver it to the system log', async () => {
    const script =
      'case "$*" in --help) echo "--socket-errors" ;; *--socket-errors=on*) exit 1 ;; esac; cat > /dev/null';
    expect(await run(processor(program(script)), { forward: 'false' })).toBe('hi\n');
    expect(levels()).toEqual(['error']);
  });

  it('the syslog processor passes the output to `logger`, with the same priority and tag as Dkron', async () => {
    const path = program(`{ echo "$@"; cat; } > ${folder}/got`);
    expect(await run(processor(path), { forward: 'false' })).toBe('Output in syslog');
    expect(readFileSync(join(folder, 'got'), 'utf8')).toBe('-p cron.info -t [dkron]\nhi\n');
  });

  it('the syslog processor sends a long line in one piece if `logger` supports that', async () => {
    const path = program(`[ "$1" = --help ] && echo "-S, --size" && exit; { echo "$@"; cat; } > ${folder}/got`);
    await run(processor(path), { forward: 'false' });
    expect(readFileSync(join(folder, 'got'), 'utf8')).toMatch(/^--size=8000 -p/);
  });

  it('the syslog processor returns the output itself if `forward` is true', async () => {
    expect(await run(processor(program('cat > /dev/null')), { forward: 'true' })).toBe('hi\n');
    expect(levels()).toEqual([]);
  });

  it.each([
    ['there is no logger', ''],
    ['the logger fails', 'exit 1'],
    ['the logger dies', 'kill -9 $$'],
  ])('keeps the output if %s', async (_why, script) => {
    const path = script === '' ? join(folder, 'absent') : program(script);
    expect(await run(processor(path), { forward: 'false' }, { output: bytes('x'.repeat(1_000_000)) })).toHaveLength(
      1_000_000,
    );
    expect(levels()).toEqual(['error']);
  });
});

it('a processor plugin gets an ID of the launch that is the same for all attempts', async () => {
  const messages: unknown[] = [];
  const runner: PluginRunner = {
    run: ({ message }, { ended }) => {
      messages.push(message);
      setImmediate(() => ended({ success: true, error: '', output: bytes(''), droppedBytes: 0, hasOutput: false }));
      return { stop: () => undefined };
    },
    close: (done) => done(),
  };
  const processor = createPluginProcessor({
    name: 'bell',
    settings: { type: 'dkron', path: '/bell', timeoutMs: 1_000 },
    log: harness.context.log,
    load: async () => runner,
  });
  expect(
    await run(processor, {}, { id: '1795244849999999999-n0' as AttemptId, runStamp: stamp(1795244843641123576n) }),
  ).toBe('hi\n');
  expect(messages).toMatchObject([{ execution: '1795244849999999999-n0', group: '1795244843641123576' }]);
});
