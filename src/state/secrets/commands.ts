import { record, text } from '../../encoding/shapes.ts';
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
  deleteSecret: command({
    code: 27,
    fields: record({ name: text() }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'secret_deleted', about: name }),
    apply: (ledger, { name }) => applyDeleteSecret(ledger, name),
  }),
};
