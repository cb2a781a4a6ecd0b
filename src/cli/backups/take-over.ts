import { isJsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, codeOf, listOf, objectIn, refusalOf } from '../client/api-client.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { quantity } from '../show/words.ts';

/** The cluster from which a backup was created. */
export interface FormerCluster {
  readonly id: string;
  /**
   * The agents of that cluster when the backup was created. Null if the backup is from an older release, which didn't
   * store them.
   */
  readonly agents: readonly string[] | null;
}

const refusals: Readonly<Record<string, string>> = {
  has_leader: 'was not moved: its old cluster still has a leader. Stop the servers of that cluster first',
  other_cluster:
    "was not moved: it belongs to a different cluster. The node's log shows the cluster's id as ownCluster: pass it as --from-cluster",
  no_answer: 'did not respond. Repeat the command',
};

/** How long to wait for agents that haven't joined yet, in ms. Running agents find the new servers within seconds. */
const WAIT_MS = 60_000;
const TRY_AGAIN_MS = 1_000;
/** Errors that are normal after a take-over, while the cluster elects its leader. The request is repeated. */
const passing: ReadonlySet<string> = new Set(['no_leader', 'outcome_unknown', 'overloaded']);

/** Collects from several responses which agents of the former cluster have already joined, and which haven't. */
class TakeOverProgress {
  readonly #expected: readonly string[] | null;
  readonly #taken = new Set<string>();
  #working: ReadonlySet<string> = new Set();
  #refused: ReadonlyMap<string, string> = new Map();
  #isNews = false;

  constructor(expected: readonly string[] | null) {
    this.#expected = expected;
  }

  answered(taken: readonly string[], working: readonly string[], refused: ReadonlyMap<string, string>): void {
    const before = this.#taken.size;
    for (const node of taken) this.#taken.add(node);
    this.#isNews = this.#taken.size > before;
    this.#working = new Set(working);
    this.#refused = refused;
  }

  get taken(): readonly string[] {
    return [...this.#taken].sort();
  }

  /** For each node that hasn't been moved to this cluster: its name and the reason. */
  get problems(): ReadonlyMap<string, string> {
    const missing = (this.#expected ?? []).filter((node) => !this.#taken.has(node) && !this.#working.has(node));
    return new Map([...missing.map((node) => [node, 'missing'] as const), ...this.#refused]);
  }

  /**
   * Whether further attempts would be useless, because all agents have been moved to this cluster, or because the
   * problem is permanent. If the backup doesn't list the agents, the attempts end as soon as no further agent has
   * appeared.
   */
  get isOver(): boolean {
    const reasons = [...this.problems.values()];
    if (reasons.some((reason) => reason === 'has_leader' || reason === 'other_cluster')) return true;
    return reasons.length === 0 && (this.#expected !== null || (this.#taken.size > 0 && !this.#isNews));
  }
}

/**
 * Takes over the agents of the cluster from which a backup was created. Waits for agents that haven't found the new
 * servers yet, and throws if one is still missing after that.
 */
export async function takeOverAgents(client: ApiClient, { id, agents }: FormerCluster, host: CliHost): Promise<void> {
  const path = `v1/clusters/${encodeURIComponent(id)}/take-over`;
  const progress = new TakeOverProgress(agents);
  const untilMs = host.clock.nowMs() + WAIT_MS;
  for (let triesLeft = WAIT_MS / TRY_AGAIN_MS; ; triesLeft -= 1) {
    const answer = await client.send({ method: 'POST', path, about: 'the agents' });
    if (answer.status < 300) {
      const report = objectIn(answer);
      const refused = Array.isArray(report.refused) ? report.refused.filter(isJsonObject) : [];
      const reasons = refused.map((one) => [textOf(one, 'node'), textOf(one, 'reason')] as const);
      progress.answered(listOf(report, 'taken'), listOf(report, 'working'), new Map(reasons));
      if (progress.isOver) break;
    } else if (!passing.has(codeOf(answer))) throw refusalOf(answer, 'the agents');
    if (triesLeft === 0 || host.clock.nowMs() >= untilMs) break;
    await host.clock.pause(TRY_AGAIN_MS, new AbortController().signal);
  }
  report(progress, agents !== null, host);
}

function report({ taken, problems }: TakeOverProgress, isComplete: boolean, host: CliHost): void {
  const count = quantity(taken.length, 'node');
  host.output.out(`Moved ${count} to this cluster${taken.length === 0 ? '' : `: ${taken.map(visible).join(' ')}`}\n`);
  const waitedS = WAIT_MS / 1_000;
  const sentences = [...problems].map(([node, reason]) => {
    const missing = `has not joined this cluster within ${waitedS} seconds. Check 'carillon nodes', start the agent, and repeat the command. If the agent no longer exists, ignore this message`;
    return `${visible(node)} ${reason === 'missing' ? missing : (refusals[reason] ?? reason)}`;
  });
  if (sentences.length === 0 && taken.length === 0 && !isComplete) {
    sentences.push(
      `no agent of another cluster has joined this one within ${waitedS} seconds: check 'carillon nodes', and repeat the command`,
    );
  }
  if (sentences.length > 0) throw new CliError(sentences, exitCodes.refused);
}
