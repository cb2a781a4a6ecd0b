export const secretLimits = {
  /**
   * Maximum size of a secret, in bytes. This is enough for a private key with its certificates. Linux allows 128 KiB
   * for an environment variable.
   */
  secretBytes: 65_536,
  /** Minimum length of a secret. Secrets are masked in outputs, and shorter ones would match unrelated text. */
  minSecretCharacters: 4,
} as const;
