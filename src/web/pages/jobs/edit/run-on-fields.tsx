import { useId, useState } from 'react';
import { useMembers, usePlacement } from '../../../api/targets.ts';
import { Segments } from '../../../components/segments.tsx';
import { type RunOn, readRunOn, type Tags, tagsFor, writeRunOn } from '../../../format/run-on.ts';
import { type Draft, isMap, valueAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { type Field, whereParentRan } from './fields.ts';
import { FieldError, Line, Row } from './parts.tsx';
import { MatchingNodes, TagConditions } from './tag-conditions.tsx';
import type { JobForm } from './use-form.ts';
import { FieldWarnings } from './warnings.tsx';

type Mode = 'one' | 'several' | 'all' | 'each' | 'parent';

const modes: readonly (readonly [mode: Mode, label: string])[] = [
  ['one', 'On one node'],
  ['several', 'On several'],
  ['all', 'On all, together'],
  ['each', 'On each, independently'],
  ['parent', whereParentRan],
];

const counts: Readonly<Record<Mode, number | null>> = { one: 1, several: 2, all: null, each: null, parent: null };

const perNodeField: Field = {
  path: 'per_node',
  label: 'On each node, independently',
  kind: 'flag',
  hint: "A node that fails or hangs doesn't hold up the others",
};

function textsAt(draft: Draft, path: string): Tags {
  const map = valueAt(draft, path);
  return isMap(map) ? Object.fromEntries(Object.entries(map).map(([key, value]) => [key, String(value)])) : {};
}

function modeOf(draft: Draft, { count }: RunOn): Mode {
  if (draft.placement === 'parent') return 'parent';
  if (draft.per_node === true) return 'each';
  if (count === null) return 'all';
  return count === 1 ? 'one' : 'several';
}

/**
 * Fields for the nodes on which the job runs. If the job has no tags, they show where it runs because of the cluster's
 * settings.
 */
export function RunOnFields({ form }: { readonly form: JobForm }) {
  const placement = usePlacement();
  const members = useMembers();
  if (placement === null) return null;
  const runOn = readRunOn(textsAt(form.draft, 'tags'), placement);
  const mode = modeOf(form.draft, runOn);
  const set = (next: RunOn): void => form.set('tags', writeRunOn(next, placement));
  const select = (next: Mode): void => {
    if (next === 'parent') {
      form.set('placement', 'parent');
      form.set('tags', undefined);
      return;
    }
    if (mode === 'parent') form.set('placement', undefined);
    form.set('per_node', next === 'each' || undefined);
    set({ ...runOn, count: counts[next] });
  };
  const options = modes.filter(([one]) => one !== 'parent' || form.kind === 'parent' || mode === 'parent');
  const executed = { executor: String(form.draft.executor), executor_config: textsAt(form.draft, 'executor_config') };
  const nodes = { tags: runOn.tags, members: members ?? [], placement };
  return (
    <Line label="Where?">
      <Segments label="Run on" options={options} value={mode} onSelect={select} isGrid />
      {mode === 'several' && <Count count={runOn.count ?? 0} onChange={(count) => set({ ...runOn, count })} />}
      {mode === 'parent' ? (
        <FieldView field={perNodeField} form={form} />
      ) : (
        <div className="field">
          <TagConditions {...nodes} onChange={(tags) => set({ ...runOn, tags })} onBlur={() => form.leave('tags')} />
          {members !== null && <MatchingNodes {...nodes} tags={tagsFor(executed, runOn.tags)} />}
        </div>
      )}
      <FieldError>
        {form.errorAt('tags') ?? form.errorAt('per_node') ?? (mode === 'parent' ? form.errorAt('placement') : null)}
      </FieldError>
      <FieldWarnings form={form} path="tags" />
    </Line>
  );
}

/** The number of nodes. While the user types 12, the 1 must not select "On one node". */
function Count({ count, onChange }: { readonly count: number; readonly onChange: (count: number) => void }) {
  const id = useId();
  const [typed, setTyped] = useState<string | null>(null);
  const change = (text: string): void => {
    setTyped(text);
    if (/^\d+$/.test(text) && Number(text) > 1) onChange(Number(text));
  };
  return (
    <Row label="Number of nodes" field={id}>
      <input
        id={id}
        className="input short-input"
        inputMode="numeric"
        autoComplete="off"
        value={typed ?? count}
        onChange={({ target }) => change(target.value)}
        onBlur={() => setTyped(null)}
      />
    </Row>
  );
}
