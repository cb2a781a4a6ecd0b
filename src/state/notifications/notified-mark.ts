import type { JobName, WallMs } from '../../common/units.ts';
import { amount, listOf, record, type Static, text } from '../../encoding/shapes.ts';
import type { Overlay } from '../machine/overlay.ts';

/**
 * Which news people have received. The next leader, or the only server after a restart, reports the rest. All news until
 * `untilMs` has been delivered, except about the jobs in `waiting`.
 */
export const notifiedMark = record({ untilMs: amount<WallMs>(), waiting: listOf(text<JobName>()) });
export type NotifiedMark = Static<typeof notifiedMark>;

/** A former leader may still send its last mark when the next one has stored a later one. */
export function setNotifiedMark(overlay: Overlay, mark: NotifiedMark): void {
  if (mark.untilMs > (overlay.single('notified')?.untilMs ?? 0)) overlay.setSingle('notified', mark);
}
