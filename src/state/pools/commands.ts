import { count, nullable, record, text } from '../../encoding/shapes.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';

export const poolCommands = {
  setPool: command({
    code: 16,
    /** `size`: null removes the limit. */
    fields: record({ name: text(), size: nullable(count()) }),
    purpose: 'change',
    audit: ({ name }) => ({ action: 'pool_set', about: name }),
    apply(ledger, { name, size }) {
      ledger.pools.setSize(name, size);
      return DONE;
    },
  }),
};
