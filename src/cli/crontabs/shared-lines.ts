import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { crontabKey } from '../../state/crontabs/crontab-key.ts';
import { hashKey, onceKey } from '../../state/crontabs/crontab-switches.ts';
import { withCount } from '../../state/nodes/tag-conditions.ts';
import { type ApiClient, listOf } from '../client/api-client.ts';
import type { FiledJob } from '../jobs/apply/job-files.ts';
import { jobsByOrigin, metadataOf } from '../jobs/apply/scopes.ts';
import { CliError, exitCodes } from '../program/types.ts';
import { type FleetOptions, type FleetReport, hostsText, readFleet } from './fleet-report.ts';
import { isDisabled } from './switch-steps.ts';

/** The host whose crontab contained the line of a job. Empty if the job wasn't imported from a crontab. */
export const hostOf = (job: JsonObject): string => metadataOf(job, crontabKey).replace(/:.*/s, '');

export interface ShareOptions extends Pick<FleetOptions, 'tag'> {
  /** The hashes of lines that are on several hosts, and should run only once. */
  readonly once?: readonly string[];
}

/** What exists before a switch. */
interface Before {
  readonly stored: readonly JsonObject[];
  /** The report of the selected hosts. */
  readonly report: FleetReport;
}

/** A line that runs only once for several hosts. */
interface SharedLine {
  readonly hash: string;
  /** The host whose job runs the line. */
  readonly node: string;
  /** The tags of this job. */
  readonly tags: JsonObject;
  readonly hosts: ReadonlySet<string>;
}

const namesIn = ({ hosts }: FleetReport): ReadonlySet<string> => new Set(hosts.map((host) => textOf(host, 'node')));

/**
 * For lines that run only once in the fleet, one of the jobs runs on any host with the tag, and the jobs of the other
 * hosts stay disabled. A host with this tag that is switched later joins the existing job, even without `--once`.
 */
export async function shareLines(
  filed: readonly FiledJob[],
  before: Before,
  options: ShareOptions,
  client: ApiClient,
): Promise<readonly FiledJob[]> {
  const { once = [] } = options;
  const hashes = new Set([...once, ...filed.map(({ job }) => metadataOf(job, hashKey))]);
  const existing = await findSharedLines(before.stored, hashes, client);
  const lines = [...existing, ...once.map((hash) => requestedLine(hash, filed, existing, before, options))];
  const stored = jobsByOrigin(before.stored);
  return filed.map((entry) => {
    const { file, job, origin = '' } = entry;
    const line = lines.find(({ hash, hosts }) => hash === metadataOf(job, hashKey) && hosts.has(file));
    if (line === undefined) return entry;
    const known = stored.get(origin);
    // A job that already runs for its own host isn't disabled by a switch.
    if (file !== line.node && known !== undefined && !isDisabled(known)) return entry;
    const metadata = { ...(isJsonObject(job.metadata) ? job.metadata : {}), [onceKey]: line.node };
    return { ...entry, job: { ...job, metadata, ...(file === line.node ? { tags: line.tags } : {}) } };
  });
}

/** Returns the lines with these hashes that an earlier switch has shared, unless they were returned to cron. */
async function findSharedLines(
  stored: readonly JsonObject[],
  hashes: ReadonlySet<string>,
  client: ApiClient,
): Promise<readonly SharedLine[]> {
  const lines: SharedLine[] = [];
  const reports = new Map<string, FleetReport>();
  for (const job of stored) {
    const [hash, node] = [metadataOf(job, hashKey), metadataOf(job, onceKey)];
    if (node === '' || node !== hostOf(job) || !hashes.has(hash)) continue;
    const tags = isJsonObject(job.tags) ? job.tags : {};
    const tag = new Map(Object.keys(tags).map((key) => [key, textOf(tags, key)]));
    const report = reports.get(JSON.stringify(tags)) ?? (await readFleet([], { tag }, client));
    reports.set(JSON.stringify(tags), report);
    // If the line of a disabled job is still a comment, a user has disabled the job, and not `fleet undo`.
    const isComment = report.lines.some(
      (line) =>
        /^(?:switched|neither)$/.test(textOf(line, 'state')) && listOf(line, 'jobs').includes(textOf(job, 'name')),
    );
    if (!isDisabled(job) || isComment) lines.push({ hash, node, tags, hosts: new Set([node, ...namesIn(report)]) });
  }
  return lines;
}

/** Returns how the selected hosts share a line of `--once`. */
function requestedLine(
  hash: string,
  filed: readonly FiledJob[],
  existing: readonly SharedLine[],
  { stored, report }: Before,
  { tag }: ShareOptions,
): SharedLine {
  const hosts = namesIn(report);
  const [first, ...others] = tag ?? [];
  if (first === undefined) throw new CliError('--once requires --tag, which selects the hosts that can run the line');
  const joined = existing.find((line) => line.hash === hash && [...hosts].some((name) => line.hosts.has(name)));
  const node = joined?.node ?? filed.find(({ job }) => metadataOf(job, hashKey) === hash)?.file;
  if (node === undefined)
    throw new CliError(`--once: no line that can move has the hash ${visible(hash)}. 'carillon fleet plan' shows them`);
  const separate = stored
    .filter((job) => metadataOf(job, hashKey) === hash && !isDisabled(job))
    .map(hostOf)
    .filter((name) => name !== node && hosts.has(name));
  if (separate.length > 0)
    throw new CliError(
      `nothing was changed, because other jobs already run the line ${hash}. First use 'carillon fleet undo' for: ${hostsText(separate, separate.length)}`,
      exitCodes.refused,
    );
  return {
    hash,
    node,
    hosts,
    tags: joined?.tags ?? Object.fromEntries([[first[0], withCount(first[1], 1)], ...others]),
  };
}
