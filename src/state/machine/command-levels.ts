/**
 * Each release that adds commands or fields to the log gets a higher command level. Servers announce their level. New
 * commands and fields are only used once all servers of the cluster support them.
 */
export const commandLevel = 15;

/**
 * The command level of the previous release, 0.12. All servers of a running cluster support it, because older ones are
 * refused (`oldestClusterRelease` in `src/common/version.ts`).
 */
export const oldestLevel = 14;

export const release08Level = 10;

export const release011Level = 13;

export const release012Level = 14;

export const release013Level = 15;

/** For code outside the state machine: whether the cluster has adopted the rules of this release. */
export const hasCurrentRules = (reads: { single(name: 'ruleLevel'): number | undefined }): boolean =>
  (reads.single('ruleLevel') ?? 0) >= release013Level;

/** The ledger of the state machine, or a reader of the state. */
export type RuleSource = { hasRules(level: number): boolean } | Parameters<typeof hasCurrentRules>[0];

/** Like `hasCurrentRules`, for code that runs both inside and outside the state machine. */
export const followsCurrentRules = (source: RuleSource): boolean =>
  'hasRules' in source ? source.hasRules(release013Level) : hasCurrentRules(source);

/**
 * Whether the state was converted from a release before the previous one, and no leader has adopted newer rules since.
 * The rules by which that release would have applied the rest of its log are not known here. See `origin` in `StateMeta`.
 */
export const hasUnknownRules = (origin: number | null, ruleLevel: number): boolean =>
  origin !== 0 && ruleLevel < oldestLevel;

/** Whether the cluster is new, and its first leader hasn't adopted any rules yet. */
export const hasNoRules = (origin: number | null, ruleLevel: number): boolean => origin === 0 && ruleLevel === 0;
