import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { findPluginChanges } from '../../../../actors/api/problems/plugin-watch.ts';
import { limits, processorActor } from '../../../../actors/processor/actor.ts';
import { createProcessors } from '../../../../actors/processor/processors.ts';
import type {
  ProcessedAttempt,
  ProcessorCommand,
  ProcessorEvent,
  ProcessorMessage,
} from '../../../../actors/processor/protocol.ts';
import type { Processor } from '../../../../actors/processor/types.ts';
import { type AttemptId, attemptIdOf, jobName, nodeName, stamp, wallMs, wallNs } from '../../../../src/common/units.ts';
import { localRef } from '../../../../src/runtime/types.ts';
import { outputLimits } from '../../../../src/state/outputs/limits.ts';
import { pluginFailureGauge, withheldOutput } from '../../../../src/state/outputs/withheld-output.ts';
import type { Problem } from '../../../../src/state/problems/records.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { sendingOptions } from '../../../support/fakes/sending.ts';
import { endingOfOutput } from '../../../support/state/endings.ts';

const bytes = (content: string): Uint8Array => Buffer.from(content);
const text = (content: Uint8Array): string => Buffer.from(content).toString();
const idOf = (number: number): AttemptId =>
  attemptIdOf(stamp(1_795_244_843_641_123_576n + BigInt(number)), nodeName('n0'));

const command = (number: number, processors: ProcessorCommand['processors'], output = 'hi\n'): ProcessorCommand => ({
  type: 'process',
  id: idOf(number),
  job: jobName('job1'),
  node: nodeName('n0'),
  success: true,
  runStamp: stamp(7n),
  attempt: 1,
  scheduledAtMs: wallMs(1),
  startedAtNs: wallNs(2_000_000n),
  finishedAtNs: wallNs(3_000_000n),
  output: bytes(output),
  processors,
  answerTo: localRef<ProcessorEvent>('dispatcher'),
});

/** A processor that immediately appends a letter to the output, and records its calls. */
class Appending implements Processor {
  readonly calls: { readonly attempt: ProcessedAttempt; readonly config: Readonly<Record<string, string>> }[] = [];
  readonly #letter: string;

  constructor(letter: string) {
    this.#letter = letter;
  }

  process(
    attempt: ProcessedAttempt,
    config: Readonly<Record<string, string>>,
    done: (output: Uint8Array) => void,
  ): void {
    this.calls.push({ attempt, config });
    done(bytes(text(attempt.output) + this.#letter));
  }
}

const silent: Processor = { process: () => undefined };
const throwing: Processor = {
  process: () => {
    throw new Error('broken');
  },
};

function startActor(processors: Record<string, Processor>): ActorHarness<ProcessorMessage> {
  const harness = new ActorHarness<ProcessorMessage>('processor');
  harness.start(
    processorActor,
    { nodeName: nodeName('leader') },
    { open: () => ({ byName: new Map(Object.entries(processors)), close: (done) => done() }) },
  );
  expect(harness.isReady).toBe(true);
  return harness;
}

const answers = (harness: ActorHarness<ProcessorMessage>): [AttemptId, string][] =>
  harness.messages<ProcessorEvent>('dispatcher').map(({ id, output }) => [id, text(output)]);

describe('the output of a run', () => {
  it('the output is passed to the processors in the order of their names, and each one gets the result of the previous one', () => {
    const harness = startActor({ a: new Appending('A'), b: new Appending('B'), Z: new Appending('Z') });
    harness.deliver(command(1, { b: {}, a: {}, Z: {} }));
    expect(answers(harness)).toEqual([[idOf(1), 'hi\nZAB']]);
  });

  it('the reason of a failure only quotes what the earlier processors have left of the output', () => {
    const [first, last] = [new Appending(''), new Appending('')];
    const hiding: Processor = { process: (_attempt, _config, done) => done(bytes('exit status 1\nERROR: hidden\n')) };
    const output = 'exit status 1\nERROR: wrong password hunter2\n';
    const failure = { success: false, output: bytes(output), ending: endingOfOutput(output) };
    startActor({ first, hiding, last }).deliver({ ...command(1, { first: {}, hiding: {}, last: {} }), ...failure });
    expect(first.calls[0]?.attempt.ending?.line).toBe('ERROR: wrong password hunter2');
    expect(last.calls[0]?.attempt.ending).toMatchObject({ code: 'exit', value: '1', line: 'ERROR: hidden' });
    expect(JSON.stringify(last.calls[0]?.attempt.ending)).not.toContain('hunter2');
  });

  it('processors get the output with their config from the job, and the name of this node', () => {
    const log = new Appending('');
    startActor({ log }).deliver(command(1, { log: { forward: 'true', reporting_node: 'forged' } }));
    expect(log.calls).toEqual([
      {
        attempt: {
          id: idOf(1),
          job: 'job1',
          success: true,
          output: bytes('hi\n'),
          droppedBytes: 0,
          node: 'n0',
          runStamp: 7n,
          attempt: 1,
          scheduledAtMs: 1,
          startedAtNs: 2_000_000n,
          finishedAtNs: 3_000_000n,
        },
        config: { forward: 'true', reporting_node: 'leader' },
      },
    ]);
  });

  it('processors that log the output get all of it, and processors that send it get only the end', () => {
    const [log, email] = [new Appending(''), new Appending('')];
    email.process = (attempt, config, done) => {
      email.calls.push({ attempt, config });
      done(attempt.output);
    };
    const harness = startActor({ email, log });
    harness.deliver(command(1, { email: {}, log: {} }, 'x'.repeat(2_000_000)));
    expect([email, log].map(({ calls }) => calls[0]?.attempt.output.length)).toEqual([
      outputLimits.outputBytes,
      2_000_000,
    ]);
  });

  it('the output is returned unchanged if there are no processors', () => {
    const harness = startActor({});
    harness.deliver(command(1, {}));
    expect(answers(harness)).toEqual([[idOf(1), 'hi\n']]);
  });
});

describe('a processor that fails', () => {
  const failing: Processor = { process: (_attempt, _config, done) => done(null) };
  const gauge = pluginFailureGauge('redact');

  it('leaves the output unchanged if it is built in, even if it responds late, repeatedly or not at all', () => {
    let answer: (output: Uint8Array) => void = () => undefined;
    const late: Processor = {
      process: (_attempt, _config, done) => {
        answer = done;
      },
    };
    const harness = startActor({ email: late, files: throwing, log: new Appending('B'), slack: silent });
    harness.deliver(command(1, { email: {}, files: {}, log: {}, slack: {} }));
    expect(answers(harness)).toEqual([]);
    harness.advance(outputLimits.processorMs);
    answer(bytes('too late'));
    expect(answers(harness)).toEqual([]);
    harness.advance(outputLimits.processorMs);
    answer(bytes('too late'));
    expect(answers(harness)).toEqual([[idOf(1), 'hi\nB']]);
    expect(harness.messages<ProcessorEvent>('dispatcher')[0]).not.toHaveProperty('failedProcessor');
  });

  it.each([
    ['reports an error', { redact: failing }],
    ['throws', { redact: throwing }],
    ['does not respond', { redact: silent }],
    ['is missing on this server', {}],
  ])('withholds the output from later processors if it is a plugin that %s', (_, plugins) => {
    const slack = new Appending('S');
    const harness = startActor({ log: new Appending('L'), slack, ...plugins });
    harness.deliver(command(1, { log: {}, redact: {}, slack: {} }));
    harness.advance(outputLimits.processorMs);
    expect(answers(harness)).toEqual([[idOf(1), 'hi\nL']]);
    expect(harness.messages('dispatcher')).toMatchObject([{ failedProcessor: 'redact' }]);
    expect(slack.calls.map(({ attempt }) => text(attempt.output))).toEqual([text(withheldOutput('redact'))]);
  });

  it('is a problem until it works a minute after its failure, or for a day', () => {
    let isBroken = true;
    const redact: Processor = { process: ({ output }, _, done) => done(isBroken ? null : output) };
    const harness = startActor({ redact });
    harness.deliver(command(1, { redact: {} }));
    const failedMs = (harness.gauges.get(gauge) ?? 0) * 1_000;
    const changes = (open: readonly Problem[], laterMs = 0, gauges = harness.gauges) =>
      findPluginChanges(gauges, open, nodeName('leader'), wallMs(failedMs + laterMs));
    const [{ cause } = expect.fail('there is no problem')] = changes([]);
    const open = [{ cause, isReported: true, lastMs: failedMs } as Problem];
    const ended = [{ cause, isReported: false }];
    // A new leader has no gauge.
    for (const gauges of [harness.gauges, new Map()])
      expect([changes(open, 0, gauges), changes(open, 86_400_000, gauges)]).toEqual([[], ended]);

    isBroken = false;
    harness.deliver(command(2, { redact: {} }));
    expect(changes(open)).toEqual([]);
    harness.advance(limits.minPluginFailureMs);
    harness.deliver(command(3, { redact: {} }));
    expect(changes(open)).toEqual(ended);
  });
});

describe('many simultaneous outputs', () => {
  it('many outputs are processed with limited concurrency, and each is returned exactly once', () => {
    const pending: (() => void)[] = [];
    const slow: Processor = {
      process: (attempt, _config, done) => {
        pending.push(() => done(attempt.output));
      },
    };
    const harness = startActor({ slow });
    const count = limits.maxOutputsInProcessing * 2 + 3;
    for (let number = 0; number < count; number += 1) harness.deliver(command(number, { slow: {} }));
    expect(pending).toHaveLength(limits.maxOutputsInProcessing);
    for (let next = pending.shift(); next !== undefined; next = pending.shift()) next();
    expect(answers(harness).map(([id]) => id)).toEqual(Array.from({ length: count }, (_, number) => idOf(number)));
  });

  it('outputs are stored without being processed if the queue is full', () => {
    const harness = startActor({ silent, a: new Appending('A') });
    const room = limits.maxOutputsInProcessing + limits.maxPendingOutputs;
    for (let number = 0; number < room; number += 1) harness.deliver(command(number, { silent: {} }));
    harness.deliver(command(room, { a: {} }));
    expect(answers(harness)).toEqual([[idOf(room), 'hi\n']]);
    expect(harness.counters.get('outputs_unprocessed')).toBe(1);
  });

  it('all waiting outputs are processed before the node stops', async () => {
    const pending: (() => void)[] = [];
    const slow: Processor = {
      process: (attempt, _config, done) => {
        pending.push(() => done(attempt.output));
      },
    };
    const harness = startActor({ slow });
    harness.deliver(command(1, { slow: {} }));
    const stopped = harness.stop();
    expect(answers(harness)).toEqual([]);
    pending[0]?.();
    await stopped;
    expect(answers(harness)).toHaveLength(1);
  });
});

describe('output processing recorded from Dkron', () => {
  interface Line {
    readonly case: number;
    readonly step: number;
    readonly body?: string;
    readonly response?: string;
  }
  const lines = readFileSync(new URL('../../../fixtures/dkron-golden/processor.jsonl', import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
  const cases = [...new Set(lines.map((line) => line.case))].map((number) => {
    const steps = lines.filter((line) => line.case === number);
    const job = JSON.parse(steps.find(({ step }) => step === 0)?.body ?? '') as {
      readonly name: string;
      readonly processors: ProcessorCommand['processors'];
    };
    const [recorded] = JSON.parse(steps.find(({ step }) => step === 3)?.response ?? '') as {
      readonly id: string;
      readonly output: string;
    }[];
    return { name: job.name, processors: job.processors, recorded };
  });
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'carillon-processor-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it.each(cases)('$name', async ({ processors, recorded }) => {
    const printed: string[] = [];
    const write = (block: Uint8Array): void => {
      printed.push(text(block));
    };
    const harness = new ActorHarness<ProcessorMessage>('processor');
    harness.start(
      processorActor,
      { nodeName: nodeName('n0') },
      {
        open: (log) => ({
          byName: createProcessors({ ...sendingOptions(log), stdout: write, stderr: write }),
          close: (done) => done(),
        }),
      },
    );
    const recordedFolder = '/tmp/golden-files';
    const here = JSON.parse(JSON.stringify(processors).replaceAll(recordedFolder, folder)) as typeof processors;
    harness.deliver(command(1, here));
    await harness.until(() => answers(harness).length === 1);
    const expected = (recorded?.output ?? '').replace(recordedFolder, folder).replace(recorded?.id ?? '', idOf(1));
    expect(answers(harness)).toEqual([[idOf(1), expected]]);
    expect(printed).toHaveLength('log' in processors ? 1 : 0);
    expect(existsSync(join(folder, `${idOf(1)}.log`))).toBe('files' in processors);
  });
});
