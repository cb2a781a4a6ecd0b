import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { WallMs } from '../../../src/common/units.ts';
import type { OperatorsAtUpgrade } from '../../../src/state/access/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { allowCommand } from '../../../src/state/nodes/allow-lists.ts';
import { findRefusingNodes, type NodeContext } from '../../../src/state/nodes/lost-nodes.ts';
import { nodeTag } from '../../../src/state/nodes/targets.ts';
import { causeOf } from '../../../src/state/problems/causes.ts';
import type { Problem, ProblemCause, ReportFinding } from '../../../src/state/problems/records.ts';

/** Without an open problem, all jobs of the operators have to be read. */
const QUIET_SEARCH_MS = 600_000;
const JOBS_PER_SLICE = 50;

/** Names each operator whose jobs from before the upgrade to 0.14 run on a server that wouldn't accept them today. */
export class OperatorWatch {
  readonly #state: StateReads;
  #quietUntilMs = 0;

  constructor(state: StateReads) {
    this.#state = state;
  }

  *findChanges(open: readonly Problem[], context: NodeContext, nowMs: WallMs): TimeSliced<readonly ReportFinding[]> {
    const atUpgrade = this.#state.single('operatorsAtUpgrade');
    const known = open.filter(({ cause, isReported }) => isReported && cause.code === 'operator_on_server');
    if (atUpgrade === undefined || (known.length === 0 && nowMs < this.#quietUntilMs)) return [];
    const causes = new Map<string, ProblemCause>();
    for (const operator of atUpgrade.operators) {
      const cause = yield* this.#findCause(operator, atUpgrade.atMs, context);
      if (cause !== null) causes.set(cause.key, cause);
    }
    if (causes.size === 0) this.#quietUntilMs = nowMs + QUIET_SEARCH_MS;
    const isKnown = ({ values }: ProblemCause): boolean => known.some(({ cause }) => `${cause.values}` === `${values}`);
    return [
      ...[...causes.values()].filter((cause) => !isKnown(cause)).map((cause) => ({ cause, isReported: true })),
      ...known.filter(({ cause }) => !causes.has(cause.key)).map(({ cause }) => ({ cause, isReported: false })),
    ];
  }

  *#findCause(
    { name: operator, prefix, jobs }: OperatorsAtUpgrade['operators'][number],
    upgradedMs: WallMs,
    context: NodeContext,
  ): TimeSliced<ProblemCause | null> {
    for (const [at, name] of jobs.entries()) {
      if (at % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
      const job = this.#state.job(name);
      if (job === undefined || job.savedByOperator === true) continue;
      const refusing = findRefusingNodes({ ...job, savedByOperator: true }, context);
      const servers = new Map(refusing.filter((own) => own.server === 'true').map((own) => [own[nodeTag] ?? '', own]));
      const [server] = [...servers.keys()].sort();
      if (server === undefined) continue;
      // An admin who has edited the job since then has made it their own.
      const changes = this.#state.jobChanges(name);
      if (changes.some(({ by, bulkChange }) => by.atMs > upgradedMs && !by.isOperator && bulkChange === '')) continue;
      const command = allowCommand(servers, prefix);
      return causeOf('operator_on_server', { operator, job: name, server, command }, operator);
    }
    return null;
  }
}
