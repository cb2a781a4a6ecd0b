import { assert } from '../../src/common/assert.ts';
import { monoMs, type NodeName, type WallNs, wallMsOf } from '../../src/common/units.ts';
import { compareBytewise } from '../../src/encoding/bytes.ts';
import { type Actor, type ActorDefinition, type Context, type Logger, localRef } from '../../src/runtime/types.ts';
import { isPluginProcessor } from '../../src/state/jobs/executors.ts';
import { endingAfterProcessors } from '../../src/state/outputs/explain-ending.ts';
import { outputLimits } from '../../src/state/outputs/limits.ts';
import { isLogProcessor } from '../../src/state/outputs/outputs.ts';
import { pluginFailureGauge, withheldOutput } from '../../src/state/outputs/withheld-output.ts';
import type { NotifierCommand } from '../notifier/protocol.ts';
import type { ProcessorRun } from '../tracer/protocol.ts';
import type { ProcessorCommand, ProcessorEvent, ProcessorMessage } from './protocol.ts';
import type { NotifyChat } from './sending.ts';
import type { Processor } from './types.ts';

export const limits = {
  /**
   * Maximum number of outputs that a node processes concurrently, and limits for waiting ones. Further outputs are
   * stored unprocessed.
   */
  maxOutputsInProcessing: 64,
  maxPendingOutputs: 4_096,
  maxPendingOutputBytes: 1 << 30,
  /** A plugin counts as failing for at least this long, so that the leader's search for problems notices it. */
  minPluginFailureMs: 60_000,
} as const;

export interface ProcessorConfig {
  /** Name of this node, which is passed to processors as `reporting_node`. */
  readonly nodeName: NodeName;
  /** Whether each call of a processor is reported to the `tracer` actor. */
  readonly isTraced?: boolean;
  /**
   * Maximum number of bytes that are passed to a processor. Of a longer output, only the end is passed. Processors that
   * write logs get the whole output. Default: `outputLimits.outputBytes`.
   */
  readonly outputLimitBytes?: number;
}

export interface ProcessorPorts {
  /** Creates the processors. They report their errors to `log`. */
  readonly open: (log: Logger, notifyChat: NotifyChat) => Processors;
}

interface Processors {
  /** All processors, by the name that jobs use. */
  readonly byName: ReadonlyMap<string, Processor>;
  /** Prints buffered output. Calls `done` when the messages that are still being sent are delivered or have failed. */
  readonly close: (done: () => void) => void;
}

interface Withheld {
  readonly failedProcessor: string;
  readonly output: Uint8Array;
}

/** The output of one attempt while the job's processors handle it. */
interface Pipeline {
  readonly command: ProcessorCommand;
  /** Names of the processors that have not been called yet. */
  readonly names: string[];
  output: Uint8Array;
  /** The first plugin that has failed, and the output that it should have processed. */
  withheld: Withheld | null;
  /** The current call of a processor. Late responses to earlier calls are ignored. */
  called: { readonly name: string; readonly startedAtNs: WallNs } | null;
}

/**
 * Passes the output of each attempt to the processors that its job configures, for example to send it by email or to
 * write it to a file. Processors are called in the order of their names, and each one gets the output that the previous
 * one returned.
 *
 * A processor must never delay or lose the result of a job. So if a processor fails, takes too long or doesn't exist,
 * the next processor is called. If too many outputs are waiting, further ones are stored without being processed. A plugin
 * may have to remove passwords, so an output that it hasn't processed is withheld from later processors and from viewers.
 */
class ProcessorActor implements Actor<ProcessorMessage> {
  readonly #context: Context<ProcessorMessage>;
  readonly #config: ProcessorConfig;
  readonly #processors: Processors;
  readonly #active = new Map<string, Pipeline>();
  readonly #waiting: ProcessorCommand[] = [];
  readonly #failedAtMs = new Map<string, number>();
  #waitingBytes = 0;
  #lastKey = 0;
  #whenIdle: (() => void) | null = null;

  constructor(context: Context<ProcessorMessage>, config: ProcessorConfig, ports: ProcessorPorts) {
    this.#context = context;
    this.#config = config;
    this.#processors = ports.open(context.log, (recipient, run) =>
      context.send(localRef<NotifierCommand>('notifier'), { type: 'reportRun', recipient, run }),
    );
    context.ready();
  }

  receive(message: ProcessorMessage): void {
    if (message.type === 'process') this.#accept(message);
    else for (const processor of this.#processors.byName.values()) processor.useMailSettings?.(message.settings);
  }

  #accept(command: ProcessorCommand): void {
    if (this.#active.size < limits.maxOutputsInProcessing) this.#begin(command);
    else if (this.#waiting.length < limits.maxPendingOutputs && this.#waitingBytes < limits.maxPendingOutputBytes) {
      this.#waiting.push(command);
      this.#waitingBytes += command.output.length;
    } else {
      this.#context.count('outputs_unprocessed');
      this.#context.log.error(
        'too many outputs are waiting for processors, so this one is stored without being processed',
        {
          job: command.job,
        },
      );
      const failedProcessor = Object.keys(command.processors).find(isPluginProcessor);
      if (failedProcessor !== undefined) this.#notePluginFailure(failedProcessor);
      this.#answer(command, { output: command.output, ...(failedProcessor && { failedProcessor }) });
    }
  }

  /** A processor has exceeded its time limit. */
  timer(key: string): void {
    const pipeline = this.#active.get(key);
    if (pipeline === undefined) return;
    this.#context.log.error('a processor did not respond in time', { job: pipeline.command.job });
    this.#trace(pipeline, 'no response');
    if (pipeline.called !== null) this.#fail(pipeline.called.name, pipeline);
    this.#advance(key, pipeline);
  }

  endOfBatch(): void {
    while (this.#active.size < limits.maxOutputsInProcessing) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      this.#waitingBytes -= next.output.length;
      this.#begin(next);
    }
  }

  stop(done: () => void): void {
    this.#whenIdle = done;
    this.#finishStop();
  }

  check(): void {
    assert(this.#active.size <= limits.maxOutputsInProcessing, 'too many outputs are being processed');
    assert(this.#waiting.length <= limits.maxPendingOutputs, 'too many outputs are waiting');
  }

  #begin(command: ProcessorCommand): void {
    this.#lastKey += 1;
    const key = String(this.#lastKey);
    const names = Object.keys(command.processors).sort(compareBytewise);
    const pipeline: Pipeline = { command, names, output: command.output, withheld: null, called: null };
    this.#active.set(key, pipeline);
    this.#advance(key, pipeline);
  }

  #advance(key: string, pipeline: Pipeline): void {
    for (let name = pipeline.names.shift(); name !== undefined; name = pipeline.names.shift()) {
      if (this.#call(name, key, pipeline)) return;
      this.#fail(name, pipeline);
    }
    this.#context.disarm(key);
    this.#active.delete(key);
    this.#answer(pipeline.command, pipeline.withheld ?? { output: pipeline.output });
    this.#finishStop();
  }

  /** Calls a processor. Returns false if it doesn't exist or has failed, so that the next one can be called. */
  #call(name: string, key: string, pipeline: Pipeline): boolean {
    const { type: _, answerTo: _answerTo, processors, ...attempt } = pipeline.command;
    const { job, output: original, droppedBytes = 0 } = attempt;
    const processor = this.#processors.byName.get(name);
    if (processor === undefined) {
      this.#context.log.error('Processor not found', { processor: name, job });
      return false;
    }
    const call = { name, startedAtNs: this.#context.wallNowNs() };
    pipeline.called = call;
    const given = this.#partFor(name, pipeline.output);
    if (given.length >= outputLimits.outputLimitBytes) {
      this.#context.log.warn('the output is too long, so the processor only gets the end of it', {
        processor: name,
        job,
      });
    }
    // Another processor may have replaced the output, for example by the path of a file. Then nothing is missing.
    const missingBytes = pipeline.output === original ? droppedBytes + original.length - given.length : 0;
    const ending = pipeline.output === original ? attempt.ending : endingAfterProcessors(job, attempt, given);
    const processed = { ...attempt, output: given, droppedBytes: missingBytes, ending };
    const config = { ...processors[name], reporting_node: this.#config.nodeName };
    this.#context.arm(key, monoMs(this.#context.monoNow() + (processor.timeoutMs ?? outputLimits.processorMs)));
    try {
      processor.process(processed, config, (output) => {
        this.#context.enter(() => {
          if (!this.#active.has(key) || pipeline.called !== call) return;
          if (output === null) this.#fail(name, pipeline);
          else this.#noteSuccess(name);
          if (output !== null && output !== given) pipeline.output = output;
          this.#trace(pipeline, output === null ? 'failed' : null);
          this.#advance(key, pipeline);
        });
      });
      return true;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#context.log.error('a processor failed', { processor: name, job, reason });
      this.#trace(pipeline, reason);
      return false;
    }
  }

  #fail(name: string, pipeline: Pipeline): void {
    if (!isPluginProcessor(name)) return;
    this.#notePluginFailure(name);
    pipeline.withheld ??= { failedProcessor: name, output: pipeline.output };
    pipeline.output = withheldOutput(name);
  }

  #notePluginFailure(name: string): void {
    this.#failedAtMs.set(name, this.#context.monoNow());
    this.#context.gauge(pluginFailureGauge(name), Math.floor(wallMsOf(this.#context.wallNowNs()) / 1_000));
  }

  #noteSuccess(name: string): void {
    const sinceFailureMs = this.#context.monoNow() - (this.#failedAtMs.get(name) ?? Number.NEGATIVE_INFINITY);
    if (isPluginProcessor(name) && sinceFailureMs >= limits.minPluginFailureMs)
      this.#context.gauge(pluginFailureGauge(name), 0);
  }

  #partFor(processor: string, output: Uint8Array): Uint8Array {
    const mostBytes = this.#config.outputLimitBytes ?? outputLimits.outputBytes;
    return isLogProcessor(processor) || output.length <= mostBytes
      ? output
      : output.subarray(output.length - mostBytes);
  }

  #trace({ called, command }: Pipeline, failure: string | null): void {
    if (this.#config.isTraced !== true || called === null) return;
    this.#context.sendSoon(localRef<ProcessorRun>('tracer'), {
      type: 'processorRan',
      processor: called.name,
      attemptId: command.id,
      job: command.job,
      runStamp: command.runStamp,
      startedAtNs: called.startedAtNs,
      finishedAtNs: this.#context.wallNowNs(),
      failure,
    });
  }

  #answer(command: ProcessorCommand, result: Omit<ProcessorEvent, 'type' | 'id'>): void {
    this.#context.send(command.answerTo, { type: 'processed', id: command.id, ...result });
  }

  #finishStop(): void {
    if (this.#whenIdle === null || this.#active.size > 0 || this.#waiting.length > 0) return;
    const done = this.#whenIdle;
    this.#whenIdle = null;
    this.#processors.close(() => this.#context.enter(done));
  }
}

export const processorActor: ActorDefinition<ProcessorMessage, ProcessorConfig, ProcessorPorts> = {
  mailbox: { capacity: limits.maxPendingOutputs, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new ProcessorActor(context, config, ports),
};
