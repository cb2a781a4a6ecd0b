/**
 * The compatibility branches that no recorded log reaches, by their names, each with the reason. A branch that decides
 * something while a command is applied needs a log in `branch-logs.ts` instead.
 */
export const unreachedBranches: Readonly<Record<string, string>> = {
  'actors/api/jobs/instance-steps.ts: if (items.length <= size || !hasCurrentRules(state)) return [items];':
    'The API proposes one command for all instances, because the previous release would audit each step.',
  "actors/api/nodes/node-matching.ts: if (job.disabled || state.get('nodeTotals', job.name) !== undefined || !hasCurrentRules(state)) return;":
    'The leader decides whether it proposes `missWithoutNodes`, which the previous release lacks.',
  'actors/api/nodes/node-matching.ts: hasCurrentRules(state),':
    "Only part of the key of a cache in the leader's memory, so that it matches the nodes again after the upgrade.",
  'actors/api/problems/full-disk.ts: if (this.#period === null || !hasCurrentRules(state)) return null;':
    'The leader decides whether it proposes the cause `disk_full`, which the previous release lacks.',
  'actors/api/problems/problem-watch.ts: if (!cluster.isLeader() || !hasCurrentRules(state)) return;':
    'The leader decides whether it proposes the cause `long_shutdown`, which the previous release lacks.',
  'actors/api/runs/obstacles.ts: can_queue: hasCurrentRules(sources.state) && !job.disabled,':
    'Only a field of a response.',
  "actors/api/runs/permission.ts: if (!hasCurrentRules(state)) refuse('servers_too_old', `${permission} requires that all servers are upgraded`);":
    'Refuses a request to queue or force a run before anything is proposed.',
  'actors/api/runs/planned-runs.ts: if (query.after !== undefined || !hasCurrentRules(state)) return cancelFrom(first);':
    'The API proposes `cancelPlannedRuns` instead of `cancelPrefix`, which the previous release lacks.',
  'actors/api/server/writes.ts: const applied = source.isApplied === true && hasCurrentRules(this.#state) && { isApplied: true };':
    'The API leaves a field out of the `setJob` that it proposes.',
  'actors/dispatcher/core/dispatcher.ts: if (isPossiblySent || !hasCurrentRules(this.#stored)) return false;':
    'The leader proposes a loss instead of returning the attempt, which the previous release would let wait for a connection.',
  'actors/dispatcher/core/placement.ts: return { deadNodes: { count: dead.length, first, ...(hasCurrentRules(this.#stored) && { names: dead }) } };':
    'The leader leaves the names of dead nodes out of the command that it proposes.',
  'actors/dispatcher/core/placement.ts: const takesTurns = isReleasedLate === true && hasCurrentRules(this.#stored);':
    'The leader chooses the nodes of a late launch. The log only has the chosen ones.',
  'actors/dispatcher/core/placement.ts: const takesTurns = waits?.isTurn === true || (isReleased && hasCurrentRules(this.#stored));':
    'The leader chooses the nodes of work that has waited. The log only has the chosen ones.',
  'actors/dispatcher/core/start-times.ts: if (!isFirstAttempt(work.reason) || !hasCurrentRules(this.#stored)) return nowMs;':
    'The leader decides whether it spreads the starts of instances after a pause, before it proposes them.',
  'actors/scheduler/bulk-changes.ts: return hasCurrentRules(this.#reader)':
    'The leader proposes an error for a job of a bulk change, instead of a definition with newer keys.',
  "actors/scheduler/reread-tags.ts: if (this.#after === undefined) this.#after = hasCurrentRules(this.#reader) ? null : '';":
    'Only decides whether the leader logs warnings about tags that will change their meaning.',
  'actors/scheduler/zone-rules.ts: if (!this.#isComparing && atMs >= this.#compareAtMs && hasCurrentRules(reader) && reader.timezone() !== null)':
    'The leader decides whether it prepares `setZoneRules`, which the previous release lacks.',
  'actors/state/actor.ts: const isUpgrading = this.#ledger.hasRules(oldestLevel) && !this.#ledger.hasRules(commandLevel);':
    "Decides how a server compares its state with the leader's, not what it applies. See `upgrade.test.ts`.",
  'src/state/machine/commands.ts: if (level >= release013Level && !ledger.hasRules(release013Level))':
    'Only asked by the command that adopts the rules of this release, which the previous release never applies.',
  'src/state/runs/verdict/due-work.ts: if (agent === undefined || followsParentNodes(job) || !hasCurrentRules(state)) return false;':
    'Part of a verdict, which is derived from the stored state. No command computes one.',
};
