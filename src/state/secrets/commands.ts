import { listOf, oneOf, record, text } from '../../encoding/shapes.ts';
import { release014Level } from '../machine/command-levels.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import { applyDeleteSecret, applySetSecret, setSecretFields } from './apply-secret.ts';

export const secretCommands = {
  setSecret: command({
    code: 26,
    fields: setSecretFields,
    purpose: 'change',
    audit: ({ name, replaces }) => ({ action: replaces === null ? 'secret_set' : 'secret_rekeyed', about: name }),
    apply: applySetSecret,
  }),
  /** Records that somebody has a copy of these keys. */
  recordSavedKeys: command({
    code: 28,
    fields: record({ ids: listOf(text()), how: oneOf('fetched', 'added') }),
    level: release014Level,
    // A full disk is a good reason to save the key.
    purpose: 'deletion',
    audit: ({ ids, how }) => ({ action: `secrets_key_${how}`, about: ids.join(', ') }),
    apply({ overlay }, { ids }) {
      overlay.setSingle('savedKeys', [...new Set([...(overlay.single('savedKeys') ?? []), ...ids])]);
      return DONE;
    },
  }),
  deleteSecret: command({
    code: 27,
    fields: record({ name: text() }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'secret_deleted', about: name }),
    apply: (ledger, { name }) => applyDeleteSecret(ledger, name),
  }),
};
