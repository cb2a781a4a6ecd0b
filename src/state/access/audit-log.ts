import type { StringMap } from '../../common/string-map.ts';
import type { WallMs } from '../../common/units.ts';
import type { Overlay, OverlayTable } from '../machine/overlay.ts';
import type { AuditRange, AuditRecord } from './records.ts';

export const limits = {
  /** Maximum number of records in the audit log. */
  auditRecords: 250_000,
  /** Records in the audit log are deleted after this time. A yearly review can look back over a whole year. */
  auditMs: 400 * 86_400_000,
  /** Number of routine requests (see `isRoutine`) that are recorded for one caller in an hour. That fits for `auditMs`. */
  routineAuditRecords: 20,
  /** Total length of the parameters in one record. */
  auditParamCharacters: 500,
  /** Restored records are sorted in by time. That is only done if no more than this many later ones have to move. */
  movedAuditRecords: 10_000,
} as const;

type Bounds = { readonly auditRecords: number; readonly auditMs: number };

/** Upgrading from 0.13: its bounds. */
const formerBounds: Bounds = { auditRecords: 50_000, auditMs: 90 * 86_400_000 };

/** Returns the parameters of a run for its record. */
export function auditedParams(params: StringMap = {}): Pick<AuditRecord, 'params'> {
  const pairs = Object.entries(params).sort(([a], [b]) => (a < b ? -1 : 1));
  const share = Math.floor(limits.auditParamCharacters / pairs.length);
  const cut = (pair: string): string =>
    pair.length > share ? `${pair.slice(0, share).replace(/[\ud800-\udbff]$/, '')}…` : pair;
  return pairs.length === 0 ? {} : { params: pairs.map(([name, value]) => cut(`${name}=${value}`)) };
}

/** Zero-padded to 16 digits, so that keys sort by number. */
export const auditKey = (number: number): string => String(number).padStart(16, '0');

const HOUR_MS = 3_600_000;

/** The audit log. Records are deleted when they are too old, or when there are too many. */
export class AuditLedger {
  readonly #overlay: Overlay;
  readonly #records: OverlayTable<AuditRecord>;
  /** The oldest audit record. It is cached, so that it doesn't have to be read each time a record is added. */
  #oldest: { readonly number: number; readonly atMs: WallMs } | null = null;

  constructor(overlay: Overlay) {
    this.#overlay = overlay;
    this.#records = overlay.table('audit', () => false);
  }

  /** Adds the record, unless its caller has too many routine ones in this hour. */
  addRoutine(record: AuditRecord, isUpgrading: boolean): void {
    const range = this.#overlay.single('audit') ?? { first: 0, end: 0 };
    const ownHour = Math.floor(record.atMs / HOUR_MS);
    // The clocks of servers differ, so a request from the previous hour must not reset the counts.
    const isCurrent = range.routine !== undefined && [ownHour, ownHour + 1].includes(range.routine.hour);
    const { hour, callers } = (isCurrent ? range.routine : undefined) ?? { hour: ownHour, callers: [] };
    const records = callers.find(({ who }) => who === record.who)?.records ?? 0;
    if (records >= limits.routineAuditRecords) return;
    const others = callers.filter(({ who }) => who !== record.who);
    const routine = { hour, callers: [...others, { who: record.who, records: records + 1 }] };
    this.#overlay.setSingle('audit', { ...range, routine });
    this.add(record, isUpgrading);
  }

  add(record: AuditRecord, isUpgrading: boolean): void {
    const bounds = isUpgrading ? formerBounds : limits;
    const range = this.#overlay.single('audit') ?? { first: 0, end: 0 };
    let { first, end } = range;
    this.#records.add(auditKey(end), record);
    end += 1;
    // Each time a record is added, up to two surplus or expired ones are deleted. So no separate command is needed.
    for (let dropped = 0; dropped < 2 && this.#isExpendable(first, end, record.atMs, bounds); dropped += 1) {
      this.#records.delete(auditKey(first));
      first += 1;
    }
    this.#overlay.setSingle('audit', { ...range, first, end });
  }

  /** Adds those records of a backup that the log lacks. */
  restore(restored: readonly AuditRecord[]): void {
    const range = this.#overlay.single('audit') ?? { first: 0, end: 0 };
    const later = this.#since(Math.min(...restored.map(({ atMs }) => atMs)), range);
    if (later === null) return;
    // Several requests can have equal records.
    const known = new Map<string, number>();
    for (const key of later.map(identityOf)) known.set(key, (known.get(key) ?? 0) + 1);
    const added = restored.filter((record) => {
      const copies = known.get(identityOf(record)) ?? 0;
      known.set(identityOf(record), copies - 1);
      return copies <= 0;
    });
    if (added.length === 0) return;
    const merged = [...added, ...later].sort((a, b) => a.atMs - b.atMs);
    const start = range.end - later.length;
    for (const [at, record] of merged.entries()) this.#records.put(auditKey(start + at), record);
    const end = start + merged.length;
    const first = Math.max(range.first, end - limits.auditRecords);
    for (let number = range.first; number < first; number += 1) this.#records.delete(auditKey(number));
    this.#oldest = null;
    this.#overlay.setSingle('audit', { ...range, first, end });
  }

  /** Returns the records from this time on, oldest first. Null if there are too many. */
  #since(fromMs: number, { first, end }: AuditRange): readonly AuditRecord[] | null {
    const found: AuditRecord[] = [];
    const isLater = (number: number): boolean => (this.#records.get(auditKey(number))?.atMs ?? 0) >= fromMs;
    if (end - first > limits.movedAuditRecords && isLater(end - limits.movedAuditRecords - 1)) return null;
    for (let number = end - 1; number >= first; number -= 1) {
      const record = this.#records.get(auditKey(number));
      if (record === undefined || record.atMs < fromMs) break;
      found.push(record);
    }
    return found.reverse();
  }

  #isExpendable(first: number, end: number, now: WallMs, bounds: Bounds): boolean {
    if (end - first > bounds.auditRecords) return true;
    if (end - first <= 1) return false;
    if (this.#oldest?.number !== first) {
      const record = this.#records.get(auditKey(first));
      this.#oldest = record === undefined ? null : { number: first, atMs: record.atMs };
    }
    return this.#oldest !== null && this.#oldest.atMs < now - bounds.auditMs;
  }
}

const identityOf = ({ atMs, who, from, action, about }: AuditRecord): string =>
  [atMs, who, from, action, about].join('\0');
