import type { NotifiedAttempt } from '../../src/notifications/notification.ts';
import { wasStopped } from '../../src/notifications/notifications.ts';
import type { Context } from '../../src/runtime/types.ts';
import { noNode } from '../../src/state/inbound/records.ts';
import type { Change } from '../../src/state/machine/changes.ts';
import { shorten } from '../../src/state/problems/causes.ts';
import { unknownEnding } from '../../src/state/runs/attempts/endings.ts';
import { reasonText } from '../../src/state/runs/explanations/reason-texts.ts';
import type { RunNote } from '../../src/state/runs/records.ts';

export const limits = {
  /**
   * Maximum number of log lines per second about failed, missed and skipped runs. The others are summarised in one
   * line.
   */
  failureLinesPerSecond: 100,
} as const;

type EndedAttempt = Pick<
  Extract<Change, { type: 'attemptEnded' }>,
  'job' | 'id' | 'node' | 'attempt' | 'outcome' | 'isRetried'
>;

/**
 * Logs each run that failed, was lost, was missed or was skipped. If there are more than `limits.failureLinesPerSecond`
 * per second, the remaining ones are only counted.
 */
export class FailureLog {
  readonly #context: Pick<Context<never>, 'log' | 'count'>;
  #linesLeft: number = limits.failureLinesPerSecond;
  #suppressed = 0;

  constructor(context: Pick<Context<never>, 'log' | 'count'>) {
    this.#context = context;
  }

  /** Logs how many runs were left out of the log in the last second. Must be called every second. */
  nextSecond(): void {
    if (this.#suppressed > 0) {
      this.#context.log.warn('too many runs failed, were missed or were skipped, so some were not logged', {
        suppressed: this.#suppressed,
      });
    }
    this.#suppressed = 0;
    this.#linesLeft = limits.failureLinesPerSecond;
  }

  /** `readRun` is only called if a line is logged, because reading the run takes time. */
  ended(change: EndedAttempt, readRun: () => Pick<NotifiedAttempt, 'stop' | 'ending'> | null): void {
    const { job, id, node, attempt, outcome, isRetried } = change;
    if (outcome === 'success') return;
    this.#context.count(`executions_failed_total{outcome="${outcome}"}`);
    if (!this.#mayLog()) return;
    const run = readRun();
    const ending = run?.ending ?? unknownEnding;
    const [error, lastLine] = [shorten(ending.error), shorten(ending.line)];
    const fields = {
      job,
      attempt,
      ...(ending.code === 'exit' ? { exitCode: Number(ending.value) } : {}),
      error,
      lastLine,
      isRetried,
      ...(node === noNode ? {} : { node }),
      id,
    };
    if (run !== null && wasStopped(run)) this.#context.log.info('a run was stopped', { ...fields, reason: run.stop });
    else if (outcome === 'lost') this.#context.log.error('a run was lost', fields);
    else this.#context.log.error('a run failed', fields);
  }

  noted({ job, result, count, reason, fromMs, toMs }: RunNote): void {
    this.#context.count(`launches_not_run_total{kind="${result}"}`, count);
    if (!this.#mayLog()) return;
    const due = new Date(fromMs).toISOString();
    const fields = {
      job,
      reason: reasonText(reason),
      due,
      ...(count === 1 ? {} : { until: new Date(toMs).toISOString(), runs: count }),
    };
    if (result === 'missed') this.#context.log.warn('a run was missed', fields);
    else this.#context.log.info('a run was skipped', fields);
  }

  #mayLog(): boolean {
    if (this.#linesLeft === 0) this.#suppressed += 1;
    else this.#linesLeft -= 1;
    return this.#suppressed === 0;
  }
}
