import { command } from '../machine/command-row.ts';
import {
  applyBeginCrontabSwitch,
  applyEndCrontabSwitch,
  beginCrontabSwitchFields,
  endCrontabSwitchFields,
} from './apply-crontab-switch.ts';

export const crontabCommands = {
  /** Moves crontab lines of a host to Carillon or back. The leader continues this, even if the client is gone. */
  beginCrontabSwitch: command({
    code: 49,
    fields: beginCrontabSwitchFields,
    purpose: 'change',
    jobs: ({ begun }) => (begun.to === 'cron' ? begun.jobs : []),
    audit: ({ begun: { to, node, jobs } }) => ({
      action: to === 'cron' ? 'crontabs_restored' : 'crontabs_switched',
      about: `${node}: ${jobs.length} ${jobs.length === 1 ? 'line' : 'lines'}`,
    }),
    apply: applyBeginCrontabSwitch,
  }),
  endCrontabSwitch: command({
    code: 50,
    fields: endCrontabSwitchFields,
    purpose: 'end',
    jobs: ({ enabled }) => enabled.map(({ job }) => job),
    apply: applyEndCrontabSwitch,
  }),
};
