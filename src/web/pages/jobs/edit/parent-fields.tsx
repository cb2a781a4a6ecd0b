import { useId, useState } from 'react';
import { request } from '../../../api/client.ts';
import { useJobNames } from '../../../api/job-names.ts';
import { Select } from '../../../components/dialog-parts.tsx';
import { useDebounced } from '../../../components/use-debounced.ts';
import { type Draft, textAt, valueAt } from './draft.ts';
import { FieldView } from './field.tsx';
import type { Field } from './fields.ts';
import type { FormState } from './form-state.ts';
import { parentsIn, withValidOffsets } from './parents.ts';
import { Chips, FieldError, onlyMatch, Row } from './parts.tsx';

const offsetsField: Field = {
  path: 'after.offsets',
  label: 'Offsets',
  kind: 'pairs',
  width: 'full',
  empty: 'the closest scheduled times belong together',
  example: 'prices=14h',
};

const results = [
  ['success', 'succeeded'],
  ['failure', 'failed'],
  ['end', 'finished'],
] as const;

/** Maximum number of jobs that are compared with a typed name. */
const maxCandidates = 100;

/** The suggestions follow the typed text with a delay, so they may be outdated when the user presses Enter. */
async function completeJobName(typed: string): Promise<string> {
  const answer = await request('GET /v1/jobs', { query: { q: typed, _start: 0, _end: maxCandidates } }).catch(
    () => null,
  );
  const names = answer?.body.map(({ name }) => name) ?? [];
  return names.length < maxCandidates ? onlyMatch(typed, names) : typed;
}

/**
 * Fields that define which other jobs trigger this one, and whether they do so after a success, a failure, or both. If
 * a single job triggers this one when it succeeds, its name is stored in `parent_job`, as in Dkron.
 */
export function ParentFields({ form }: { readonly form: FormState }) {
  const { draft } = form;
  const id = useId();
  const [search, setSearch] = useState('');
  const suggestions = useJobNames(useDebounced(search));
  const names = parentsIn(draft);
  const set = (jobs: readonly string[], rule: Draft): void => {
    const after = withValidOffsets({ ...(valueAt(draft, 'after') as Draft | undefined), ...rule, jobs });
    const isPlain = jobs.length < 2 && (textAt({ after }, 'after.on') || 'success') === 'success';
    form.set('after', isPlain ? undefined : after);
    form.set('parent_job', isPlain ? jobs[0] : undefined);
    form.leave('parent_job');
  };
  const when = textAt(draft, 'after.when') || 'all';
  const error = form.errorAt('parent_job');
  const withinError = form.errorAt('after.within');
  return (
    <>
      <Row label="Jobs">
        <Chips
          path="parent_job"
          items={names}
          onRemove={(name) =>
            set(
              names.filter((one) => one !== name),
              {},
            )
          }
          label="Add job"
          placeholder="Name of a job"
          suggestions={suggestions}
          onType={setSearch}
          complete={completeJobName}
          onAdd={(name) => set([...new Set([...names, name])], {})}
          error={error}
        />
      </Row>
      <FieldError>{error}</FieldError>
      {names.length > 0 && (
        <Row label="Start when">
          {names.length > 1 && (
            <Select
              aria-label="How many"
              value={when}
              options={[
                ['all', 'all'],
                ['any', 'any'],
              ]}
              onChange={(value) => set(names, { when: value })}
            />
          )}
          <Select
            aria-label="Result"
            value={textAt(draft, 'after.on') || 'success'}
            options={results}
            onChange={(on) => set(names, { on })}
          />
          {names.length > 1 && when === 'all' && (
            <>
              <label htmlFor={id}>within</label>
              <input
                id={id}
                className="input short-input"
                autoComplete="off"
                placeholder="12h"
                data-path="after.within"
                aria-invalid={withinError !== null || undefined}
                value={textAt(draft, 'after.within')}
                onChange={({ target }) =>
                  set(names, { within: target.value.trim() === '' ? undefined : target.value.trim() })
                }
                onBlur={() => form.leave('after.within')}
              />
            </>
          )}
        </Row>
      )}
      <FieldError>{withinError}</FieldError>
      {names.length > 1 && when === 'all' && <FieldView field={offsetsField} form={form} />}
    </>
  );
}
