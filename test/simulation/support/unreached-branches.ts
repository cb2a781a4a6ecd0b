/**
 * The compatibility branches that no recorded log reaches, by their names, each with the reason. A branch that decides
 * something while a command is applied needs a log in `branch-logs.ts` instead.
 */
export const unreachedBranches: Readonly<Record<string, string>> = {
  'actors/api/backups/backup.ts: return importSourceOf(header).hasEarlierDefaults === false && isUpgradingFrom013(this.#services.state);':
    'Refuses a restore before anything is proposed.',
  'actors/notifier/core/incident-messages.ts: if (isUpgradingFrom013(this.#sources.state)) return [];':
    'Decides which messages the leader sends, not what it applies.',
  'actors/api/reruns/failed-nodes.ts: if (isUpgradingFrom013(services.state)) return failures;':
    'Decides which nodes a proposed rerun has.',
  "src/state/runs/not-done/saved-work.ts: if (learned !== undefined && isUpgradingFrom013(ledger)) ledger.overlay.table('parentCycles').put(name, learned);":
    'Needs the backup of a cluster that has had release 0.10, which a log of the previous release cannot produce.',
  'actors/api/nodes/node-records.ts: if (members === this.#agreeing || isUpgradingFrom013(state)) return;':
    'The leader decides whether it proposes `recordNodes`, which the previous release lacks.',
  'actors/api/problems/problem-watch.ts: if (isUpgradingFrom013(state)) return [];':
    'The leader decides whether it reports a kind of problem that the previous release lacks.',
  'actors/api/pauses/schedule-pauses.ts: ...(holdsPlanned === undefined && !isUpgradingFrom013(state) && usualHold),':
    'Decides which pause is proposed.',
  "actors/api/runs/permission.ts: if (isUpgradingFrom013(state)) reject('anyway', 'until all servers are upgraded, send only one of queue and anyway');":
    'Refuses a request before anything is proposed.',
  'actors/api/pauses/schedule-pauses.ts: const held = isUpgradingFrom013(services.state) ? undefined : findHeldDueTime(services.state.openWork(first.name));':
    'Decides what a response says.',
  'actors/scheduler/default-zone.ts: if (this.#current === null || (lacksRules && !isUpgradingFrom013(this.#reader))) return this.#takeOwnZone(atMs);':
    'The leader decides whether it proposes its settings for times.',
  'src/state/backups/backup.ts: const omitsDkronsRules = hasPreviousFormat === true || isUpgradingFrom013(snapshot);':
    'Decides what a backup contains.',
  'src/state/schedules/edit-effects.ts: if (after.job.latestOnly !== false || !isActive(stored) || !isActive(after.job) || isUpgradingFrom013(state))':
    'The server that proposes an edit decides whether the command has effects.',
  'actors/api/problems/problem-watch.ts: ...(isUpgradingFrom013(sources.state) ? [] : changedRisks(sources, stored, members)),':
    'The leader decides whether it proposes a kind of problem that the previous release lacks.',
  "actors/api/secrets/key-file.ts: if (isUpgradingFrom013(state)) return { type: 'note', action: `secrets_key_${how}`, about: ids.join(', ') };":
    'A server decides whether it proposes `recordSavedKeys`, which the previous release lacks.',
  'actors/api/jobs/applied-jobs.ts: if (jobs.length === 0 || isUpgradingFrom013(state)) return { changed: 0 };':
    'A server decides whether it proposes `noteFiledJobs`, which the previous release lacks.',
  "actors/api/nodes/lost-nodes.ts: caller === null || caller.role === 'admin' || isUpgradingFrom013(state) ? {} : { isOperator: true };":
    'A server decides whether a command says that an operator has requested it.',
  'actors/scheduler/actor.ts: const doubtsRuns = isLongRewind(job, nowMs) && !isUpgradingFrom013(this.#reader);':
    'The leader decides whether a rewind has a field that the previous release lacks.',
  'actors/scheduler/bulk-changes.ts: return !isUpgradingFrom013(this.#reader)':
    'The leader proposes an error for a job of a bulk change, instead of a definition with newer keys.',
  'actors/state/actor.ts: const isUpgrading = this.#ledger.hasRules(oldestLevel) && isUpgradingFrom013(this.#ledger);':
    "Decides how a server compares its state with the leader's, not what it applies. See `upgrade.test.ts`.",
};
