export const jobListLimits = {
  /** Maximum number of job owners that are offered as suggestions. */
  listedOwners: 1_000,
} as const;
