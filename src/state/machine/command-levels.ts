/**
 * Each release that adds commands or fields to the log gets a higher command level. Servers announce their level. New
 * commands and fields are only used once all servers of the cluster support them.
 */
export const commandLevel = 16;

/**
 * The command level of the previous release, 0.13. All servers of a running cluster support it, because older ones are
 * refused (`oldestClusterRelease` in `src/common/version.ts`).
 */
export const oldestLevel = 15;

export const release014Level = 16;

/** The ledger of the state machine, or a reader of the state. */
export type RuleSource = { hasRules(level: number): boolean } | { single(name: 'ruleLevel'): number | undefined };

/**
 * Whether some servers may still run release 0.13, so that all must decide as it does. This is the mark of all code that
 * only exists for the rolling upgrade. Where no condition is needed, a comment begins with "Upgrading from 0.13:".
 */
export const isUpgradingFrom013 = (source: RuleSource): boolean =>
  'hasRules' in source ? !source.hasRules(release014Level) : (source.single('ruleLevel') ?? 0) < release014Level;

/**
 * Whether the state was converted from a release before the previous one, and no leader has adopted newer rules since.
 * The rules by which that release would have applied the rest of its log are not known here. See `origin` in `StateMeta`.
 */
export const hasUnknownRules = (origin: number | null, ruleLevel: number): boolean =>
  origin !== 0 && ruleLevel < oldestLevel;

/** Whether the cluster is new, and its first leader hasn't adopted any rules yet. */
export const hasNoRules = (origin: number | null, ruleLevel: number): boolean => origin === 0 && ruleLevel === 0;
