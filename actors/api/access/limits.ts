export const loginLimits = {
  /** Sessions that were not used for this time are removed. The browser deletes its cookie after the same time. */
  sessionMs: 30 * 86_400_000,
  /** How long a session stays valid if the provider doesn't confirm it, because it is down or doesn't support this. */
  unconfirmedSessionMs: 8 * 3_600_000,
  /** Maximum number of groups that are stored for a person. Groups with a role in Carillon take precedence. */
  groupsPerPerson: 100,
  /** Maximum length of a group's name, in characters. */
  groupCharacters: 256,
} as const;
