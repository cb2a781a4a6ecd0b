import type { WallMs } from '../../common/units.ts';
import { amount, bytes, record, type Static, text } from '../../encoding/shapes.ts';

/**
 * A secret that jobs can use. The state only contains the encrypted value. The servers store the key separately
 * (docs/guide/secrets.md).
 */
export const secretRecord = record({
  name: text(),
  /** The encrypted value, created by `SecretKeys`. */
  sealed: bytes,
  /** When the value was last set. */
  changedAtMs: amount<WallMs>(),
});
export type SecretRecord = Static<typeof secretRecord>;
