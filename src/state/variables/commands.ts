import { record, text } from '../../encoding/shapes.ts';
import { DONE, refusedInUse } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import { variableRecord } from './records.ts';
import { variableKey } from './variables.ts';

export const variableCommands = {
  setVariable: command({
    code: 80,
    fields: record({ variable: variableRecord }),
    purpose: 'change',
    audit: ({ variable }) => ({ action: 'variable_set', about: variable.name }),
    apply(ledger, { variable }) {
      ledger.overlay.table('variables').put(variable.name, variable);
      return DONE;
    },
  }),
  deleteVariable: command({
    code: 81,
    fields: record({ name: text() }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'variable_deleted', about: name }),
    apply(ledger, { name }) {
      const users = ledger.secrets.usersOf(variableKey(name));
      if (users.length > 0) return refusedInUse('variable_in_use', users, `the variable ${name}`);
      ledger.overlay.table('variables').delete(name);
      return DONE;
    },
  }),
};
