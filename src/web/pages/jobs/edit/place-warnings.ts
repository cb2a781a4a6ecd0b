import { inShortSpelling } from '../../../../state/jobs/spelling/short-keys.ts';
import { type Draft, textAt, valueAt } from './draft.ts';
import { isShown, labelledFields, mainFieldsOf, sectionsFor } from './fields.ts';
import type { Warning } from './form-state.ts';
import { asSentence, inWordsOfForm } from './form-words.ts';

/** A warning as the server reports it. `field` is a key of the job, or empty. */
export interface ServerWarning {
  readonly text: string;
  readonly field?: string;
  readonly secret?: string | undefined;
}

/** Fields that contain only the name of a secret. */
const secretNames = labelledFields.filter(({ kind }) => kind === 'secret').map(({ path }) => path);

/** Finds the field of the form at which a warning is shown. If no field fits, that is the command or the URL. */
export function placeWarning({ text, field = '', secret }: ServerWarning, draft: Draft): Warning {
  const main = mainFieldsOf(draft)?.map(({ path }) => path) ?? ['executor_config'];
  const others = sectionsFor(draft)
    .flatMap(({ fields }) => fields)
    .filter((one) => one.kind !== 'flag' && one.kind !== 'choices' && isShown(one, draft))
    .map(({ path }) => path);
  const paths = [...main, ...others, 'schedule', 'tags'];
  const general: Readonly<Record<string, string>> = {
    calendars: 'schedule',
    notify: valueAt(draft, 'notify.to') === undefined ? 'owner_email' : 'notify.to',
  };
  // Many warnings begin with the exact key.
  const [first = ''] = /^[\w.]+/.exec(text) ?? [];
  const withSecret = paths.find((path) =>
    secretNames.includes(path) ? textAt(draft, path) === secret : textAt(draft, path).includes(`{secret.${secret}}`),
  );
  const path = [withSecret, first, field, general[field]].find((one) => one !== undefined && paths.includes(one));
  const effect = path === 'trigger.secret' ? 'every delivery will be refused' : 'every run will fail';
  const message =
    secret === undefined ? asSentence(inWordsOfForm(text)) : `The secret ${secret} doesn't exist, so ${effect}.`;
  return {
    path: path ?? main.at(-1) ?? '',
    message,
    keyMessage: secret === undefined ? inShortSpelling(text) : message,
    secret,
  };
}
