/**
 * The compatibility branches that no recorded log reaches, by their names, each with the reason. A branch that decides
 * something while a command is applied needs a log in `branch-logs.ts` instead.
 */
export const unreachedBranches: Readonly<Record<string, string>> = {
  'actors/api/backups/backup.ts: return importSourceOf(header).hasEarlierDefaults === false && isUpgradingFrom013(this.#services.state);':
    'Refuses a restore before anything is proposed.',
  'actors/scheduler/bulk-changes.ts: return !isUpgradingFrom013(this.#reader)':
    'The leader proposes an error for a job of a bulk change, instead of a definition with newer keys.',
  'actors/state/actor.ts: const isUpgrading = this.#ledger.hasRules(oldestLevel) && isUpgradingFrom013(this.#ledger);':
    "Decides how a server compares its state with the leader's, not what it applies. See `upgrade.test.ts`.",
};
