import { command } from '../machine/command-row.ts';
import { applyCorrectNextRuns } from '../settings/apply-settings.ts';
import { applyRewind } from './apply-rewind.ts';
import { correctNextRunsFields, rewindFields } from './command-fields.ts';

export const scheduleCommands = {
  /** Corrects jobs after the clock was ahead and was set back to `nowMs`. */
  rewindClock: command({ code: 15, fields: rewindFields, purpose: 'end', isRequested: false, apply: applyRewind }),
  /** Corrects the next runs of jobs that were computed with a previous default time zone. */
  correctNextRuns: command({
    code: 32,
    fields: correctNextRunsFields,
    purpose: 'end',
    isRequested: false,
    apply: applyCorrectNextRuns,
  }),
};
