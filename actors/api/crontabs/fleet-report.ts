import { count, flag, listOf, mapOf, objectOf, oneOf, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { lineStates } from '../../../src/importers/crontab/reported-lines.ts';
import type { CrontabsReply } from '../../crontabs/protocol.ts';
import type { CrontabJob, CrontabJobs } from './crontab-jobs.ts';

/** In addition to the states that an agent reports, a line can run twice or not at all. */
const fleetLineStates = ['both', 'neither', ...lineStates] as const;
type FleetLineState = (typeof fleetLineStates)[number];

const hostStates = ['cron', 'carillon', 'partly', 'empty', 'unfinished', 'offline', 'not_managed', 'failed'] as const;

const hostReport = objectOf({
  node: text,
  state: {
    ...oneOf(hostStates),
    description:
      'Who runs the crontab lines that can move: `cron`, `carillon`, or `partly` both. `empty`: there are none. `unfinished`: the last request to move lines is not complete yet. `not_managed`: the node runs without `--manage-crontabs`.',
  },
  problem: { ...text, description: 'Why the crontabs could not be read. Otherwise empty.' },
  lines: { ...mapOf(count), description: 'Number of lines in each state.' },
});

const lineGroup = objectOf({
  state: {
    ...oneOf(fleetLineStates),
    description:
      '`ready`: a job can replace the line. `switched`: a job has replaced it. `both`: cron and a job run it. `neither`: it is a comment, but its job does not exist, or is disabled although no user has disabled it. `dead`: its user, program or folder does not exist, or it ends with CR LF. `ignored`: cron does not run it. `daemon`: it starts a background process. `reboot`: it runs when the host starts. `invalid`: it cannot be converted.',
  },
  path: text,
  line: { ...count, description: 'Number of the line on the first host.' },
  schedule: text,
  user: text,
  command: { ...text, description: 'The command. Passwords are replaced by `***`.' },
  has_password: flag,
  reason: {
    ...text,
    description: 'Why the line is in this state. Empty if it is `ready`, or if its job has replaced it.',
  },
  hash: { ...text, description: 'Identifies the line, with its schedule, user, command and variables.' },
  jobs: { ...listOf(text), description: 'The jobs that were imported from the line.' },
  hosts: { ...listOf(text), description: 'The hosts whose crontabs contain this line.' },
});

const noteStamp = objectOf({ text, hosts: listOf(text) });

export const fleetReportSchema = objectOf({
  hosts: listOf(hostReport),
  lines: {
    ...listOf(lineGroup),
    description: 'The lines of all hosts. The same line on several hosts is listed once.',
  },
  notes: { ...listOf(noteStamp), description: 'What jobs will do differently from cron.' },
  timers: { ...listOf(noteStamp), description: 'Active timers of systemd, which Carillon does not replace.' },
  cron_jobs: {
    ...listOf(noteStamp),
    description: 'CronJobs of the Kubernetes clusters in which the nodes run jobs, as `NAMESPACE/NAME`.',
  },
});
export type FleetReport = ValueOf<typeof fleetReportSchema>;
type LineGroup = ValueOf<typeof lineGroup>;

/** What is known about a host. */
export interface ReportedNode {
  readonly node: string;
  /** Null if the crontabs were not reported. `state` and `problem` then contain the reason. */
  readonly report: CrontabsReply | null;
  readonly state: 'offline' | 'not_managed' | 'failed' | 'unfinished' | null;
  readonly problem: string;
}

/** Combines the reports of all hosts. */
export function combineReports(nodes: readonly ReportedNode[], jobs: CrontabJobs): FleetReport {
  const groups = new Map<string, LineGroup & { readonly hosts: string[]; readonly jobs: string[] }>();
  const notes = new Map<string, string[]>();
  const timers = new Map<string, string[]>();
  const cronJobs = new Map<string, string[]>();
  const hosts = nodes.map(({ node, report, state, problem }) => {
    const counts = new Map<FleetLineState, number>();
    for (const line of report?.lines ?? []) {
      const own = jobs.ofLine(node, line);
      const job = line.state === 'ready' ? jobs.responsibleFor(node, line, false) : own;
      const found =
        (line.state === 'ignored' ? null : jobs.findConflict(node, line.state === 'switched', job)) ?? line.state;
      counts.set(found, (counts.get(found) ?? 0) + 1);
      const { path, schedule, user, command, hash } = line;
      const reason = reasonOf(found, job) || line.reason;
      const key = JSON.stringify([found, path, schedule, user, command, reason, hash]);
      const group = groups.get(key) ?? {
        state: found,
        path,
        line: line.line,
        schedule,
        user,
        command,
        has_password: line.hasPassword,
        reason,
        hash,
        jobs: [],
        hosts: [],
      };
      groups.set(key, group);
      if (group.hosts.at(-1) !== node) group.hosts.push(node);
      if (own !== undefined) group.jobs.push(own.name);
    }
    addHost(notes, node, report?.notes);
    addHost(timers, node, report?.timers);
    addHost(cronJobs, node, report?.cronJobs);
    return { node, state: state ?? hostState(counts), problem, lines: Object.fromEntries(counts) };
  });
  const order = (group: LineGroup): number => fleetLineStates.indexOf(group.state);
  return {
    hosts,
    lines: [...groups.values()].sort((a, b) => order(a) - order(b) || b.hosts.length - a.hosts.length),
    notes: groupsOf(notes),
    timers: groupsOf(timers),
    cron_jobs: groupsOf(cronJobs),
  };
}

function addHost(hosts: Map<string, string[]>, node: string, texts: readonly string[] = []): void {
  for (const text of texts) {
    const group = hosts.get(text);
    if (group === undefined) hosts.set(text, [node]);
    else group.push(node);
  }
}

const groupsOf = (texts: ReadonlyMap<string, readonly string[]>): FleetReport['notes'] =>
  [...texts].map(([text, hosts]) => ({ text, hosts })).sort((a, b) => b.hosts.length - a.hosts.length);

function reasonOf(state: FleetLineState, job: CrontabJob | undefined): string {
  if (state === 'both') return `cron runs it, and also the job ${job?.name}`;
  if (state === 'neither') return `it is a comment, but its job ${job === undefined ? 'was deleted' : 'is disabled'}`;
  return state === 'switched' && job?.isDisabled && !job.isRunElsewhere ? 'a user has disabled its job' : '';
}

function hostState(counts: ReadonlyMap<FleetLineState, number>): (typeof hostStates)[number] {
  const [inCron, moved] = [
    (counts.get('ready') ?? 0) + (counts.get('both') ?? 0),
    (counts.get('switched') ?? 0) + (counts.get('neither') ?? 0),
  ];
  if (inCron === 0) return moved === 0 ? 'empty' : 'carillon';
  return moved === 0 ? 'cron' : 'partly';
}
