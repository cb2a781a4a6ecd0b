import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { interpreterFor } from '../definition/script-config.ts';
import { SHELL } from '../definition/shell-config.ts';
import { type ReadJob, readJob } from './read-job.ts';
import { writeJob } from './write-job.ts';

/*
 * The job form changes one setting at a time. That setting is read as it would be in a file, and all others stay as
 * they are stored. Jobs have the keys of the API here.
 */

const settingsOf = ({ executor_config: settings }: JsonObject): JsonObject => (isJsonObject(settings) ? settings : {});

/** Returns the value to store if this text is entered for a path such as `retry.interval`. */
export function readValue(executor: string, path: string, text: string): unknown {
  const keys = path.split('.');
  const shortPath = keys[0] === 'executor_config' ? keys.slice(1) : keys;
  const given = shortPath.reduceRight<unknown>((value, key) => ({ [key]: value }), text.trim());
  const { job } = readJob(Object.assign({ executor }, given));
  return keys.reduce<unknown>((value, key) => (isJsonObject(value) ? value[key] : undefined), job) ?? text;
}

/** Returns the `shell` that a file would have to set for this job. Empty if it follows from the command. */
export function chosenShellOf(job: JsonObject): string {
  const stored = settingsOf(job);
  // Here, `shell: true` and the script's `#!/bin/sh` select the same shell. The key is dropped, because it would
  // otherwise override a different `#!` line that the user writes later.
  if (stored.shell === 'true' && interpreterFor(textOf(stored, 'command')) === SHELL) return '';
  const written = writeJob({ executor: job.executor, executor_config: job.executor_config });
  return textOf(written, 'shell') || textOf(settingsOf(written), 'shell');
}

/** Replaces the command and the chosen shell of a job, together with the settings that follow from them. */
export function withScript(job: JsonObject, command: string, shell: string): Pick<ReadJob, 'job' | 'warnings'> {
  const stored = settingsOf(job);
  const isDerived = stored.interpreter === interpreterFor(textOf(stored, 'command'));
  const replaced = ['command', 'shell', ...(isDerived ? ['interpreter'] : [])];
  const read = readJob({
    executor: job.executor,
    executor_config: Object.fromEntries(Object.entries(stored).filter(([key]) => !replaced.includes(key))),
    ...(command === '' ? {} : { command }),
    ...(shell === '' ? {} : { shell }),
  });
  return { job: { ...job, executor_config: read.job.executor_config }, warnings: read.warnings };
}
