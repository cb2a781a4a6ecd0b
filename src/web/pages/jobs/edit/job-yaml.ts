import { CST, isMap, isSeq, Lexer } from 'yaml';
import { isJsonObject } from '../../../../encoding/json-object.ts';
import { YamlFault, YamlText } from '../../../../encoding/yaml.ts';
import { yamlOf } from '../../../../encoding/yaml-writer.ts';
import { definedPart } from '../../../../state/jobs/definition/defined-part.ts';
import {
  isInShortSpelling,
  onOneNode,
  type Placement,
  withStatedTags,
} from '../../../../state/jobs/spelling/implied-tags.ts';
import { type ReadJob, readJob } from '../../../../state/jobs/spelling/read-job.ts';
import { writeJob } from '../../../../state/jobs/spelling/write-job.ts';
import { jobInYaml } from '../../../../state/jobs/spelling/yaml-types.ts';
import { hasCrontabLine } from '../../../format/crontab.ts';
import { type Draft, textAt } from './draft.ts';

export const writeYaml = (draft: Draft, placement: Placement): string =>
  yamlOf(writeJob(withStatedTags(draft, placement)));

export const crontabProblem = 'This is a crontab, not a job in YAML';

/** Reads a text with one job, as `carillon apply` does. If the text is invalid, the result has problems. */
export function readYaml(text: string, region: string): ReadJob {
  const read = readOneJob(text, region);
  // A script in a valid job can contain such lines too.
  const isCrontab = Object.keys(read.job).length === 0 && !/^\s*(?:- )?name:/m.test(text) && hasCrontabLine(text);
  return isCrontab ? invalid(crontabProblem) : read;
}

/** Jobs are saved by their name, so an edited job with another name would overwrite the job that has this name. */
export function readEditedYaml(text: string, base: Draft | null, region: string): ReadJob {
  const read = readYaml(text, region);
  if (base === null || read.problems.length > 0 || read.job.name === base.name) return read;
  const problem = `The name must stay ${textAt(base, 'name')}. To change it, choose "Rename…" in the menu of the job`;
  return { ...read, problems: [problem] };
}

function readOneJob(text: string, region: string): ReadJob {
  try {
    const yaml = new YamlText(text);
    const [node, ...others] = yaml.documents.flatMap(({ contents }) => jobsIn(contents));
    if (others.length > 0) return invalid('The text has several jobs. Enter one, or use carillon apply');
    const given = yaml.read(node, jobInYaml);
    if (!isJsonObject(given)) return invalid('The job must be a map with keys such as name and schedule');
    const read = readJob(given);
    return { ...read, job: definedPart(isInShortSpelling(given) ? onOneNode(read.job, region) : read.job) };
  } catch (error) {
    if (error instanceof RangeError) return invalid('The text is nested too deeply');
    if (error instanceof YamlFault) return invalid(`Line ${error.line}: ${error.message}`);
    throw error;
  }
}

const invalid = (problem: string): ReadJob => ({
  job: {},
  problems: [problem],
  warnings: [],
  notes: [],
  localTimeKeys: [],
});

/** A job that is pasted from a file may be the only item of a list, or of `jobs`. */
function jobsIn(contents: unknown): readonly unknown[] {
  const list = isMap(contents) && contents.items.length === 1 ? contents.get('jobs', true) : contents;
  return isSeq(list) ? list.items : [contents];
}

/** A `#` in a script or another text is no comment. */
export const hasComments = (text: string): boolean => {
  let isInText = false;
  for (const token of new Lexer().lex(text)) {
    if (token.startsWith('#') && !isInText) return true;
    isInText = token === CST.SCALAR;
  }
  return false;
};
