import type { JsonObject } from '../encoding/json-object.ts';
import { type Conclusion, Refusal, TrackedValue } from './tracked-value.ts';

/** What a job of another scheduler is called. */
export interface Identity {
  /** The job's ID in the other scheduler. It stays the same if the job is renamed there. Null if it has none. */
  readonly id: string | null;
  /** How users of the other scheduler call the job. */
  readonly title: string;
}

/** The result of converting one definition. */
export interface Converted {
  /** Preferred job name. Characters that Carillon doesn't allow are replaced. */
  readonly name: string;
  /** Whether the job is disabled in the other scheduler. */
  readonly isStopped: boolean;
  /** The keys of the job. Instead of names, `after.jobs` contains IDs of the other scheduler. */
  readonly settings: JsonObject;
  /** A line that is written above the job. */
  readonly comment?: string;
  /** Further jobs, each of which runs after the one before it. Their `after` has no `jobs` yet. */
  readonly laterSteps?: readonly JsonObject[];
}

/** A job of another scheduler than cron, converted to a job of Carillon. */
export interface ForeignJob extends Identity, Converted, Conclusion {}

/** A job of another scheduler that can't be converted. */
export interface RefusedJob extends Identity {
  readonly reasons: readonly string[];
}

export interface ForeignJobs {
  /** Where the jobs come from, such as `cronicle`. Stored in their metadata. */
  readonly source: string;
  readonly jobs: readonly ForeignJob[];
  readonly refused: readonly RefusedJob[];
  /** Notes that concern all jobs. */
  readonly notes: readonly string[];
}

/** Settings of the old server that its files don't contain. Undefined if the user hasn't specified them. */
export interface ServerDefaults {
  readonly timezone?: string;
  /** The user that runs commands. */
  readonly user?: string;
}

/** A file can't be imported. The message says why, and is shown to the user. */
export class ImportError extends Error {
  override readonly name = 'ImportError';
}

/** Converts the definitions of one scheduler. Both functions throw a `Refusal` if a definition can't be converted. */
interface Converter {
  readonly identify: (definition: TrackedValue) => Identity;
  readonly convert: (definition: TrackedValue, identity: Identity) => Converted;
}

/** Converts each definition, and accounts for the keys that the converter hasn't used. */
export function convertEach(
  definitions: readonly unknown[],
  { identify, convert }: Converter,
): Pick<ForeignJobs, 'jobs' | 'refused'> {
  const jobs: ForeignJob[] = [];
  const refused: RefusedJob[] = [];
  for (const [index, value] of definitions.entries()) {
    const definition = new TrackedValue(value);
    let identity: Identity = { id: null, title: `definition ${index + 1}` };
    try {
      identity = identify(definition);
      const converted = convert(definition, identity);
      jobs.push({ ...identity, ...converted, ...definition.conclude() });
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      refused.push({ ...identity, reasons: [...new Set([...definition.refusals, ...error.reasons])] });
    }
  }
  return { jobs, refused };
}

/** Returns the items of a list with commas, such as email addresses. */
export const wordsIn = (text: string): readonly string[] => text.split(/[,;\s]+/).filter((word) => word !== '');

/** Removes the keys whose value is undefined, null or an empty text. */
export const withoutEmpty = (object: JsonObject): JsonObject =>
  Object.fromEntries(Object.entries(object).filter(([, value]) => (value ?? '') !== ''));

/** Sentences that apply to several schedulers. */
export const sharedTexts = {
  user: 'The file does not say which user runs the jobs, so they run as the user of the Carillon agent. For another one, use --user',
  timezone: 'it has no time zone, so it is imported in UTC. For another one, use --timezone',
  years: 'it only runs in certain years: create a job, and set its starts_at and expires_at',
  webhook: 'its webhook gets the JSON of Carillon, which has other keys. Check that the receiver can read it',
} as const;
