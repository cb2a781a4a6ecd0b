import type { StringMap } from '../../src/common/string-map.ts';
import { pluginLimits } from '../../src/executors/plugins/limits.ts';
import type { PluginRunner, PluginSettings } from '../../src/executors/plugins/types.ts';
import { isoTime } from '../../src/notifications/notifications.ts';
import type { Logger } from '../../src/runtime/types.ts';
import { outputLimits } from '../../src/state/outputs/limits.ts';
import type { ProcessedAttempt } from './protocol.ts';
import type { Processor } from './types.ts';

export interface PluginProcessorOptions {
  readonly name: string;
  readonly settings: PluginSettings;
  readonly log: Logger;
  /** Loads the plugin. Called before the first output is processed. */
  readonly load: () => Promise<PluginRunner>;
}

/** Returns the output as text. If the output isn't valid UTF-8, its exact bytes are added in Base64. */
function outputOf(output: Uint8Array): StringMap {
  const text = Buffer.from(output).toString();
  return Buffer.from(text).equals(output)
    ? { output: text }
    : { output: text, output_base64: Buffer.from(output).toString('base64') };
}

/**
 * Creates a processor that calls a plugin. The output that the plugin returns replaces the job's output. If the plugin
 * returns none, the job's output stays unchanged.
 */
export function createPluginProcessor({ name, settings, log, load }: PluginProcessorOptions): Processor {
  let runner: Promise<PluginRunner> | null = null;
  const logFailure = (job: string, reason: string): void =>
    log.error('a processor failed', { processor: name, job, reason });
  const call = async (
    processed: ProcessedAttempt,
    config: StringMap,
    done: (output: Uint8Array | null) => void,
  ): Promise<void> => {
    runner ??= load();
    const { job, node, runStamp, attempt, scheduledAtMs, success, output } = processed;
    const { reporting_node, ...own } = config;
    const message = {
      job,
      execution: processed.id,
      group: String(runStamp),
      node,
      reporting_node,
      attempt,
      scheduled_at: new Date(scheduledAtMs).toISOString(),
      started_at: isoTime(processed.startedAtNs),
      finished_at: isoTime(processed.finishedAtNs),
      success,
      ...outputOf(output),
      config: own,
    };
    const ended = (result: Parameters<Parameters<PluginRunner['run']>[1]['ended']>[0]): void => {
      if (result.success) {
        done(result.hasOutput ? result.output : output);
        return;
      }
      logFailure(job, result.error);
      done(null);
    };
    // The ID of the attempt already identifies the processes of the job itself, so the plugin's processes need a
    // different one.
    const id = `${processed.id}:${name}`;
    const outputLimitBytes = Math.max(output.length, outputLimits.outputBytes);
    (await runner).run({ id, jobName: job, scheduledAtMs, attempt, message, outputLimitBytes }, { ended });
  };
  return {
    timeoutMs: timeoutOf(settings),
    process: (attempt, config, done) => {
      call(attempt, config, done).catch((error: unknown) => {
        logFailure(attempt.job, error instanceof Error ? error.message : String(error));
        done(null);
      });
    },
  };
}

/**
 * The runner ends a call after its timeout. The processor waits a little longer, so that the runner can report this.
 */
const timeoutOf = (settings: PluginSettings): number =>
  (settings.type === 'program' ? Number.parseInt(settings.config.timeout ?? '', 10) : settings.timeoutMs) +
  pluginLimits.pluginLingerMs;
