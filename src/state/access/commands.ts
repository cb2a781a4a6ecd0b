import { listOf, record, text } from '../../encoding/shapes.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import { accessChangeFields } from './access.ts';
import { loginGroup } from './records.ts';
import { applySessionChange, sessionChange } from './sessions.ts';

export const accessCommands = {
  changeAccess: command({
    code: 18,
    fields: accessChangeFields,
    // Revoking a token counts as a deletion, because it must be possible even if the disk is full.
    purpose: 'deletion',
    audit({ change }) {
      if (change.type === 'setRule') return { action: 'settings_changed', about: 'tokens' };
      if (change.type === 'setToken') return { action: 'token_created', about: change.token.name };
      return { action: 'token_revoked', about: change.name };
    },
    apply(ledger, { change }) {
      if (!isUpgradingFrom013(ledger)) ledger.access.recordEndOfFirstSteps(change);
      ledger.access.apply(change);
      return DONE;
    },
  }),
  /** Adds an entry to the audit log for an action that doesn't change the state. */
  note: command({
    code: 19,
    fields: record({ action: text(), about: text() }),
    purpose: 'deletion',
    audit: ({ action, about }) => ({ action, about }),
    apply: () => DONE,
  }),
  /** Replaces the table of login groups. */
  setLoginGroups: command({
    code: 42,
    fields: record({ groups: listOf(loginGroup) }),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'login_groups' }),
    apply(ledger, { groups }) {
      ledger.overlay.setSingle('loginGroups', groups);
      return DONE;
    },
  }),
  changeSession: command({
    code: 43,
    fields: record({ change: sessionChange }),
    // Counts as a deletion, because people must be able to log in even if the disk is full.
    purpose: 'deletion',
    audit({ change }) {
      if (change.type === 'start') return { action: 'logged_in', about: change.session.name };
      return change.type === 'end' ? { action: 'logged_out', about: change.name } : null;
    },
    apply(ledger, { change }) {
      if (change.type === 'start' && !isUpgradingFrom013(ledger)) ledger.overlay.setSingle('hasEndedFirstSteps', true);
      applySessionChange(ledger.overlay, change);
      return DONE;
    },
  }),
};
