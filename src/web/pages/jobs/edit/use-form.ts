import { queryOptions, useQuery, useQueryClient } from '@tanstack/react-query';
import { type RefObject, useMemo, useRef, useState } from 'react';
import { definedPart } from '../../../../state/jobs/definition/defined-part.ts';
import { chosenShellOf, withScript } from '../../../../state/jobs/spelling/edit-job.ts';
import { withJsonContentType } from '../../../../state/jobs/spelling/json-body.ts';
import { hasScript, scriptNotes } from '../../../../state/jobs/spelling/script-notes.ts';
import { inShortSpelling, withShortSchedules } from '../../../../state/jobs/spelling/short-keys.ts';
import { ApiError, request, textOfHeader } from '../../../api/client.ts';
import type { WithActions } from '../../../api/offers.ts';
import type { LeftOutTime, WaitingTime } from '../../../components/due-times.tsx';
import { useDebounced } from '../../../components/use-debounced.ts';
import { scheduleGap } from '../../../format/schedule-text.ts';
import { bodyWarnings } from './body-warnings.ts';
import {
  bodyOf,
  type Draft,
  type Kind,
  kindOf,
  textAt,
  valueAt,
  withEvents,
  withTeamRecipients,
  withValue,
} from './draft.ts';
import { bodyField, commandField, type Field, labelledFields } from './fields.ts';
import type { FormState, SavingQuery, Warning } from './form-state.ts';
import { inWordsOfForm } from './form-words.ts';
import { gapsIn, type Mistake } from './gaps.ts';
import { parentsIn } from './parents.ts';
import { placeWarning, type ServerWarning } from './place-warnings.ts';
import { fieldOf, isErrorOf, plainSentence } from './server-errors.ts';
import type { Aside } from './stored-drafts.ts';
import { forgottenIn } from './typed-secrets.ts';

/** Functions that all parts of the form use. */
export interface JobForm extends FormState {
  /**
   * Stores the current values of some settings under the key `from`. Then replaces these values with those that were
   * stored under the key `to` or, if there are none, with `initial`.
   */
  readonly swap: (paths: readonly string[], from: string, to: string, initial: Draft) => void;
  readonly warnings: readonly Warning[];
  /** The shell that the user has chosen. Empty if it follows from the command. */
  readonly shell: string;
  readonly setScript: (command: string, shell: string) => void;
  readonly kind: Kind;
  readonly setKind: (kind: Kind) => void;
}

interface Form {
  readonly draft: Draft;
  readonly replace: (draft: Draft) => void;
  /** The values that `swap` has stored. */
  readonly aside: RefObject<Aside>;
  /** Replaces the whole content of the form with unsaved input from an earlier visit. */
  readonly restore: (draft: Draft, aside: Aside) => void;
  readonly form: JobForm;
  readonly mistakes: readonly Mistake[];
  /** What the server would offer for the saved job. Undefined until it has checked the input. */
  readonly offers: WithActions<string> | undefined;
  /** Validates the current input immediately. `mistakes` is only updated after a short delay. */
  readonly check: () => Promise<readonly Mistake[]>;
  /** Displays the errors of all fields, including those that the user hasn't visited. */
  readonly showAll: () => void;
}

/** Manages the state of the form. The server validates it while the user is typing. */
export function useForm(start: Draft, isNew: boolean, query: SavingQuery): Form {
  const [draft, setDraft] = useState(start);
  const [kind, setKind] = useState(() => kindOf(start));
  // While a script is typed, it may happen to imply the chosen shell, so the draft alone doesn't show this choice.
  const [shell, setShell] = useState(() => chosenShellOf(start));
  const [left, setLeft] = useState<ReadonlySet<string>>(new Set());
  const [isAllShown, setAllShown] = useState(false);
  const [isRestored, setRestored] = useState(false);
  const aside = useRef<Aside>(new Map());
  const client = useQueryClient();
  // The header isn't added to the fields, where it would come and go while the body is typed.
  const [isBodyEdited, setBodyEdited] = useState(false);
  const completed = useMemo(
    () => (isBodyEdited ? withJsonContentType(draft, draft.executor_config, true).job : draft),
    [draft, isBodyEdited],
  );
  const offers = useCheck(completed, isNew, query);
  const answer = offers ?? nothingFound;
  const chainNotes = (answer.notes ?? []).map((text) => ({ field: 'schedule', text: inWordsOfForm(text) }));
  const gaps = [...gapsIn(draft, kind), ...(isRestored ? forgottenIn(draft) : [])];
  const mistakes = withGaps(answer.mistakes, gaps, kind);
  const command = textAt(draft, commandField.path);
  const ofScript = withScript(draft, command, shell).warnings.map((text): ServerWarning => ({ text }));
  // A setting that has an error needs no warning.
  const warnings = [...answer.warnings, ...(hasScript(draft) ? ofScript : []), ...bodyWarnings(completed)]
    .filter(({ text }) => mistakes.every(({ path }) => path === null || !text.startsWith(path)))
    .map((warning) => placeWarning(warning, draft));
  const form: JobForm = {
    draft,
    warnings,
    notes: [...scriptNotes(draft, 'form'), ...chainNotes],
    shell,
    setScript: (script, chosen) => {
      setShell(chosen);
      setDraft((before) => definedPart(withScript(before, script, chosen).job));
    },
    kind,
    setKind,
    set: (path, given) => {
      const value = path === 'latest_only' && given !== '' ? given === 'true' : given;
      if (path === bodyField.path) setBodyEdited(true);
      setDraft((before) => {
        const changed = withValue(before, path, value);
        return withEvents(withTeamRecipients(changed, before), before, isNew);
      });
    },
    swap: (paths, from, to, initial) => {
      aside.current = new Map([...aside.current, [from, Object.fromEntries(paths.map((path) => [path, draft[path]]))]]);
      const values = aside.current.get(to) ?? initial;
      if (paths.includes('executor')) setShell(chosenShellOf(values));
      setDraft((before) => paths.reduce((next, path) => withValue(next, path, values[path]), before));
    },
    leave: (path) => setLeft((before) => new Set([...before, path])),
    errorAt: (path) => {
      const mistake = mistakes.find((one) => isErrorOf(path, one.path));
      const isShown = isAllShown || left.has(path) || path === '' || mistake?.isForbidden === true;
      return mistake !== undefined && isShown ? mistake.message : null;
    },
  };
  const check = async (): Promise<readonly Mistake[]> =>
    withGaps((await client.fetchQuery({ ...checkOf(completed, isNew, query), staleTime: 0 })).mistakes, gaps, kind);
  const replace = (next: Draft): void => {
    setDraft(next);
    setBodyEdited(false);
    setKind(kindOf(next));
    setShell(chosenShellOf(next));
  };
  const restore = (next: Draft, values: Aside): void => {
    aside.current = values;
    setRestored(true);
    replace(next);
  };
  return { draft: completed, replace, aside, restore, form, mistakes, offers, check, showAll: () => setAllShown(true) };
}

/** Adds errors about missing settings to those from the server. Each field has at most one error. */
function withGaps(mistakes: readonly Mistake[], gaps: readonly Mistake[], kind: Kind): readonly Mistake[] {
  const known = new Set([
    ...gaps.map(({ path }) => path),
    ...(kind === 'parent' || kind === 'webhook' ? ['schedule'] : []),
  ]);
  return [...gaps, ...mistakes.filter(({ path }) => !known.has(path))];
}

interface Check extends WithActions<string> {
  /** Remarks about the job's chain, such as the next pair of a join. */
  readonly notes?: readonly string[];
  readonly mistakes: readonly Mistake[];
  readonly warnings: readonly ServerWarning[];
}

const nothingFound: Check = { mistakes: [], warnings: [] };

/** Checks whether the server would accept the job. Undefined until it has responded. */
function useCheck(draft: Draft, isNew: boolean, query: SavingQuery): Check | undefined {
  const { data } = useQuery({
    ...checkOf(useDebounced(draft), isNew, query),
    gcTime: 0,
    placeholderData: (before: Check | undefined) => before,
  });
  return data;
}

const checkOf = (draft: Draft, isNew: boolean, query: SavingQuery) =>
  queryOptions({
    queryKey: ['check', isNew, draft, query],
    queryFn: async ({ signal }): Promise<Check> => {
      const [found, taken] = await Promise.all([
        checked(draft, query, signal),
        isNew ? takenName(draft, signal) : null,
      ]);
      return taken === null ? found : { ...found, mistakes: [taken, ...found.mistakes] };
    },
    retry: false,
  });

/** Maximum number of errors to search for. */
const mostMistakes = 12;

/**
 * Finds all errors of a job. The server only reports the first one, so the affected setting is removed from a copy,
 * which is then checked again.
 */
async function checked(draft: Draft, query: SavingQuery, signal: AbortSignal): Promise<Check> {
  const mistakes: Mistake[] = [];
  let copy = draft;
  for (let checks = 0; checks < mostMistakes; checks += 1) {
    const { mistake, ...remarks } = await checkedOnce(copy, query, signal);
    if (mistake === null)
      return mistakes.every(({ path }) => path === 'name')
        ? { mistakes, ...remarks }
        : { mistakes, warnings: [], actions: remarks.actions };
    const isKnown = mistakes.some(({ path }) => path === mistake.path);
    if (!isKnown) mistakes.push(mistake);
    if (mistake.path === null || mistake.isForbidden === true) break;
    copy = without(copy, isKnown ? mistake.path.replace(/\..*/, '') : mistake.path);
  }
  return { mistakes, warnings: [] };
}

const needed: Draft = { name: 'x', schedule: '@manually' };

const without = (draft: Draft, path: string): Draft => withValue(draft, path, needed[path]);

interface CheckedOnce extends Omit<Check, 'mistakes'> {
  /** The first error, or null if the server would accept the job. */
  readonly mistake: Mistake | null;
}

async function checkedOnce(draft: Draft, query: SavingQuery, signal: AbortSignal): Promise<CheckedOnce> {
  try {
    const { headers } = await request('POST /v1/jobs', {
      query: { ...query, check: true, notes: true },
      body: bodyOf(draft),
      signal,
    });
    const texts: readonly string[] = JSON.parse(headers.get('Carillon-Warnings') ?? '[]');
    const fields: readonly Omit<ServerWarning, 'text'>[] = JSON.parse(headers.get('Carillon-Warning-Fields') ?? '[]');
    const warnings = texts.map((text, at) => {
      const { field = '', secret } = fields[at] ?? {};
      return { text: textOfHeader(text), field, secret: secret && textOfHeader(secret) };
    });
    const notes: readonly string[] = JSON.parse(headers.get('Carillon-Notes') ?? '[]');
    return {
      mistake: null,
      warnings,
      notes: notes.map(textOfHeader),
      actions: headers.get('Carillon-Actions')?.split(','),
    };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return { mistake: mistakeOf(error, draft), warnings: [] };
  }
}

/** The server may name a key such as `retry`, whose parts have their own fields. The one that its message names is marked. */
function shownFieldOf(error: ApiError, draft: Draft): string | null {
  const key = fieldOf(error);
  const parts = labelledFields.filter(({ path }) => path.startsWith(`${key}.`) && valueAt(draft, path) !== undefined);
  const isNamed = ({ path }: Field): boolean =>
    [valueAt(draft, path)].flat().some((value) => error.message.includes(` ${value} `));
  return (parts.find(isNamed) ?? parts[0])?.path ?? key;
}

const mistakeOf = (error: ApiError, draft: Draft): Mistake => ({
  path: shownFieldOf(error, draft),
  message: inWordsOfForm(plainSentence(error.message)),
  keyMessage: plainSentence(inShortSpelling(error.message)),
  ...(error.status === 403 && { isForbidden: true }),
});

/** Returns an error if the name of a new job is already in use. Saving would overwrite the existing job. */
async function takenName(draft: Draft, signal: AbortSignal): Promise<Mistake | null> {
  const job = textAt(draft, 'name');
  if (job === '') return null;
  try {
    await request('GET /v1/jobs/{job}', { path: { job }, signal });
    const message = 'A job with this name already exists';
    return { path: 'name', message, keyMessage: message };
  } catch (error) {
    // Usually, the error means that no job has this name yet. Other errors are also reported when the job itself is
    // checked.
    if (error instanceof ApiError) return null;
    throw error;
  }
}

interface Preview {
  readonly times: readonly string[];
  readonly leftOut: readonly LeftOutTime[];
  readonly waiting?: readonly WaitingTime[] | undefined;
  readonly error: string | null;
}

/** The settings that determine a job's due times, with the names of the corresponding query parameters. */
const timedBy = [
  ['schedule', 'spec'],
  ['timezone', 'tz'],
  ['starts_at', 'starts_at'],
  ['expires_at', 'expires_at'],
  ['clock_change', 'clock_change'],
  ['calendars.except', 'except'],
  ['calendars.only', 'only'],
  ['hours', 'hours'],
  ['latest_only', 'latest_only'],
] as const;

/** Returns the next due times as computed by the server. */
export function usePreview(draft: Draft, count: number): Preview | null {
  const spec = textAt(draft, 'schedule');
  const given = timedBy.map(([path, parameter]) => [parameter, textAt(draft, path)] as const);
  const name = textAt(draft, 'name');
  const named = /^[\p{Ll}0-9_-]+$/u.test(name) ? [['name', name] as const] : [];
  const asked = useDebounced(JSON.stringify([...given, ...named].filter(([, value]) => value !== '')));
  const isScheduled = spec !== '' && parentsIn(draft).length === 0;
  const { data } = useQuery({
    queryKey: ['preview', asked, count],
    enabled: isScheduled,
    queryFn: async ({ signal }): Promise<Preview> => {
      const query = { ...Object.fromEntries(JSON.parse(asked) as [string, string][]), n: count };
      try {
        const { body } = await request('GET /v1/schedule/preview', { query, signal });
        return { times: body.next, leftOut: body.left_out ?? [], waiting: body.waiting, error: null };
      } catch (error) {
        if (!(error instanceof ApiError && error.status === 400)) throw error;
        // `tz` is a parameter of this request, and not a key of the job.
        const message = plainSentence(error.message.replace(/^tz: /, ''));
        return { times: [], leftOut: [], error: withShortSchedules(message) };
      }
    },
    gcTime: 10_000,
    staleTime: 10_000,
    placeholderData: (before) => before,
  });
  // The field says what is missing. The server would complain about the expression that the form has made of it.
  return isScheduled && scheduleGap(spec) === null ? (data ?? null) : null;
}
