import { withShortSchedules } from '../../../../state/jobs/spelling/short-keys.ts';
import { capital } from '../../../format/formats.ts';
import { type Field, labelledFields } from './fields.ts';

function fieldAt(key: string): Field | undefined {
  const paths = [key.charAt(0).toLowerCase() + key.slice(1), `executor_config.${key}`];
  // A field that only shows some values of its key doesn't name the key.
  return labelledFields.find(({ path, isHidden }) => paths.includes(path) && isHidden === undefined);
}

const nameOf = ({ label }: Field): string => `"${label.replace(/,.*/, '')}"`;

function settingWords(advice: string, key: string, value: string): string {
  const field = fieldAt(key);
  if (field === undefined) return advice;
  const [, option = value] = field.options?.find(([one]) => one === value) ?? [];
  return `set ${nameOf(field)} to "${option.replace(/[,:].*/, '')}"`;
}

const parameterWords = (_: string, name: string, value: string): string =>
  `add the parameter ${name} with the default ${value} under "Parameters"`;

/**
 * Messages of the server and of the reader name the keys of a file, and commands. This replaces them with the labels and
 * pages of the web interface, as in `set "Shell" to "sh"`.
 */
export const inWordsOfForm = (sentence: string): string =>
  withShortSchedules(sentence)
    .replace(/\bset "(\w+)": "([^"]*)"/g, settingWords)
    .replace(/\badd \{"name": "(\w+)", "default": (".*?")\} to params/g, parameterWords)
    .replace(/\badd "offsets: \{(\S+): (\S+)\}"(?: to after)?/g, 'add $1=$2 to "Offsets"')
    .replace(/\brun_timeout "end_of_hours"/i, '"Stop running attempts"')
    .replace(/\bWith per_node: true\b/, 'With "On each, independently"')
    .replace(/, or export the job with GET \S+?(?=\.?$)/, '')
    .replace(/\b(To create it|To set a size): carillon .*$/, '$1, open Settings')
    .replace(/\b[a-z]+(?:[._][a-z]+)+\b/gi, (key) => {
      const field = fieldAt(key);
      return field === undefined ? key : nameOf(field);
    });

/** Begins a message with a capital letter, unless it begins with an email address. */
export const asSentence = (message: string): string => (/^\S+@/.test(message) ? message : capital(message));
