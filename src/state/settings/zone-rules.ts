import { type LogIndex, type WallMs, wallMs } from '../../common/units.ts';
import { amount, count, listOf, record, type Static, text } from '../../encoding/shapes.ts';
import { zoneGroups } from '../../schedule/zone-offer.ts';
import { shiftLimits } from '../../schedule/zone-shifts.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { zoneRulesSource } from './records.ts';

export const setZoneRules = record({
  /** The index of the rules that the leader has compared these with. The command is ignored if they have changed since. */
  after: count(),
  nowMs: amount<WallMs>(),
  source: zoneRulesSource,
  /** The offer from which `zones` come. It is not that of `source` if its servers are absent. */
  offerId: text(),
  zones: zoneGroups,
  /** The zones in use. They keep their former rules until the new ones follow. */
  used: listOf(text()),
  /** The zones in use whose recent local times change, with their current UTC offsets. */
  shifted: listOf(record({ name: text(), offsetBefore: amount() })),
});
export type SetZoneRules = Static<typeof setZoneRules>;

export function applyZoneRules(ledger: Ledger, command: SetZoneRules, out: Change[], index: LogIndex): void {
  const { timezone, overlay } = ledger;
  if (timezone === null || (timezone.rules?.index ?? 0) !== command.after) return;
  const { source, nowMs, offerId, used, shifted } = command;
  const isOtherSource = overlay.single('zoneRules')?.id !== source.id;
  overlay.setSingle('zoneRules', source);
  const sinceMs = timezone.rules?.sinceMs ?? wallMs(0);
  // A time in the future comes from a wrong clock, and would hold back all jobs.
  if (!isOtherSource && command.zones.length === 0 && sinceMs <= nowMs) return;
  const table = overlay.table('zones');
  const unused: string[] = [];
  table.visit('', (name, zone) => {
    if (zone.offerId !== source.id && !used.includes(name)) unused.push(name);
    return true;
  });
  for (const name of unused) table.delete(name);
  for (const { names, offsets } of command.zones) {
    for (const name of names) {
      const earlier = (table.get(name)?.shifts ?? []).filter(({ atMs }) => atMs < nowMs);
      const added = shifted
        .filter((one) => one.name === name)
        .map(({ offsetBefore }) => ({ atMs: nowMs, offsetBefore }));
      table.put(name, { offerId, offsets, shifts: [...earlier, ...added].slice(-shiftLimits.shifts) });
    }
  }
  const launchesSinceMs = shifted.length > 0 ? nowMs - shiftLimits.overlapMs : sinceMs <= nowMs ? sinceMs : 0;
  ledger.timezone = { ...timezone, index, rules: { index, sinceMs: wallMs(launchesSinceMs) } };
  out.push({ type: 'timezoneSet', timezone: timezone.name });
}
