import type { StoreSpace } from './port.ts';

export const limits = {
  /**
   * Disk space reserved for recording runs, but at most a twentieth of the disk. If less is free, client writes get
   * status 507.
   */
  diskReserveBytes: 64 << 20,
} as const;

export const reserveBytesOf = (totalBytes: number): number => Math.min(limits.diskReserveBytes, totalBytes / 20);

/**
 * Whether a copy of the state must end, because the files grow while it lasts, and will soon reach the reserve. `before`
 * is the space at its beginning. If the disk was already that full, the copy may continue while it takes hardly any
 * space, because a new server can be the cure.
 */
export function threatensReserve(before: StoreSpace | null, now: StoreSpace | null): boolean {
  if (before === null || now === null) return false;
  const reserveBytes = reserveBytesOf(now.totalBytes);
  return now.freeBytes < 2 * reserveBytes && before.freeBytes - now.freeBytes > reserveBytes / 8;
}
