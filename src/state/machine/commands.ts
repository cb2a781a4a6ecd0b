import type { WallMs } from '../../common/units.ts';
import { amount, count, later, record, type Static, text } from '../../encoding/shapes.ts';
import { accessCommands } from '../access/commands.ts';
import type { Requester } from '../access/records.ts';
import { backupCommands } from '../backups/commands.ts';
import { calendarCommands } from '../calendars/commands.ts';
import { adoptRules, ruleAdoption } from '../conversion/adopt-rules.ts';
import { crontabCommands } from '../crontabs/commands.ts';
import { inboundCommands } from '../inbound/commands.ts';
import { jobCommands } from '../jobs/commands.ts';
import { nodeCommands } from '../nodes/commands.ts';
import { notificationCommands } from '../notifications/commands.ts';
import { pauseCommands } from '../pauses/commands.ts';
import { poolCommands } from '../pools/commands.ts';
import { problemCommands } from '../problems/commands.ts';
import { rerunCommands } from '../reruns/commands.ts';
import { runCommands } from '../runs/commands.ts';
import { scheduleCommands } from '../schedules/commands.ts';
import { secretCommands } from '../secrets/commands.ts';
import { settingCommands } from '../settings/commands.ts';
import { variableCommands } from '../variables/commands.ts';
import { DONE } from './command-results.ts';
import { command } from './command-row.ts';

/**
 * The commands of the replicated log. Each contains all times, random choices and time zone results that are needed to
 * apply it, so that every server gets the same result. To add a command, add a row with an unused code and the
 * level of the next release to `commands.ts` of its subject.
 */
export const commands = {
  /**
   * Compares the states of all servers, without changing them. The command contains the hash of the leader's state
   * after the entry `markedIndex` (0 for none). Each server compares it with its own hash for that entry, and stores
   * its hash after this entry for the next check (guarantee P6). Hashes of different formats are not compared.
   */
  checkState: command({
    code: 11,
    fields: record({
      format: count(),
      markedIndex: count(),
      first: count(),
      second: count(),
      /** The origin of the leader's state, and its decisions before `markedIndex`. See `ConsistencyCheck`. */
      origin: later(count(), 0),
      decisions: later(count()),
    }),
    purpose: 'change',
    isRequested: false,
    apply: () => DONE,
  }),
  /**
   * Begins to apply the rules of a release, and to store its records. A new leader sends this command when all servers
   * of the cluster support them, so that all servers switch at the same log entry.
   */
  adoptRules: command({
    code: 47,
    fields: ruleAdoption,
    level: ({ level }) => level,
    purpose: 'end',
    isRequested: false,
    apply(ledger, adoption, out, index) {
      adoptRules(ledger, adoption, out, index);
      return DONE;
    },
  }),
  /** Earlier releases have converted their data with these commands. Their logs can still contain them. */
  continueBackfill: command({ code: 46, fields: record({}), purpose: 'end', isRequested: false, apply: () => DONE }),

  identifyJobs: command({
    code: 48,
    fields: record({ after: text(), nowMs: amount<WallMs>() }),
    purpose: 'end',
    isRequested: false,
    apply: () => DONE,
  }),
  ...jobCommands,
  ...runCommands,
  ...rerunCommands,
  ...scheduleCommands,
  ...pauseCommands,
  ...calendarCommands,
  ...poolCommands,
  ...nodeCommands,
  ...secretCommands,
  ...variableCommands,
  ...accessCommands,
  ...problemCommands,
  ...notificationCommands,
  ...backupCommands,
  ...crontabCommands,
  ...settingCommands,
  ...inboundCommands,
};

type Commands = typeof commands;

export type CommandBody = {
  readonly [Type in keyof Commands]: { readonly type: Type } & Static<Commands[Type]['fields']>;
}[keyof Commands];

/** A command, and who requested it. */
export type Command = CommandBody & {
  /** The user who requested the command. Undefined if there was none, or if the command comes from an older server. */
  readonly by?: Requester;
  /**
   * Whether previous versions of the changed jobs are stored. Only set together with `by`, and if all servers support
   * it.
   */
  readonly keepsFormer?: true;
};

/** Commands that the scheduler proposes for maintenance. */
export type MaintenanceCommand = Extract<
  Command,
  {
    type:
      | 'prune'
      | 'rewindClock'
      | 'adoptRules'
      | 'setTimezone'
      | 'setZoneRules'
      | 'setClockChange'
      | 'adoptScheduleDefaults'
      | 'correctNextRuns'
      | 'resumeSchedules'
      | 'continueBulkChange'
      | 'startPlannedRuns'
      | 'sweepPlans'
      | 'expireAwaited';
  }
>;
