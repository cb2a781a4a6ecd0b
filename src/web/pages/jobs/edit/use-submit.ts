import { useQueryClient } from '@tanstack/react-query';
import { useRef, useState } from 'react';
import type { Draft } from './draft.ts';
import { expand, reveal } from './folded.tsx';
import type { Mistake } from './gaps.ts';
import { type Rehearsal, rehearsalOf } from './rehearsal.tsx';
import { isErrorOf } from './server-errors.ts';

interface Options {
  readonly draft: Draft;
  readonly isNew: boolean;
  /** Whether the YAML view contains invalid text. */
  readonly isBroken: boolean;
  readonly check: () => Promise<readonly Mistake[]>;
  readonly showAll: () => void;
  readonly save: (draft: Draft) => void;
}

interface Submit {
  readonly submit: () => void;
  /** The effects of the changes, if the user has to confirm them. Otherwise null. */
  readonly questioned: Rehearsal | null;
  /** Closes the confirmation without saving. */
  readonly close: () => void;
}

/** Saves the job if it has no errors. Otherwise, moves to the first error. */
export function useSubmit({ draft, isNew, isBroken, check, showAll, save }: Options): Submit {
  const client = useQueryClient();
  const [questioned, setQuestioned] = useState<Rehearsal | null>(null);
  const isChecking = useRef(false);
  const submit = async (): Promise<void> => {
    if (isChecking.current) return;
    isChecking.current = true;
    showAll();
    const current = await check().finally(() => {
      isChecking.current = false;
    });
    if (isBroken || current.length > 0) {
      showMistakes(current);
      return;
    }
    const rehearsal = isNew ? null : await client.fetchQuery(rehearsalOf(draft)).catch(() => null);
    if (rehearsal?.needs_confirmation === true) setQuestioned(rehearsal);
    else save(draft);
  };
  return { submit: () => void submit().catch(() => undefined), questioned, close: () => setQuestioned(null) };
}

/** Expands the parts of the form that contain errors, and moves the focus to the first one. */
function showMistakes(mistakes: readonly Mistake[]): void {
  const fields = [...document.querySelectorAll<HTMLElement>('[data-path]')].filter(({ dataset }) =>
    mistakes.some(({ path }) => isErrorOf(dataset.path ?? '', path)),
  );
  for (const field of fields) expand(field);
  reveal(fields[0]);
}
