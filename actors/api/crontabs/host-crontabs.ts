import type { NodeName } from '../../../src/common/units.ts';
import type { KnownLine, MovedLines, RequestedJobs } from '../../../src/importers/crontab/reported-lines.ts';
import { type Context, localRef, type Replies } from '../../../src/runtime/types.ts';
import type { Requester } from '../../../src/state/access/records.ts';
import type { CrontabSwitch } from '../../../src/state/crontabs/crontab-switches.ts';
import type { CrontabsReply } from '../../crontabs/protocol.ts';
import type { FleetRequest, HostEvent, HostLines, SwitchEnd, WatchedHost } from '../../fleet/protocol.ts';
import type { Clock } from '../server/clock.ts';
import { type Done, failure, type Result } from '../server/outcomes.ts';
import { resultOfProposal, type Writes } from '../server/writes.ts';

/** `fleet` always replies earlier. It waits up to 30 s for a host, and as long for the log. */
const FLEET_MS = 90_000;

/** Without the name of the node, so that clients can combine the errors of many nodes. */
const noReply = failure('outcome_unknown', "the node doesn't respond");

/** Passes the requests of routes to the actor `fleet`, and stores the lines that it has read last. */
export class HostCrontabs {
  readonly #context: Pick<Context<never>, 'ask'>;
  readonly #nowMs: Clock['nowMs'];
  readonly #watched = new Map<NodeName, WatchedHost>();

  constructor(context: Pick<Context<never>, 'ask'>, nowMs: Clock['nowMs']) {
    this.#context = context;
    this.#nowMs = nowMs;
  }

  /** The lines of the crontabs, by the name of the node. They are up to a minute old. */
  get watched(): ReadonlyMap<NodeName, WatchedHost> {
    return this.#watched;
  }

  hostRead({ node, host }: HostEvent): void {
    if (host === null) this.#watched.delete(node);
    else this.#watched.set(node, host);
  }

  /** Must be called when `fleet` has restarted, because it reads all hosts again. */
  forgetHosts(): void {
    this.#watched.clear();
  }

  listAllLines(node: NodeName, done: Done<readonly KnownLine[]>): void {
    this.#ask({ type: 'listHost', node }, done, ({ lines }: HostLines) =>
      lines === null ? failure('outcome_unknown', `the crontabs of ${node} can't be read`) : { ok: true, value: lines },
    );
  }

  report(node: NodeName, jobs: RequestedJobs, done: Done<CrontabsReply>): void {
    this.#ask({ type: 'reportHost', node, jobs }, done, (value: CrontabsReply) => ({ ok: true, value }));
  }

  /**
   * Moves the crontab lines of these jobs to Carillon, or all lines of the host back to cron. If a server or the host
   * fails before this is complete, the leader continues.
   */
  move(move: Omit<CrontabSwitch, 'by' | 'returnedAtMs'>, by: Requester, writes: Writes, done: Done<MovedLines>): void {
    const begun = { ...move, by, returnedAtMs: null };
    writes.propose({ type: 'beginCrontabSwitch', begun, nowMs: this.#nowMs() }, (outcome) => {
      if (outcome.ok) this.#ask({ type: 'completeSwitch', begun }, done, resultOfSwitch);
      else done(outcome);
    });
  }

  #ask<Reply, Value>(
    request: FleetRequest & Replies<Reply | null>,
    done: Done<Value>,
    read: (reply: Reply) => Result<Value>,
  ): void {
    this.#context.ask<FleetRequest, Reply | null>(localRef('fleet'), request, FLEET_MS, (outcome) =>
      done(outcome.ok && outcome.reply !== null ? read(outcome.reply) : noReply),
    );
  }
}

function resultOfSwitch({ moved, outcome }: SwitchEnd): Result<MovedLines> {
  const stored = resultOfProposal(outcome);
  return stored.ok ? { ok: true, value: moved } : stored;
}
