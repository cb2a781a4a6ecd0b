export const storeLimits = {
  /** LMDB's maximum key length with pages of 4 KiB. */
  storeKeyBytes: 1_978,
} as const;
