import { command } from '../machine/command-row.ts';
import { applyDeliver } from './apply-deliver.ts';
import { applyExpire } from './apply-expire.ts';
import { applyPing } from './apply-ping.ts';
import { applyLateResult } from './apply-result.ts';
import { deliverFields, expireFields, pingFields, resultFields, setJobUrlFields } from './command-fields.ts';
import { applySetJobUrl } from './job-urls.ts';

export const inboundCommands = {
  setJobUrl: command({
    code: 130,
    fields: setJobUrlFields,
    purpose: 'change',
    audit: ({ job, replaces }) => (replaces ? { action: 'job_url_replaced', about: job } : null),
    apply: applySetJobUrl,
  }),
  ping: command({ code: 131, fields: pingFields, purpose: 'launch', apply: applyPing }),
  /** The result of an attempt whose call was accepted with 202. */
  reportResult: command({ code: 132, fields: resultFields, purpose: 'end', apply: applyLateResult }),
  deliver: command({ code: 133, fields: deliverFields, purpose: 'launch', apply: applyDeliver }),
  /** Ends the due times and attempts for which no ping or result has arrived in time. */
  expireAwaited: command({
    code: 134,
    fields: expireFields,
    purpose: 'end',
    isRequested: false,
    apply: applyExpire,
  }),
};
