/**
 * What can be done with a crontab line:
 * - `ready`: a job can replace it.
 * - `switched`: it was turned into a comment, because a job replaces it.
 * - `dead`: its user, program or folder doesn't exist, or it ends with CR LF.
 * - `ignored`: cron doesn't run it, for example because of an error in its file.
 * - `daemon`: it starts a background process, which would end with the agent.
 * - `reboot`: it runs when the host starts.
 * - `invalid`: it can't be converted to a job.
 */
export const lineStates = ['ready', 'switched', 'dead', 'ignored', 'daemon', 'reboot', 'invalid'] as const;
export type LineState = (typeof lineStates)[number];

/** A crontab line as an agent reports it. */
export interface ReportedLine {
  readonly path: string;
  readonly line: number;
  /** The part of the crontab's ID after the host. See `crontabId`. */
  readonly source: string;
  readonly id: string;
  /** Changes if the line or its variables are edited. */
  readonly hash: string;
  readonly schedule: string;
  readonly user: string;
  /** The command. Passwords are replaced by `***`. */
  readonly command: string;
  /** Whether the command, or a variable above the line, contains a password. */
  readonly hasPassword: boolean;
  readonly state: LineState;
  /** Why the line is in this state. Empty for `ready` and `switched`. */
  readonly reason: string;
}

/**
 * Which jobs a report contains. `ready`: those that can replace lines. `replaced`: those that the comments in the
 * crontabs would become if they were lines again.
 */
export const requestedJobs = ['none', 'ready', 'replaced'] as const;
export type RequestedJobs = (typeof requestedJobs)[number];

/** A crontab line that a server knows from the report of the agent. */
export interface LineRef {
  readonly source: string;
  readonly id: string;
  /** Empty if the line may have been edited since the report. */
  readonly hash: string;
}

/** Where a line should run: as a job of Carillon, or in cron. */
export const schedulers = ['carillon', 'cron'] as const;
export type Scheduler = (typeof schedulers)[number];

export interface MovedLines {
  /** The lines that now run where the server wants them to run, including those that already did. */
  readonly moved: readonly LineRef[];
  /** Number of lines that were changed for this. */
  readonly changed: number;
  /** When the crontabs were last changed. */
  readonly atMs: number;
  /** Why other lines were not moved. Empty if all were moved. */
  readonly problem: string;
}

/** The state of a line in its crontab, without its content. */
export interface KnownLine extends LineRef {
  readonly isSwitched: boolean;
}
