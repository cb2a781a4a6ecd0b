import { useState } from 'react';
import { useMembers, usePlacement } from '../../../api/targets.ts';
import { Select } from '../../../components/dialog-parts.tsx';
import { Matches } from '../../../components/matches.tsx';
import { Segments } from '../../../components/segments.tsx';
import { pairTexts } from '../../../format/formats.ts';
import { tagsOf } from '../../../format/member.ts';
import { countWords, type RunOn, readRunOn, type Tags, writeRunOn } from '../../../format/run-on.ts';
import { type Draft, isMap, readPairs, valueAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { type Field, whereParentRan } from './fields.ts';
import { Chips, FieldError, Line } from './parts.tsx';
import type { JobForm } from './use-form.ts';
import { FieldWarnings } from './warnings.tsx';

const every = 'every';
/** The option for `placement: parent` in the list of hosts. No tag can select a host with a colon in its name. */
const ofParent = 'placement:parent';

const perNodeField: Field = {
  path: 'per_node',
  label: 'On each node, independently',
  kind: 'flag',
  hint: "A node that fails or hangs doesn't hold up the others",
};

function tagsIn(draft: Draft): Tags {
  const tags = valueAt(draft, 'tags');
  return isMap(tags) ? Object.fromEntries(Object.entries(tags).map(([key, value]) => [key, String(value)])) : {};
}

/**
 * Fields for the nodes on which the job runs. If the job has no tags, they show where it runs because of the cluster's
 * settings.
 */
export function RunOnFields({ form }: { readonly form: JobForm }) {
  const placement = usePlacement();
  const members = useMembers() ?? [];
  const [isOpen, setOpen] = useState(false);
  if (placement === null) return null;
  const runOn = readRunOn(tagsIn(form.draft), placement);
  const hasChoice =
    members.length > 1 || Object.keys(runOn.tags).length > 0 || 'placement' in form.draft || 'per_node' in form.draft;
  // The fields stay when the user removes the last tag.
  if (hasChoice && !isOpen) setOpen(true);
  if (!isOpen)
    return (
      <Line label="Where?">
        <div className="inline">
          {members[0] !== undefined && <span>On {members[0].Name}, the only node</span>}
          <button className="button plain" type="button" onClick={() => setOpen(true)}>
            Choose nodes…
          </button>
        </div>
      </Line>
    );
  const set = (next: RunOn): void => form.set('tags', writeRunOn(next, placement));
  const counts = [...new Set([1, null, runOn.count])];
  /** Adds the hosts and tags that the user has typed. Tags may contain the number of nodes, as in `role=web:2`. */
  const add = (text: string): void => {
    if (!text.includes('=')) {
      selectHost(text);
      return;
    }
    const added = readRunOn(readPairs(text), placement);
    const hasCount = /:/.test(text) && added.count !== null;
    set({ count: hasCount ? added.count : runOn.count, tags: { ...runOn.tags, ...added.tags } });
  };
  const { node: host = '', ...otherTags } = runOn.tags;
  const isWithParent = form.draft.placement === 'parent';
  const selectHost = (name: string): void => {
    if (name === ofParent || isWithParent) form.set('placement', name === ofParent ? 'parent' : undefined);
    if (name === '') set({ count: 1, tags: otherTags });
    else if (name === ofParent) form.set('tags', undefined);
    else set({ count: null, tags: { ...otherTags, node: name } });
  };
  const hosts = [...new Set([host, ...members.map(({ Name, Tags: own }) => own.node ?? Name)])].filter(Boolean).sort();
  return (
    <Line label="Where?">
      <div className="inline">
        <Select
          aria-label="Node"
          value={isWithParent ? ofParent : host}
          onChange={selectHost}
          options={hosts.map((name) => [name, name])}
        >
          <option value="">Any node</option>
          {(form.kind === 'parent' || isWithParent) && <option value={ofParent}>{whereParentRan}</option>}
        </Select>
        {!isWithParent && (host === '' || runOn.count !== null) && (
          <Segments
            label="Run on"
            options={counts.map((count) => [count ?? every, countWords(count)] as const)}
            value={runOn.count ?? every}
            onSelect={(value) => set({ ...runOn, count: value === every ? null : Number(value) })}
          />
        )}
      </div>
      <div className="inline" hidden={isWithParent}>
        <span className="quiet">with tags</span>
        <Chips
          path="tags"
          items={pairTexts(otherTags)}
          onRemove={(item) => {
            const tags = Object.entries(runOn.tags).filter((pair) => pair.join('=') !== item);
            set({ ...runOn, tags: Object.fromEntries(tags) });
          }}
          label="Add tag"
          placeholder="key=value, or a node"
          suggestions={[...[...new Set(members.flatMap(tagsOf))].sort(), ...hosts]}
          onAdd={add}
        />
        <div className="push">
          <Matches tags={runOn.tags} members={members} placement={placement} />
        </div>
      </div>
      {(isWithParent || (runOn.count === null && host === '') || form.draft.per_node === true) && (
        <FieldView field={perNodeField} form={form} />
      )}
      <FieldError>
        {form.errorAt('tags') ?? form.errorAt('per_node') ?? (isWithParent ? form.errorAt('placement') : null)}
      </FieldError>
      <FieldWarnings form={form} path="tags" />
    </Line>
  );
}
