import { count, later, nullable, record, text } from '../../encoding/shapes.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';

export const poolCommands = {
  setPool: command({
    code: 16,
    /** `size`: null removes the limits. `rate`: see `setLimits`. */
    fields: record({ name: text(), size: nullable(count()), rate: later(text()) }),
    purpose: 'change',
    audit: ({ name }) => ({ action: 'pool_set', about: name }),
    apply(ledger, { name, size, rate }) {
      ledger.pools.setLimits(name, size, rate);
      return DONE;
    },
  }),
};
