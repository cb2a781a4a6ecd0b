import type { StringMap } from '../../src/common/string-map.ts';
import type { AttemptId, JobName, NodeName, Stamp, WallMs, WallNs } from '../../src/common/units.ts';
import type { MailAccount } from '../../src/notifications/settings.ts';
import type { Ref } from '../../src/runtime/types.ts';
import type { Ending } from '../../src/state/runs/attempts/endings.ts';

/** A finished attempt, as it is passed to processors. */
export interface ProcessedAttempt {
  readonly id: AttemptId;
  readonly job: JobName;
  readonly node: NodeName;
  readonly success: boolean;
  /** Identifies the launch. All its attempts have the same value. */
  readonly runStamp: Stamp;
  readonly attempt: number;
  readonly scheduledAtMs: WallMs;
  readonly startedAtNs: WallNs;
  readonly finishedAtNs: WallNs;
  readonly output: Uint8Array;
  /** Number of bytes that are missing at the beginning of the output, because it was too long. */
  readonly droppedBytes?: number;
  readonly ending?: Ending | undefined;
}

/** The settings of the processor `email` that change when the configuration is reloaded. */
export interface MailSettings {
  /** The URL of the web interface for links, ending in a slash. Empty if it isn't configured. */
  readonly publicUrl: string;
  readonly defaultMail: MailAccount | null;
}

/** Messages that `processor` accepts. */
export type ProcessorMessage = ProcessorCommand | { readonly type: 'useMailSettings'; readonly settings: MailSettings };

/** Contains the output of a finished attempt. */
export type ProcessorCommand = ProcessedAttempt & {
  readonly type: 'process';
  readonly processors: Readonly<Record<string, StringMap>>;
  readonly answerTo: Ref<ProcessorEvent>;
};

/**
 * The response to `process`, which is sent exactly once. `output` is the output to store.
 */
export type ProcessorEvent = {
  readonly type: 'processed';
  readonly id: AttemptId;
  readonly output: Uint8Array;
  /** The plugin that has failed or is missing. `output` is then what it should have got. */
  readonly failedProcessor?: string;
};
