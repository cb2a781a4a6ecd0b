/**
 * Each release that adds commands or fields to the log gets a higher command level. Servers announce their level. New
 * commands and fields are only used once all servers of the cluster support them.
 */
export const commandLevel = 9;

/**
 * The command level of release 0.4.0. All servers of a running cluster support it, because older ones are refused
 * (`oldestClusterRelease` in `src/common/version.ts`).
 */
export const oldestLevel = 6;
export const release05Level = 7;
export const release06Level = 8;
export const release07Level = 9;
