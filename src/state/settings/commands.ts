import type { WallMs } from '../../common/units.ts';
import { amount, flag, nullable, oneOf, record, text } from '../../encoding/shapes.ts';
import { clockChangeRules } from '../../schedule/zone-table.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import { adoptTimezone, setCatchupWindow, setClockChange, setUntagged, shiftTimezone } from './apply-settings.ts';
import { catchupWindows, untaggedRules } from './records.ts';
import { applyZoneRules, setZoneRules } from './zone-rules.ts';

export const settingCommands = {
  setUntagged: command({
    code: 17,
    fields: record({ untagged: oneOf(...untaggedRules) }),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'untagged_jobs' }),
    apply(ledger, { untagged }, out) {
      setUntagged(ledger, untagged, out);
      return DONE;
    },
  }),
  setClockChange: command({
    code: 110,
    /**
     * `timezone` only applies if the cluster has no default time zone yet. `isChosen`: false if the first leader of a new
     * cluster proposes the rule in its configuration.
     */
    fields: record({ clockChange: oneOf(...clockChangeRules), timezone: text(), isChosen: flag }),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'clock_change' }),
    apply(ledger, { clockChange, timezone, isChosen }, out, index) {
      adoptTimezone(ledger, index, timezone, out);
      setClockChange(ledger, index, clockChange, isChosen, out);
      return DONE;
    },
  }),
  setCatchupWindow: command({
    code: 191,
    /** `timezone` only applies if the cluster has no default time zone yet. */
    fields: record({ rule: oneOf(...catchupWindows), timezone: text() }),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'catchup_window' }),
    apply(ledger, { rule, timezone }, out, index) {
      adoptTimezone(ledger, index, timezone, out);
      setCatchupWindow(ledger, index, rule, true, out);
      return DONE;
    },
  }),
  /** The leader proposes its configuration if the cluster lacks one of these. It replaces nothing that is already set. */
  adoptScheduleDefaults: command({
    code: 192,
    fields: record({
      timezone: text(),
      clockChange: oneOf(...clockChangeRules),
      catchupWindow: oneOf(...catchupWindows),
    }),
    purpose: 'change',
    isRequested: false,
    apply(ledger, { timezone, clockChange, catchupWindow }, out, index) {
      adoptTimezone(ledger, index, timezone, out);
      setClockChange(ledger, index, clockChange, false, out);
      setCatchupWindow(ledger, index, catchupWindow, false, out);
      return DONE;
    },
  }),
  setWeeklySummary: command({
    code: 193,
    fields: record({ isSent: flag }),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'weekly_summary' }),
    apply(ledger, { isSent }) {
      ledger.overlay.setSingle('hasWeeklySummary', isSent);
      return DONE;
    },
  }),
  /** The leader replicates the newest time zone rules of the servers. */
  setZoneRules: command({
    code: 240,
    fields: setZoneRules,
    purpose: 'change',
    isRequested: false,
    apply(ledger, rules, out, index) {
      applyZoneRules(ledger, rules, out, index);
      return DONE;
    },
  }),
  setTimezone: command({
    code: 31,
    /**
     * `changedAtMs`: when a user changed the time zone. Null if a new leader proposes its own time zone, which is
     * ignored if the cluster already has a default.
     */
    fields: record({ timezone: text(), changedAtMs: nullable(amount<WallMs>()) }),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'timezone' }),
    apply(ledger, { timezone, changedAtMs }, out, index) {
      if (changedAtMs === null) adoptTimezone(ledger, index, timezone, out);
      else shiftTimezone(ledger, index, timezone, changedAtMs, out);
      return DONE;
    },
  }),
};
