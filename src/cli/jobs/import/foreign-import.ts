import { wallMs } from '../../../common/units.ts';
import { convertCronicleExport, isCronicleExport } from '../../../importers/cronicle/cronicle.ts';
import { type ForeignJobs, ImportError, type ServerDefaults } from '../../../importers/foreign-jobs.ts';
import { type CronJobDefaults, convertCronJobs, cronJobSource } from '../../../importers/kubernetes/cronjobs.ts';
import { isManifest, readManifests } from '../../../importers/kubernetes/manifests.ts';
import { findOwnNodeName } from '../../client/api-client.ts';
import { optionsText, serverOptions } from '../../crontabs/switch-steps.ts';
import { CliError, type CliHost, InputFileError } from '../../program/types.ts';
import { wordOf } from '../../show/shell-words.ts';
import { quantity } from '../../show/words.ts';
import { standardInput } from '../apply/job-files.ts';
import { type CronJobSwitchOptions, switchCronJobs } from './cronjob-switch.ts';
import { type ImportInput, nameOfInput } from './import-inputs.ts';
import { printImported } from './import-output.ts';
import { combineForeignJobs, importForeignJobs } from './imported-jobs.ts';

/** Options of `jobs import` for jobs of other schedulers than cron. */
export interface ForeignOptions extends CronJobSwitchOptions, ServerDefaults {
  readonly namespace?: string;
  readonly kubernetesCluster?: string;
  /** The node for jobs that Rundeck runs on its own server. */
  readonly host?: string;
  readonly switch?: true;
}

type ConvertOptions = ForeignOptions & { readonly host: string };

/** A format of another scheduler that can be imported. */
interface Format {
  readonly matches: (text: string) => boolean;
  readonly convert: (text: string, options: ConvertOptions) => ForeignJobs | Promise<ForeignJobs>;
}

const defaultsOf = ({ namespace, timezone, kubernetesCluster }: ForeignOptions): CronJobDefaults => ({
  namespace,
  timezone,
  cluster: kubernetesCluster ?? null,
});

/**
 * Whether a text contains job definitions of Rundeck: a `joblist` in XML, or a list in YAML or JSON. The comments before
 * the list can only be matched in one way. Otherwise, a crontab with many comments could take hours.
 */
const isRundeckExport = (text: string): boolean =>
  (/^\s*</.test(text) && /<joblist\b/.test(text)) ||
  (/^(?:[ \t]*(?:#.*|---[ \t]*)?\r?\n)*[ \t]*[-[]/.test(text) &&
    /["']?sequence["']?\s*:/.test(text) &&
    /["']?commands["']?\s*:/.test(text));

const kubernetes: Format = {
  matches: isManifest,
  convert: (text, options) => convertCronJobs(readManifests(text), defaultsOf(options)),
};

const formats: readonly Format[] = [
  { matches: isCronicleExport, convert: convertCronicleExport },
  {
    matches: isRundeckExport,
    // Loaded only here, because it needs a parser for XML.
    convert: async (text, options) =>
      (await import('../../../importers/rundeck/rundeck.ts')).convertRundeckJobs(text, options),
  },
  kubernetes,
];

const formatOf = ({ text }: ImportInput): Format | undefined => formats.find(({ matches }) => matches(text));

/** Whether a text contains jobs of another scheduler, and not a crontab. */
export const isForeign = (input: ImportInput): boolean => formatOf(input) !== undefined;

/** Prints the jobs in files of other schedulers as YAML. `path`: the argument of the command. */
export async function importForeign(
  path: string,
  inputs: readonly ImportInput[],
  options: ForeignOptions,
  host: CliHost,
): Promise<void> {
  const needsNode = inputs.some(({ text }) => isRundeckExport(text));
  const node = options.host ?? (needsNode ? await findOwnNodeName(options.api, host) : '');
  const found = await convertAll(inputs, { ...options, host: node });
  const cronJobs = found.find(({ source }) => source === cronJobSource(defaultsOf(options)));
  if (options.switch) {
    // An older release may have imported a CronJob that is refused now, and it must be possible to switch it back.
    const ids = [...(cronJobs?.jobs ?? []), ...(cronJobs?.refused ?? [])].flatMap(({ id }) => id ?? []);
    if (ids.length === 0) throw new CliError(`--switch: ${nameOfInput(path)} contains no Kubernetes CronJobs`);
    return await switchCronJobs([...new Set(ids)], defaultsOf(options), options, host);
  }
  const emptyMessage = `${nameOfInput(path)} contains no jobs that can be imported`;
  if (found.every(({ jobs, refused }) => jobs.length + refused.length === 0)) throw new InputFileError(emptyMessage);
  const names = new Set<string>();
  const written = found.map((jobs) => ({ ...importForeignJobs(jobs, names), prefix: '' }));
  printImported(written, host, { emptyMessage, notes: [] });
  // Loaded only here, so that other commands start faster.
  const { describeSchedules } = await import('./schedule-words.ts');
  const jobs = written.flatMap(({ firstSteps }) => firstSteps);
  host.output.error(describeSchedules(jobs, wallMs(host.clock.nowMs())));
  if (cronJobs !== undefined && cronJobs.jobs.length > 0)
    host.output.error(
      `The jobs are disabled. Apply them, and then switch from Kubernetes to Carillon: ${switchCommand(path, options, host)}\n`,
    );
  const refused = written.reduce((sum, one) => sum + one.refused, 0);
  if (refused > 0)
    throw new InputFileError(
      `${quantity(refused, 'definition')} could not be imported. The output contains the others`,
    );
}

/** Converts all files. If one of several files is invalid, it is listed together with the jobs that can't be imported. */
async function convertAll(inputs: readonly ImportInput[], options: ConvertOptions): Promise<readonly ForeignJobs[]> {
  const found: ForeignJobs[] = [];
  for (const input of inputs) {
    const format = formatOf(input);
    try {
      if (format !== undefined) found.push(await format.convert(input.text, options));
    } catch (error) {
      if (!(error instanceof ImportError)) throw error;
      if (inputs.length === 1) throw new InputFileError(`${nameOfInput(input.file)}: ${error.message}`);
      const refused = [{ id: null, title: input.file, reasons: [error.message] }];
      found.push({ source: cronJobSource(defaultsOf(options)), jobs: [], refused, notes: [] });
    }
  }
  return combineForeignJobs(found);
}

/** Returns the command that switches the CronJobs. It needs the same options as the import to find their jobs. */
const switchCommand = (
  path: string,
  { namespace, timezone, kubernetesCluster, ...options }: ForeignOptions,
  host: CliHost,
): string =>
  `${path === standardInput ? 'kubectl get cronjobs -A -o yaml | ' : ''}carillon jobs import ${wordOf(path)}${optionsText(
    [
      ['--namespace', namespace],
      ['--timezone', timezone],
      ['--kubernetes-cluster', kubernetesCluster],
    ],
  )}${serverOptions(options, host)} --switch${path === standardInput ? ' --yes' : ''}`;
