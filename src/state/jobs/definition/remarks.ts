/*
 * All warnings and notes about the definition of a job. A remark asks what somebody meant. If Carillon could know that,
 * it needs a better default, and if the input can't be meant, a refusal (`job-refusals.ts`). So each row says why neither
 * is possible.
 */

interface RemarkRow {
  /** A warning fails `apply --strict`, and a note doesn't. */
  readonly isNote: boolean;
  /** Why no safe default exists. */
  readonly reason: string;
  /** Set if a run can succeed without its work when the remark is right, and is ignored. */
  readonly mayHideFailure?: true;
}

const warning = (reason: string): RemarkRow => ({ isNote: false, reason });
const note = (reason: string): RemarkRow => ({ isNote: true, reason });
const risky = (row: RemarkRow): RemarkRow => ({ ...row, mayHideFailure: true });

export const remarkTable = {
  // Mistakes that would be refused.
  acceptedMistake: warning("Dkron's clients expect that such a job is saved. It fails visibly, or never starts"),
  storedMistake: risky(
    note('The job was stored before the refusal applied, or comes from another scheduler, and must go on'),
  ),

  // Keys and values.
  unrelatedKey: warning(
    'Dkron ignores unknown keys, and its clients send some. Nothing shows what they were meant for',
  ),
  unusedKey: note('The key has an effect on other runs of the job, or as soon as the job gets a schedule'),
  blankKey: note('Generated clients send null for each key that is not set, and people write it for the defaults'),
  debugIsOn: warning('In Dkron, any text turns it on. It only adds to the output'),
  bodyWithGet: warning('Some services, such as search engines, expect a body with GET'),
  bodyType: warning('Either the header or the body is wrong, and the receiver may accept both'),
  retiredUrl: note('Only the other service knows the new URL, and the old one works until its end'),

  // What the cluster lacks.
  missingInCluster: warning(
    'Somebody else may add the secret, variable or channel later. Until then, runs or alerts fail visibly',
  ),
  noMailServer: warning('Only an admin knows the mail server. Failed deliveries become a problem'),
  localMail: note('Nothing shows on which host a local user reads their mail'),
  unusableKey: warning('The secret can change without the job. Calls and deliveries fail visibly'),
  calendarEnds: warning('Only people know the holidays of later years'),
  noNode: warning('The node may join later. Until then, runs are listed as not done'),
  nodeAway: note('The tags are right. Runs are listed as not done until the node is back'),
  missingPlugin: note(
    'A plugin is configured on each node, where the servers cannot see it. Without it, runs fail visibly',
  ),
  slowRate: note('Either the rate or the schedules are wrong. Runs are late, but none is lost'),
  invalidPlans: warning('The change may be worth the planned runs. They are listed as not done'),

  // Commands.
  notExpanded: risky(warning("Dkron's jobs pass * and $ to their programs, which may expand them themselves")),
  literalWord: risky(warning('?, [ and # are common in arguments of programs, and as syntax of a shell')),
  listIsOneCommand: risky(warning('A list of files can be a program with its arguments, or several programs')),
  listMayBeOneCommand: note('The list looks like a program with its arguments, but stands under a key for scripts'),
  yamlChangesScript: risky(note('These are the rules of YAML, and comments or folded lines are often intended')),
  ignoredFirstLine: risky(note("The job names two shells. Dkron's shell: true has always won")),
  needsBash: risky(note('The job names sh, which is bash on some hosts')),
  uncheckedPipe: risky(note('The job names its shell, and its author may rely on the lack of pipefail')),
  innerPipe: risky(note('The further shell may run in a container or on another host, so options cannot be added')),
  ignoredResult: risky(note('These are the rules of shells, and many scripts rely on them')),
  ownPath: risky(note('A script in a job has no permanent file, and the check only guesses what $0 is used for')),
  curlIgnoresStatus: risky(note('It is the default of another program, and the status may not matter')),
  copiedCommand: note('Each of these can be intended. If not, the command usually fails visibly'),
  remoteCommand: note('Carillon cannot stop a process on another host, or in a container that it has not started'),
  literalVariable: risky(note('A $ or ~ in a value may be part of a password, or be meant for the program')),
  foreignPlaceholder: risky(warning('The text may be a template for the program or the receiver')),
  unknownPlaceholder: note('The text may be meant for the receiver'),
  basicPlaceholders: risky(warning('The job itself selects this mode')),

  // Times.
  doubtfulSchedule: warning('The expression is valid in cron and in Dkron, where jobs rely on this meaning'),
  noDueTime: warning('A job for a single time stays in its file after it has run. Calendars can get further days'),
  ignoredSchedule: warning("A step may keep its former schedule, as it does with Dkron's parent_job"),
  monthsWithoutRun: note('The 31st can be meant as the last day of each month, or as itself'),
  surprisingZone: note('The name has a fixed meaning in the time zone database, or in Dkron'),
  intervalStart: note("Dkron's intervals count from the time at which they are saved"),
  outsideHours: note('It says what the schedule and the hours mean together, which is often intended'),
  shortRetention: note('No more attempts can be stored for one job'),
  latestOnlyParams: note('The job itself asks for latest_only'),

  // Nodes.
  unknownTagValue: note('A node with this value may join later, or may have left'),
  exclusionScope: note('It says where the job runs, because an exclusion alone does not'),
  leftOutAgents: risky(note("Dkron's jobs select built-in tags, and must not begin to run on outbound agents")),
  ignoredTags: note('Tags also select jobs for pauses and filters'),
  otherNodeThanParent: note('Nothing shows whether a step needs the files of its parent. If so, it fails visibly'),
  sharedRun: note('One run for all nodes, and one for each, are both common'),

  // Alerts and webhooks.
  noRecipient: warning('Carillon cannot know whom to tell'),
  noHeartbeatRecipient: note('Carillon cannot know whom to tell, and people may only watch the pages'),
  unheardEvent: warning('Either the recipient or the event is missing. Failures still reach the default recipients'),
  ignoredRecipient: warning("Dkron's jobs have free text in these keys"),
  unreadablePath: warning('A secret must not become a parameter. No delivery matches, which its sender sees'),
  bodyOnlyPath: note('A body may have a field with this name'),

  // Chains.
  nextPair: note('Only the author knows which runs of two schedules belong together'),
  parentsNeverMeet: warning('A parent may run long enough to meet the other one. If not, the job is listed as blocked'),
  joinLeavesOut: warning('A join has one leading parent, and its author may want exactly that'),
  overtakenDelivery: note('A later step may have to handle each delivery'),
} as const satisfies Record<string, RemarkRow>;

export type RemarkName = keyof typeof remarkTable;

export interface Remark {
  readonly name: RemarkName;
  readonly isNote: boolean;
  /** The key that it is about. Empty if there is none. */
  readonly field: string;
  readonly text: string;
  /** A secret that doesn't exist. */
  readonly secret?: string;
}

const none: readonly Remark[] = [];

/** Returns a remark for each text. */
export function remarks(name: RemarkName, field: string, texts: string | Iterable<string> | null): readonly Remark[] {
  if (texts === null) return none;
  const all = typeof texts === 'string' ? [texts] : [...texts];
  return all.map((text) => ({ name, isNote: remarkTable[name].isNote, field, text }));
}
